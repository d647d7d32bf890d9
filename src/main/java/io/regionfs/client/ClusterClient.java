package io.regionfs.client;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.auth.ClusterSecret;
import io.regionfs.data.FollowingRegions;
import io.regionfs.data.RemoteOptions;
import io.regionfs.data.RemoteRegions;
import io.regionfs.fs.Coherence;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.FsOptions;
import io.regionfs.fs.Lifetime;
import io.regionfs.fs.NodeLease;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.meta.Membership;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.MetadataClientOptions;
import io.regionfs.meta.RecallHandler;
import io.regionfs.meta.Replicas;
import io.regionfs.model.Caller;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.darpc.DarpcTransport;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.FabricListener;
import io.regionfs.verbs.disni.FabricSelection;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * A program that has joined a cluster without a mount. It uses the memory of other hosts, and lends
 * only the buffers that it chooses.
 *
 * <p>It is a node like any other: it has a lease, caches answers until they are recalled, and
 * listens at a port for these recalls. The metadata service forgets it when it has ended. If the
 * program ends without closing this object, the object closes itself.
 */
public final class ClusterClient implements AutoCloseable {
  private static final Duration ATTEMPT = Duration.ofSeconds(5);

  /**
   * After this time without any answer, the address of the service is taken for a wrong one. It is
   * longer than an attempt, because the first one may be too slow on a busy machine.
   */
  private static final Duration SILENCE = Duration.ofSeconds(6);

  /** The length of a lease. After this time, the service knows that the program has ended. */
  private static final Duration LAST_CALLS = Duration.ofSeconds(10);

  private final Lifetimes lifetimes = new Lifetimes();
  private final AtomicBoolean closed = new AtomicBoolean();
  private volatile Runnable first = () -> {};
  private final Thread atExit = new Thread(this::close, "regionfs-exit");
  private final Fabric fabric;
  private final MetadataClient metadata;
  private final RemoteRegions regions;
  private final LentBuffers lent;
  private final Membership membership;
  private final RegionFileSystem files;

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private ClusterClient(ClientOptions options) throws IOException, InterruptedException {
    boolean joined = false;
    try {
      ClusterSecret secret = ClusterSecret.in(options.secretFile());
      if (secret.isOfReadOnlyHost() && !options.readOnly()) {
        throw new IOException(
            options.secretFile() + " is the secret of read-only hosts: join read-only");
      }
      InetAddress address = Addresses.towards(options.metadata().get(0));
      FabricSelection selection = ProcessDevice.choose(options, address, secret);
      fabric = lifetimes.add("fabric", selection.open(secret));
      DarpcTransport transport =
          lifetimes.add("calls", RpcTransports.over(selection, secret, options.readOnly()));
      ServiceProbe.awaitService(transport, options.metadata(), SILENCE);
      Replicas replicas =
          lifetimes.add("metadata calls", Replicas.at(options.metadata(), transport));
      metadata =
          lifetimes.add(
              "metadata",
              new MetadataClient(replicas, new MetadataClientOptions(ATTEMPT, options.timeout())));
      RecallHandler recalls = lifetimes.add("recalls", new RecallHandler(metadata));
      lent = lifetimes.add("lent buffers", new LentBuffers(fabric, metadata));
      RpcServer server =
          lifetimes.add(
              "listener",
              Listening.serve(
                  transport,
                  new InetSocketAddress(selection.address(), 0),
                  new ClientCalls(recalls, lent, options.readOnly())));
      FabricListener memory =
          lifetimes.add("memory", fabric.listen(new InetSocketAddress(selection.address(), 0)));
      regions =
          lifetimes.add(
              "regions",
              new RemoteRegions(
                  metadata,
                  fabric,
                  transport,
                  new RemoteOptions(RemoteOptions.defaults().attempt(), options.timeout())));
      membership =
          lifetimes.add("membership", join(options, metadata, server.address(), memory.address()));
      files =
          lifetimes.add(
              "files",
              new RegionFileSystem(
                  metadata,
                  new FollowingRegions(regions, metadata),
                  membership.node(),
                  new FsOptions(fabric.description(), false, Coherence.NONE, Lifetime.FILE, true),
                  new NodeLease(membership::areLocksHeld, membership::lostLeases)));
      Membership.Load nothing = new Membership.Load(0, 0, 0, fabric.description());
      membership.start(() -> nothing, new Duties(files));
      lifetimes.add("last calls", () -> metadata.giveUpAfter(LAST_CALLS));
      joined = true;
    } finally {
      if (!joined) {
        lifetimes.close();
      }
    }
  }

