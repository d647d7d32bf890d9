package io.regionfs.client;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.Architecture;
import io.regionfs.caching.origin.OriginClient;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.fs.options.Lifetime;
import io.regionfs.memory.parts.ClusterRegions;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.proto.Activity;
import io.regionfs.proto.ActivityQuery;
import io.regionfs.proto.Reply;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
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

  /**
   * After this time without any answer, the address of the service is taken for a wrong one. It is
   * longer than an attempt, because the first one may be too slow on a busy machine.
   */
  private static final Duration SILENCE = Duration.ofSeconds(6);

  private final ResourceCloser closer = new ResourceCloser();
  private final AtomicBoolean closed = new AtomicBoolean();
  private volatile Runnable first = () -> {};
  private final Thread atExit = new Thread(this::close, "regionfs-exit");
  private final Session session;
  private final RemoteRegions regions;
  private final LentBuffers lent;
  private final RegionFileSystem files;

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private ClusterClient(ClientOptions options) throws IOException, InterruptedException {
    boolean joined = false;
    try {
      InetAddress address = Addresses.towards(options.metadata());
      Transports transports = openTransports(closer, address, options);
      Fabric fabric = transports.fabric();
      ServiceProbe.awaitService(transports.calls(), options.metadata(), SILENCE);
      MetadataClient metadata = transports.metadata(options.metadata());
      lent =
          closer.add("lent buffers", new LentBuffers(transports.environment(), fabric, metadata));

      regions =
          closer.add(
              "regions",
              new RemoteRegions(
                  transports.environment(),
                  metadata,
                  fabric,
                  transports.calls(),
                  transports.remoteOptions()));
      OwnLockUses locks = new OwnLockUses(metadata, regions::wordWaiters);
      session = closer.add("membership", join(transports, address, metadata, lent, locks, options));
      ClusterRegions all = new ClusterRegions(regions.environment(), regions, metadata);
      all.appendIds().node(session.node());
      all.loadBy(
          closer.add(
              "origins",
              new OriginClient(
                  transports.environment(),
                  metadata,
                  transports.calls(),
                  options.timeout(),
                  true)));
      files =
          session.openFiles(
              all,
              new FsOptions(
                  fabric.description(), false, Coherence.NONE, Lifetime.FILE, true, 1, false));
      Membership.Load nothing = new Membership.Load(0, 0, 0, fabric.description());
      session.membership().start(() -> nothing, new Duties(files));
      session.limitLastCalls();
      joined = true;
    } finally {
      if (!joined) {
        closer.close();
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
    if (!Architecture.refusal().isEmpty()) {
      throw new IOException(Architecture.refusal());
    }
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

  private static Transports openTransports(
      ResourceCloser closer, InetAddress address, ClientOptions options) throws IOException {
    ClusterSecret secret = ClusterSecret.in(options.secretFile());
    if (secret.isOfReadOnlyHost() && !options.readOnly()) {
      throw new IOException(
          options.secretFile() + " is the secret of read-only hosts: join read-only");
    }
    FabricSelection selection = ProcessDevice.choose(options, address, secret);
    return Transports.open(closer, selection, secret, options.readOnly(), options.timeout());
  }

  /** Listens for recalls and for what other hosts ask of lent buffers, and joins. */
  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private static Session join(
      Transports transports,
      InetAddress address,
      MetadataClient metadata,
      LentBuffers lent,
      OwnLockUses locks,
      ClientOptions options)
      throws IOException {
    RpcDispatcher dispatcher = new RpcDispatcher(false, options.readOnly());
    dispatcher.connectHome(lent);
    dispatcher.connectActivity(
        (request, responder) -> responder.reply(activity(request.getActivity(), locks)));
    InetSocketAddress anyPort = new InetSocketAddress(address, 0);
    RpcServer calls =
        transports
            .lifetimes()
            .add("listener", Listening.serve(transports.calls(), anyPort, dispatcher));
    FabricListener memory =
        transports.lifetimes().add("memory", transports.fabric().listen(anyPort));
    long key = new SecureRandom().nextLong() | 1;
    String name =
        options.name() == null
            ? Addresses.hostName() + "-" + ProcessHandle.current().pid()
            : options.name();
    Session session =
        Session.join(
            transports,
            metadata,
            dispatcher,
            new Membership.Identity(
                name, key, calls.address(), memory.address(), options.readOnly(), true),
            options.name() == null ? name + "-" + Integer.toHexString((int) key) : null);
    session.identify(dispatcher, memory);
    return session;
  }

  private static Reply activity(ActivityQuery query, OwnLockUses locks) {
    return query.hasLocks()
        ? Reply.newBuilder()
            .setActivity(Activity.newBuilder().setLocks(locks.answer(query.getLocks())))
            .build()
        : ErrorReplies.of(Errno.ENXIO, "a program without a mount is here");
  }

  /** Does what the metadata service asks of this program. */
  private record Duties(RegionFileSystem files) implements Membership.Listener {
    /** It has no memory to free. */
    @Override
    public void dead(List<InodeId> inodes) {}

    @Override
    public CompletableFuture<Void> leaseLost() {
      return files.reopenAll();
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
    return lent.lend(memory, directory, name, mode, caller, session.node(), command);
  }

  public String clusterId() {
    return session.membership().clusterId();
  }

  public Fabric fabric() {
    return session.transports().fabric();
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
    closer.close();
    if (!Thread.currentThread().equals(atExit)) {
      try {
        Runtime.getRuntime().removeShutdownHook(atExit);
      } catch (IllegalStateException e) {
        return; // the program is ending
      }
    }
  }
}
