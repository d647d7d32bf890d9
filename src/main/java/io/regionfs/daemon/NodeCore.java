package io.regionfs.daemon;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.memory.MemoryGroup;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.CacheHost;
import io.regionfs.caching.OriginFiles;
import io.regionfs.caching.SealedFiles;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.disk.DiskCache;
import io.regionfs.caching.disk.PieceStore;
import io.regionfs.caching.origin.BucketLogins;
import io.regionfs.caching.origin.OriginClient;
import io.regionfs.caching.origin.OriginService;
import io.regionfs.client.ResourceCloser;
import io.regionfs.client.RpcDispatcher;
import io.regionfs.client.Session;
import io.regionfs.client.Transports;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.memory.Regions;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.parts.ClusterRegions;
import io.regionfs.memory.parts.WriteBuffers;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.memory.remote.WriteLeases;
import io.regionfs.memory.replication.HeldJournals;
import io.regionfs.memory.replication.JournalSessions;
import io.regionfs.memory.replication.LayoutService;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.server.HomeHandler;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentMemoryOptions;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.metadata.AllowanceService;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.delegation.JournalReplay;
import io.regionfs.metadata.delegation.LocalDirectories;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.net.verbs.Fabric;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/**
 * Puts together what lies below a node's mount: this host's memory, its way to that of the others,
 * and the filesystem on both. It knows no device and no kernel, so the simulator runs it too. The
 * {@code open} methods are called in their order here. The session's {@code ResourceCloser} closes
 * all.
 */
@SuppressWarnings("MustBeClosedChecker")
public final class NodeCore {
  private static final Duration STATUS_PATIENCE = Duration.ofSeconds(2);
  private static final Duration IMPORT_PATIENCE = Duration.ofSeconds(30);

  /**
   * After this time, the host that asked this home to copy from another home copies the bytes
   * itself.
   */
  private static final Duration COPY_ATTEMPT = Duration.ofSeconds(1);

  /** A host that does not answer for so long has no copies any more. */
  private static final Duration COPY_TIMEOUT = Duration.ofSeconds(3);

  /**
   * @param address where this host's fabric listens
   * @param replicas of the metadata service
   * @param key what identifies the node over all its processes
   * @param isNew whether this is the first of them
   * @param disk null if this host keeps no pieces of caches on a disk
   */
  public record Setup(
      MountFlags flags,
      LentMemoryOptions memory,
      InetSocketAddress address,
      List<InetSocketAddress> replicas,
      long key,
      boolean isNew,
      @Nullable PieceStore disk) {}

  /** What serves the regions of this host, and finds those of the others. */
  public record Home(
      Replicator replicator,
      JournalBackups journalBackups,
      HomeHandler calls,
      Regions regions,
      AllowanceService quotas,
      OriginClient origins,
      SealedFiles sealed) {}

  private final Session session;
  private final CompletableFuture<RegionFileSystem> mounted = new CompletableFuture<>();
  private final RpcDispatcher dispatcher;
  private final Setup setup;
  private final MountFlags flags;
  private final Environment environment;
  private final ResourceCloser closer;
  private final MetadataClient metadata;
  private final MetadataClient impatient;
  private final Fabric fabric;
  private final RpcTransport transport;
  private final WriteLeases leases;
  private final RemoteRegions remote;
  private final List<RemoteTraffic> traffic = new CopyOnWriteArrayList<>();
  private final CompletableFuture<String> replacement = new CompletableFuture<>();
  private @Nullable LentMemory lent;
  private @Nullable WriteBuffers buffers;
  private @Nullable CachedCopies cached;
  private @Nullable DiskCache disk;
  private @Nullable Home home;
  private @Nullable RegionFileSystem fileSystem;
  private @Nullable CacheControl caches;

  public NodeCore(Session session, RpcDispatcher dispatcher, Setup setup) {
    Transports transports = session.transports();
    this.session = session;
    this.dispatcher = dispatcher;
    this.setup = setup;
    flags = setup.flags;
    environment = transports.environment();
    closer = transports.lifetimes();
    metadata = session.metadata();
    impatient = transports.metadata("status", setup.replicas, STATUS_PATIENCE);
    fabric = transports.fabric();
    transport = transports.calls();
    leases = new WriteLeases(session.node());
    remote =
        closer.add(
            "remote regions",
            new RemoteRegions(
                environment, metadata, fabric, transport, transports.remoteOptions(), leases));
    traffic.add(remote.traffic());
  }

  /**
   * @param base the directory for what outlives this process beside the memory
   */
  public LentMemory openMemory(MountRecords records, Path base) throws IOException {
    lent =
        closer.add(
            "lent memory",
            LentMemory.open(environment, setup.memory, fabric, setup.address, remote::newBuffer));
    cached = new CachedCopies(lent.spare());
    if (setup.isNew) { // files that come here may have numbers that were given out earlier
      lent.directory().coverInodesAfter(0);
    }
    records.keepAppendsIn(base);
    lent.recordAppendsIn(records.appends());
    lent.barrierRounds().recordIn(records.arrivals());
    lent.recordDrainIn(records);
    Path file = setup.memory.directory().resolve(MemoryDirectory.WRITE_BUFFERS);
    buffers = new WriteBuffers(environment, file, fabric, session.node(), records.requests());
    leases.bufferBy(buffers);
    return lent;
  }

