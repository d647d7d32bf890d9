package io.regionfs.simulation;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.Workers;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.disk.DiskOptions;
import io.regionfs.client.ResourceCloser;
import io.regionfs.client.RpcDispatcher;
import io.regionfs.client.Session;
import io.regionfs.client.Transports;
import io.regionfs.daemon.CacheControl;
import io.regionfs.daemon.NodeCore;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentMemoryOptions;
import io.regionfs.memory.store.TestMemory;
import io.regionfs.memory.store.keys.MappingBudget;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.RestartNotices;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.proto.ProcessSite;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Runs a real node from its filesystem down. Its memory is a real directory, which outlives it. */
@SuppressWarnings("MustBeClosedChecker") // the lifetimes of the process close all
public final class NodeHost extends Host {

  /**
   * A process that has joined.
   *
   * @param calls its filesystem for the programs of a {@link Simulation}: see {@link Calls}
   */
  public record Node(SimulatedProcess process, NodeCore core, FileSystem calls) {
    public RegionFileSystem files() {
      return core.fileSystem();
    }

    public MetadataClient metadata() {
      return core.session().metadata();
    }

    public Membership membership() {
      return core.session().membership();
    }

    @Override
    public String toString() {
      return process.host;
    }
  }

  private final SimulatedCluster cluster;
  private final long key = address.getPort();
  private final long memoryBytes;
  private final MountFlags flags;
  private Consumer<Node> programs = node -> {};
  private @Nullable Node node;
  private NodeId id = NodeId.NONE;
  private final @Nullable SimulatedDisk disk;
  private int boots;
  private boolean hasStarted;
  private long recoveredAt;
  private @Nullable LentMemory serving;

  NodeHost(SimulatedCluster cluster, int number, long memoryBytes, MountFlags flags) {
    super(cluster.scheduler, "node" + number, 8000 + 2 * number);
    this.cluster = cluster;
    this.memoryBytes = memoryBytes;
    this.flags = flags;
    DiskOptions all = cluster.disks;
    this.disk =
        all == null
            ? null
            : new SimulatedDisk(new DiskOptions(all.directory().resolve(name), all.mostBytes()));
  }

  /** Each process runs this when it has joined. */
  void onStart(Consumer<Node> action) {
    programs = action;
  }

  /** The last process that has joined. It may be dead. */
  public Node node() {
    return Objects.requireNonNull(node, "it has not joined");
  }

  public RegionFileSystem files() {
    return node().files();
  }

  public MetadataClient metadata() {
    return node().metadata();
  }

  public CachedCopies cached() {
    return node().core.cached();
  }

  public SimulatedDisk disk() {
    return Objects.requireNonNull(disk, "it has no disk");
  }

  public LentMemory lent() {
    return node().core.lent();
  }

  /** As {@link #lent}, from the moment that a process answers for it, which is before it is up. */
  Optional<LentMemory> serving() {
    return Optional.ofNullable(serving);
  }

  public CacheControl caches() {
    return node().core.caches();
  }

  public boolean isUp() {
    return node != null && !node.process.isDead();
  }

  /** {@link NodeId#NONE} before it has joined. Others can use it from then on, before it is up. */
  public NodeId id() {
    return id;
  }

  /** A restart lasts until the process has taken the regions over, which follows its join. */
  long restartedAt() {
    return Math.max(process().startedAt, recoveredAt);
  }

  /** A new one after each loss of power. */
  private Path base() {
    return cluster.directory.resolve(name + "-" + boots);
  }

  /** The directory of its regions and journals. */
  public Path memory() {
    return base().resolve("memory");
  }

  @Override
  void boot(SimulatedProcess started) {
    started.execute(() -> {
      try {
        NodeCore core = open(started);
        node = new Node(started, core, core.fileSystem());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      programs.accept(node);
    });
  }

  private NodeCore open(SimulatedProcess started) throws IOException {
    boolean isNew = !hasStarted;
    hasStarted = true;
    ResourceCloser lifetimes = started.lifetimes;
    Transports transports = cluster.transportsOf(started, flags.timeout());
    RpcDispatcher dispatcher = new RpcDispatcher(false, flags.readOnlyHost());
    InetSocketAddress data = new InetSocketAddress(address.getAddress(), address.getPort() + 1);
    MountRecords records = lifetimes.add("records", MountRecords.inMemory(started));
    lifetimes.add("calls", transports.calls().serve(address, dispatcher));
    FabricListener listener = lifetimes.add("memory", transports.fabric().listen(data));

    ProcessSite site =
        ProcessSite.newBuilder()
            .setLock(boots + 1)
            .setDirectory(key)
            .setHasMemory(Files.exists(base()))
            .build();
    Files.createDirectories(base());
    Session session =
        Session.join(
            transports,
            transports.metadata(cluster.service()),
            dispatcher,
            new Membership.Identity(
                name,
                key,
                address,
                data,
                flags.readOnlyHost(),
                false,
                site,
                cluster.network.lanes.furtherAddresses(),
                KernelPage.BYTES),
            null);
    id = session.membership().node();
    session.identify(dispatcher, listener);
    LentMemoryOptions options =
        TestMemory.options(
            memory(),
            memoryBytes,
            cluster.keys.pinBudgetBytes(),
            cluster.keys.most(),
            MappingBudget.OF_PROCESS.chunks());
    NodeCore core =
        new NodeCore(
            session,
            dispatcher,
            new NodeCore.Setup(
                flags,
                options,
                data,
                cluster.service(),
                key,
                isNew,
                disk == null ? null : disk.storeOf(started)));
    LentMemory lent = core.openMemory(records, base());
    recoveredAt = scheduler.now();
    serving = lent;
    core.openHome();
    core.openFiles(false);
    core.openCaches(Path.of("/"), ClusterSecret.none(), cluster.bucket.clientsOf(started));
    core.resume(lent.stillUsed());
    return core;
  }

  /** The dead process keeps its descriptors. So its lock file is replaced, to end the lock. */
  @Override
  public void kill() {
    super.kill();
    serving = null;
    Path lock = memory().resolve("lock");
    try {
      if (Files.exists(lock)) {
        byte[] content = Files.readAllBytes(lock);
        Files.delete(lock);
        Files.write(lock, content);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Sends the notices of a supervisor, until the result is run. */
  Runnable announceSuccessor() {
    Transports supervisor = cluster.addOutsider("supervisor of " + name);
    Workers sender = new Workers(supervisor.environment(), "notices", 1);
    sender.execute(
        () -> announce(new RestartNotices(supervisor.metadata(cluster.service()), key), sender));
    return sender::close;
  }

  private static void announce(RestartNotices notices, Workers sender) {
    notices.send();
    sender.schedule(RestartNotices.PERIOD, () -> announce(notices, sender));
  }

  /** Ends the node in order, as an unmount does. The calling thread waits for it. */
  public void stop() {
    process().lifetimes.close();
    kill();
  }

  boolean hasLostMemory() {
    return boots > 0;
  }

  /** For a host whose node is dead: the next one finds no memory. */
  public void loseMemory() {
    boots++;
    reboot();
  }
}