  /**
   * Joins a cluster. Waits 6 seconds for an answer of its metadata service, and 15 seconds if the
   * replicas are still electing a leader.
   *
   * @throws IOException if this fails; the message says why and what to do
   */
  @MustBeClosed
  public static ClusterClient join(ClientOptions options) throws IOException {
    try {
      ClusterClient client = new ClusterClient(options);
      Runtime.getRuntime().addShutdownHook(client.atExit);
      return client;
    } catch (FsException e) {
      throw new IOException("the cluster does not take this program: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted before the metadata service had answered", e);
    }
  }

  @MustBeClosed
  private static Membership join(
      ClientOptions options,
      MetadataClient metadata,
      InetSocketAddress address,
      InetSocketAddress memory)
      throws IOException {
    long key = new SecureRandom().nextLong() | 1;
    String name = options.name();
    if (name != null) {
      return joinAs(name, key, options, metadata, address, memory);
    }
    String host = Addresses.hostName();
    String made = host + "-" + ProcessHandle.current().pid();
    try {
      return joinAs(made, key, options, metadata, address, memory);
    } catch (FsException e) {
      if (e.errno() != Errno.EEXIST) {
        throw e;
      }
      return joinAs(
          made + "-" + Integer.toHexString((int) key), key, options, metadata, address, memory);
    }
  }

  @MustBeClosed
  private static Membership joinAs(
      String name,
      long key,
      ClientOptions options,
      MetadataClient metadata,
      InetSocketAddress address,
      InetSocketAddress memory) {
    return Membership.join(
        metadata, new Membership.Identity(name, key, address, memory, options.readOnly(), true));
  }

  /** Does what the metadata service asks of this program. */
  private record Duties(RegionFileSystem files) implements Membership.Listener {
    /** It has no memory to free. */
    @Override
    public void dead(List<InodeId> inodes) {}

    @Override
    public void leaseLost() {
      files.reopenAll();
    }
  }

  /** Names, attributes and open files. */
  public FileSystem files() {
    return files;
  }

  /** The bytes of files, wherever their home is. */
  public RemoteRegions regions() {
    return regions;
  }

  /**
   * Makes a file of a direct buffer, which other hosts then read and write without a copy. The file
   * ends with this program, or when the result is closed.
   *
   * @param command runs a change of names as the program's user may do it
   */
  @MustBeClosed
  public Closeable lend(
      ByteBuffer memory,
      InodeId directory,
      Name name,
      int mode,
      Caller caller,
      Consumer<Runnable> command)
      throws IOException {
    return lent.lend(memory, directory, name, mode, caller, membership.node(), command);
  }

  public String clusterId() {
    return membership.clusterId();
  }

  public MetadataClient metadata() {
    return metadata;
  }

  public Fabric fabric() {
    return fabric;
  }

  /** Says what to do before the program leaves the cluster, also if it ends without closing. */
  public void beforeClosing(Runnable action) {
    first = action;
  }

  /** Commits the sizes and times of files that are still open, and leaves the cluster. */
  @Override
  public void close() {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    first.run();
    lifetimes.close();
    if (!Thread.currentThread().equals(atExit)) {
      try {
        Runtime.getRuntime().removeShutdownHook(atExit);
      } catch (IllegalStateException e) {
        return; // the program is ending
      }
    }
  }
}