  /** Answers other hosts from now on. */
  public void openHome() throws IOException {
    openHome(null);
  }

  /**
   * @param succession null unless this process takes over a mount
   */
  void openHome(@Nullable Succession succession) throws IOException {
    LentMemory lent = lent();
    NodeId self = session.node();
    RemoteRegions copies = impatientRegions("regions of copies", COPY_TIMEOUT);
    HeldJournals journals =
        closer.add(
            "held journals",
            new HeldJournals(
                lent,
                fabric,
                setup.memory.directory(),
                new JournalsAtService(metadata, self, lent)));
    sendOldChanges(copies, succession);
    RemoteRegions copied = impatientRegions("regions to copy from", COPY_ATTEMPT);
    AllowanceService quotas = impatient.allowances(self, metadata);
    lent.limitBy(quotas, flags.timeout());
    LayoutService homes = new MetadataLayoutService(metadata, session.membership());
    Replicator replicator = closer.add("copies", new Replicator(lent, copies, homes, journals));
    JournalSessions backups =
        closer.add("backups of the journal", new JournalSessions(lent, replicator, copies));
    ClusterRegions regions = new ClusterRegions(environment, self, lent, remote, metadata);
    RemoteRegions peers = impatientRegions("regions of peers", COPY_TIMEOUT);
    OriginClient origins =
        closer.add(
            "origins", new OriginClient(environment, metadata, transport, flags.timeout(), false));
    traffic.add(origins.traffic());
    if (setup.disk != null) {
      disk = closer.add("disk cache", new DiskCache(environment, setup.disk));
    }
    SealedFiles sealed =
        closer.add(
            "sealed files",
            new SealedFiles(
                new CacheHost(
                    self,
                    metadata,
                    lent,
                    cached(),
                    replicator,
                    regions,
                    peers,
                    origins,
                    !flags.readOnlyHost(),
                    disk)));
    regions.cacheBy(sealed);
    HomeHandler calls = closer.add("home calls", new HomeHandler(lent, copied, replicator, leases));
    calls.answerCacheBy(sealed.calls());
    calls.answerBorrowersBy(new MappedFilesOfMount(mounted, succession != null));
    lent.barrierRounds().reachBy(new BarrierHome(self, lent, metadata));
    replicator.inventory().findUnreported();
    dispatcher.answerIntroductions(calls::introduction);
    dispatcher.connectHome(calls);
    replicator.recover();
    home = new Home(replicator, backups, calls, regions, quotas, origins, sealed);
    WriteBuffers own = closer.add("write buffers", Objects.requireNonNull(buffers));
    lent.bufferRecalls().reachBy(new BufferHolders(self, metadata, own, copies, this::onLost));
    own.start(regions, this::onLost);
    closer.add("membership", session);
    closer.add("farewell", sealed::leave);
  }

  /** As {@link WriteBuffers.LossListener}. */
  private void onLost(InodeId file, FsException why, boolean marks) {
    if (!mounted.isDone()) {
      throw new FsException(Errno.EAGAIN, "the daemon is starting");
    }
    fileSystem().onWritesLost(file, why, marks);
  }

  private RemoteRegions impatientRegions(String purpose, Duration limit) {
    RemoteOptions options = new RemoteOptions(limit, limit);
    RemoteRegions regions =
        closer.add(purpose, new RemoteRegions(environment, metadata, fabric, transport, options));
    traffic.add(regions.traffic());
    return regions;
  }

  static List<Path> journal(LentMemoryOptions memory) {
    return MemoryDirectory.JOURNAL.stream().map(memory.directory()::resolve).toList();
  }

  /** Sends what an earlier process of this node did in its directories and could not report. */
  private void sendOldChanges(RemoteRegions others, @Nullable Succession succession)
      throws IOException {
    Membership joined = session.membership();
    List<Path> journal = journal(setup.memory);
    if (succession != null) {
      succession.beforeReplay(journal);
    }
    if (!flags.readOnlyHost()) {
      boolean sent =
          JournalReplay.run(
              metadata.delegationService(),
              joined.node(),
              journal,
              new DelegatedRegions(lent()),
              hosts -> JournalSessions.askToSend(others, joined.node(), hosts),
              succession == null ? joined::joinAgain : succession.duringReplay(joined));
      if (sent && succession == null) {
        joined.joinAgain();
      }
    } else if (JournalReplay.isAnyLeft(journal)) {
      throw new CommandException(
          "an earlier mount of this host made changes that the metadata service does not have yet:"
              + " mount once without read_only_host");
    }
    if (succession != null) {
      succession.afterReplay(metadata, joined);
    }
  }

  /**
   * Opens the filesystem, and begins to renew the lease.
   *
   * @param passThrough whether the kernel may use this host's regions itself
   */
  public RegionFileSystem openFiles(boolean passThrough) throws IOException {
    if (!flags.dirsync() && !flags.readOnlyHost()) {
      acceptDelegations();
    }
    fileSystem =
        session.openFiles(
            home().regions,
            new FsOptions(
                fabric.description(),
                passThrough,
                flags.coherence(),
                flags.twinRoom(
                    MemoryGroup.capacity(Path.of("/")), Runtime.getRuntime().maxMemory()),
                flags.lifetime(),
                flags.accessTimes() && !flags.readOnly(),
                flags.replicas(),
                flags.volumes()));
    fileSystem.pinBy(home().sealed.pins());
    home().calls.finishRemovalsBy(this::finishRemovals);
    session.membership().start(this::load, new Duties());
    home().replicator.inventory().take();
    if (!flags.readOnlyHost()) {
      closer.add(
          "memory reserve",
          new MemoryReserve(lent(), setup.memory.files(), metadata.evictions(), session.node()));
    }
    return fileSystem;
  }

  private void acceptDelegations() throws IOException {
    LocalDirectories directories =
        closer.add(
            "delegated directories",
            new LocalDirectories(
                metadata.delegationService(),
                session.node(),
                journal(setup.memory),
                flags.timeout(),
                new DelegatedRegions(lent()),
                home().journalBackups));
    metadata.delegate(directories);
  }

  /** Lets this host read origins for the cluster, unless it is a read-only host. */
  public CacheControl openCaches(
      Path mountPoint, ClusterSecret secret, ReadableBucket.Clients clients) {
    MetadataClient changes =
        session.transports().metadata("cache", setup.replicas, IMPORT_PATIENCE);
    BucketLogins buckets =
        closer.add(
            "buckets", new BucketLogins(environment, metadata, home().origins, secret, clients));
    OriginService service = null;
    if (!flags.readOnlyHost()) {
      OriginFiles files = home().sealed.origins();
      service =
          closer.add(
              "calls about origins",
              new OriginService(
                  environment,
                  session.node(),
                  metadata,
                  changes,
                  setup.key,
                  files::counts,
                  home().sealed::read,
                  buckets));
      if (disk != null) {
        service.onDiskPresent();
      }
      home().origins.connect(session.node(), service);
      dispatcher.connectOrigins(service);
    }
    caches =
        new CacheControl(
            environment, changes, home().origins, service, buckets, mountPoint.toString());
    return caches;
  }

  /** Takes up the files that an earlier process of the node had exported or open. */
  public void resume(Collection<InodeId> stillUsed) {
    mounted.complete(fileSystem());
    fileSystem().resumeExports();
    fileSystem().resumeOpens(stillUsed);
  }

  public Session session() {
    return session;
  }

  /** A client that fails soon if the service does not answer. */
  MetadataClient impatient() {
    return impatient;
  }

  /** The transfers with other hosts for all purposes: programs, caches, replicas and moves. */
  public Map<NodeId, RemoteTraffic.Bytes> transfers() {
    Map<NodeId, RemoteTraffic.Bytes> all = RemoteTraffic.byHost(traffic);
    all.remove(session.node());
    return all;
  }

  public RemoteRegions remote() {
    return remote;
  }

  public CachedCopies cached() {
    return Objects.requireNonNull(cached);
  }

  /** Empty if there is none. */
  public String diskTrouble() {
    return disk == null ? "" : disk.trouble();
  }

  public LentMemory lent() {
    return Objects.requireNonNull(lent);
  }

  public Home home() {
    return Objects.requireNonNull(home);
  }

  public RegionFileSystem fileSystem() {
    return Objects.requireNonNull(fileSystem);
  }

  public CacheControl caches() {
    return Objects.requireNonNull(caches);
  }

  /** Completes with the reason if another process has joined as this node. */
  CompletableFuture<String> replacement() {
    return replacement;
  }

  private Membership.Load load() {
    return new Membership.Load(
        flags.readOnlyHost() ? 0 : lent().offeredBytes(),
        lent().takenBytes(),
        lent().regionCount(),
        fabric.description(),
        lent().isDraining());
  }

  private void finishRemovals() {
    fileSystem().commitRemovals();
    metadata.forEachDead(lent()::drop);
  }

  /** Does what the metadata service asks of this node. */
  private final class Duties implements Membership.Listener {
    @Override
    public void dead(List<InodeId> inodes) {
      inodes.forEach(lent()::drop);
    }

    @Override
    public CompletableFuture<Void> leaseLost() {
      home().replicator.inventory().takeSoon();
      return fileSystem().reopenAll();
    }

    @Override
    public void quotas(long version, boolean limitBytes) {
      lent().quotasChanged(version, limitBytes ? home().quotas : null);
    }

    @Override
    public void replaced(String reason) {
      replacement.complete(reason);
    }
  }
}
