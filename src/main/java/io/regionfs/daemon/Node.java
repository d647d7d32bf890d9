package io.regionfs.daemon;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.admin.CommandException;
import io.regionfs.admin.Program;
import io.regionfs.auth.ClusterSecret;
import io.regionfs.cache.OriginFiles;
import io.regionfs.cache.SealedFiles;
import io.regionfs.client.Addresses;
import io.regionfs.client.Lifetimes;
import io.regionfs.client.RpcDispatcher;
import io.regionfs.client.ServiceProbe;
import io.regionfs.client.Session;
import io.regionfs.client.Transports;
import io.regionfs.daemon.meta.EmbeddedMetadata;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.Checkpointer;
import io.regionfs.daemon.state.Directories;
import io.regionfs.daemon.state.KeptFiles;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.MountDirectory;
import io.regionfs.daemon.state.NodeState;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.daemon.state.StateLock;
import io.regionfs.data.ClusterRegions;
import io.regionfs.data.Regions;
import io.regionfs.data.RemoteOptions;
import io.regionfs.data.RemoteRegions;
import io.regionfs.data.WriteLeases;
import io.regionfs.dataserver.HomeHandler;
import io.regionfs.delegation.JournalReplay;
import io.regionfs.delegation.LocalDirectories;
import io.regionfs.fs.FsOptions;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fuse.FuseMount;
import io.regionfs.meta.AllowanceService;
import io.regionfs.meta.JournalBackups;
import io.regionfs.meta.Membership;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.HeapLimit;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.monitor.MetricsEndpoint;
import io.regionfs.monitor.WebPage;
import io.regionfs.origin.OriginClient;
import io.regionfs.origin.OriginService;
import io.regionfs.posix.Processes;
import io.regionfs.proto.Origin;
import io.regionfs.replication.FileHomes;
import io.regionfs.replication.HeldJournals;
import io.regionfs.replication.JournalSessions;
import io.regionfs.replication.Replicator;
import io.regionfs.restart.HolderNote;
import io.regionfs.restart.MountRecords;
import io.regionfs.rpc.darpc.DarpcTransport;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentStatus;
import io.regionfs.store.MemoryDirectory;
import io.regionfs.threads.DaemonThreads;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.disni.FabricSelection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Puts a node together: it lends this host's memory, reaches the memory of other hosts, and mounts
 * both as a filesystem. The parts are closed in the reverse order of their start. The mount is
 * closed first, so no request comes while the other parts are being closed.
 */
public final class Node implements ServingProcess {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);

  private static final Duration STATUS_PATIENCE = Duration.ofSeconds(2);
  private static final Duration IMPORT_PATIENCE = Duration.ofSeconds(30);

  /**
   * After this time, the host that asked this home to copy from another home copies the bytes
   * itself.
   */
  private static final Duration COPY_ATTEMPT = Duration.ofSeconds(1);

  /** A host that does not answer for so long has no copies any more. */
  private static final Duration COPY_TIMEOUT = Duration.ofSeconds(3);

  private final NodeOptions options;
  private final Launch launch;

  /** Null unless this node takes over the mount of an earlier process. */
  private final @Nullable Succession succession;

  private final RpcDispatcher dispatcher;
  private final Lifetimes lifetimes = new Lifetimes();
  private @Nullable Session member;
  private String remark = "";
  private String lostMemory = "";
  private String openPorts = "";
  private @Nullable EmbeddedMetadata embedded;
  private @Nullable Core core;
  private @Nullable FuseMount mount;
  private @Nullable Checkpointer checkpointer;
  private @Nullable NodeRestarts restarts;

  /** Completes with the reason if another process has joined as this node. */
  private final CompletableFuture<String> replacement = new CompletableFuture<>();

  /** Whether {@link #settle} has decided if the files are kept. */
  private boolean settled;

  private Node(NodeOptions options, Launch launch, @Nullable Succession succession) {
    this.launch = launch;
    this.succession = succession;
    this.options = options;
    this.dispatcher = new RpcDispatcher(options.ownsCluster(), options.flags().readOnlyHost());
  }

  /**
   * Starts a node and returns when the mount can be used.
   *
   * @throws IOException or CommandException or FsException with a message for the user
   */
  public static Node start(NodeOptions options, Launch launch)
      throws IOException, InterruptedException {
    return start(options, launch, true);
  }

  /**
   * Starts a node that takes over the mount of an earlier process. If this fails, nothing is
   * closed: the process must end, and leave everything to the next one.
   *
   * @param planned whether the earlier process still runs, and hands the mount over
   */
  public static Node succeed(NodeOptions options, Launch launch, boolean planned)
      throws IOException, InterruptedException {
    Succession succession = new Succession(options, planned, runningMounts());
    try {
      if (planned) {
        succession.awaitHandover();
      }
      Node node = new Node(options, launch, succession);
      node.dispatcher.deferRecalls();
      node.open(true);
      return node;
    } catch (IOException | RuntimeException e) {
      succession.failed(e);
      throw e;
    }
  }

  private static RunningMounts runningMounts() {
    return new RunningMounts(Directories.makePrivate(Directories.ofThisProcess().runtime()));
  }

  /** Starts a node whose files are used by {@link #core}. It has no control socket either. */
  static Node startWithoutMount(NodeOptions options) throws IOException, InterruptedException {
    return start(options, new Launch(List.of(), true, 0), false);
  }

  private static Node start(NodeOptions options, Launch launch, boolean mounts)
      throws IOException, InterruptedException {
    Node node = new Node(options, launch, null);
    boolean started = false;
    try {
      node.open(mounts);
      started = true;
      return node;
    } finally {
      if (!started) {
        node.close();
      }
    }
  }

  /** The parts of a node below its mount. */
  record Core(
      Session session,
      Ports ports,
      LentMemory lent,
      HomeHandler calls,
      RemoteRegions remote,
      RegionFileSystem fileSystem,
      CacheControl caches) {
    /** Takes up the files that an earlier process of the node had exported or open. */
    private void resume(Collection<InodeId> stillUsed) {
      fileSystem.resumeExports();
      fileSystem.resumeOpens(stillUsed);
    }
  }

  Core core() {
    return Objects.requireNonNull(core);
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private void open(boolean mounts) throws IOException, InterruptedException {
    RunningMounts running = runningMounts();
    if (succession == null) {
      refuseIfMounted(running);
    }
    lifetimes.add(
        "state lock",
        succession == null ? StateLock.take(options.stateDirectory()) : succession.awaitEnd());
    MountRecords records =
        lifetimes.add(
            "records", succession == null ? MountRecords.inMemory() : succession.inherit());
    NodeState state = NodeState.open(options, LentDirectory.base(options));
    Checkpointer checkpoints =
        lifetimes.add("checkpoint", Checkpointer.open(options, state, running));
    checkpointer = checkpoints;

    Transports transports = openTransports();
    MeterRegistry registry = registry();
    Ports ports = openPorts(transports);
    MetadataClient metadata = openMetadata(transports, ports.calls().address(), registry, state);
    Session session = join(transports, metadata, state, ports);
    records.requests().joinedAs(session.node());

    LentDirectory directory = prepareMemory(session, state, running, checkpoints);
    List<InetSocketAddress> replicas =
        options.ownsCluster() ? List.of(ports.calls().address()) : options.metadata();
    MetadataClient impatient = transports.metadata("status", replicas, STATUS_PATIENCE);
    Home home = openHome(session, impatient, ports, directory, state, records);
    lifetimes.add("membership", session);
    lifetimes.add("farewell", home.sealed::leave);
    NodeRestarts next =
        new NodeRestarts(options.listeningAt(ports.calls().address()), launch, records, running);
    if (mounts) {
      restarts = lifetimes.add("restarts", next);
    }
    RegionFileSystem fileSystem = openFiles(session, home, directory);
    CacheControl caches = openCaches(session, home, replicas, state);
    core = new Core(session, ports, home.lent, home.calls, home.remote, fileSystem, caches);
    if (!mounts) {
      core.resume(home.lent.stillUsed());
      return;
    }
    FuseMount mounted = mount(session, fileSystem, home.lent, next);

    RunningMounts.Entry entry = entry(running, directory);
    NodeParts parts =
        new NodeParts(
            session,
            ports,
            directory,
            home.lent,
            home.replicator,
            home.calls,
            home.remote.traffic(),
            fileSystem,
            mounted,
            caches,
            home.sealed.origins(),
            entry,
            next);
    new NodeAdministration(options, parts, replicas, impatient)
        .open(dispatcher, registry, () -> trouble(transports.fabric()));
    lifetimes.add("entry", () -> running.remove(entry));
    running.add(entry);
    LOG.info(
        "Node {} of cluster {} serves {} at {}",
        session.node(),
        session.membership().clusterId(),
        options.mountPoint(),
        Addresses.text(ports.calls().address()));
  }

  private Transports openTransports() throws IOException {
    ClusterSecret secret = ClusterSecret.in(options.secretFile());
    if (secret.isOfReadOnlyHost() && !readOnlyHost()) {
      throw new CommandException(
          options.secretFile() + " is the secret of read-only hosts: give --read-only-host, too");
    }
    FabricSelection selection =
        FabricSelection.choose(
            options.fabric(), listenAddress(), options.fabric().softDevice(secret));
    openPorts = OpenPorts.warning(selection.address(), secret);
    if (!openPorts.isEmpty()) {
      LOG.warn("{}", openPorts);
    }
    return Transports.open(lifetimes, selection, secret, readOnlyHost(), options.flags().timeout());
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private Ports openPorts(Transports transports) throws IOException {
    InetAddress address = transports.selection().address();
    int port = options.listen() == null ? 0 : options.listen().getPort();
    return lifetimes.add(
        "ports", Ports.open(transports.calls(), transports.fabric(), address, port, dispatcher));
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private LentDirectory prepareMemory(
      Session session, NodeState state, RunningMounts running, Checkpointer checkpoints)
      throws IOException {
    String cluster = session.membership().clusterId();
    if (!options.ownsCluster()) {
      state.joined(cluster);
    }
    FabricSelection selection = session.transports().selection();
    LentDirectory directory =
        lifetimes.add(
            "memory directory",
            LentDirectory.prepare(options, cluster, state, running, selection.limits()));
    lostMemory = lostMemory(directory);
    remark = joined(selection.warning(), directory.remark(), checkpoints.remark());
    checkpoints.memoryChanges(directory.options(), cluster);
    return directory;
  }

  /**
   * This host's memory, and its way to that of the others.
   *
   * @param regions all of them, for the filesystem
   */
  private record Home(
      LentMemory lent,
      Replicator replicator,
      JournalBackups journalBackups,
      HomeHandler calls,
      RemoteRegions remote,
      Regions regions,
      AllowanceService quotas,
      OriginClient origins,
      SealedFiles sealed) {}

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private Home openHome(
      Session session,
      MetadataClient impatient,
      Ports ports,
      LentDirectory directory,
      NodeState state,
      MountRecords records)
      throws IOException {
    Membership joined = session.membership();
    MetadataClient metadata = session.metadata();
    Fabric fabric = session.transports().fabric();
    DarpcTransport transport = session.transports().calls();
    RemoteOptions waiting = session.transports().remoteOptions();

    WriteLeases leases = new WriteLeases(joined.node());
    RemoteRegions remote =
        lifetimes.add(
            "remote regions", new RemoteRegions(metadata, fabric, transport, waiting, leases));
    LentMemory lent =
        lifetimes.add(
            "lent memory",
            LentMemory.open(
                directory.options(), fabric, ports.memory().address(), remote::newBuffer));
    records.keepAppendsIn(directory.base());
    lent.recordAppendsIn(records.appends());
    lent.recordDrainIn(records);
    lifetimes.add("fate of the memory", () -> settle(directory, lent, state));
    RemoteRegions copies =
        lifetimes.add(
            "regions of copies",
            new RemoteRegions(
                metadata, fabric, transport, new RemoteOptions(COPY_TIMEOUT, COPY_TIMEOUT)));
    HeldJournals journals =
        lifetimes.add(
            "held journals",
            new HeldJournals(
                lent,
                fabric,
                directory.options().directory(),
                new JournalsAtService(metadata, joined.node(), lent)));
    sendOldChanges(metadata, joined, journal(directory), lent, copies);
    RemoteRegions copied =
        lifetimes.add(
            "regions to copy from",
            new RemoteRegions(
                metadata, fabric, transport, new RemoteOptions(COPY_ATTEMPT, COPY_ATTEMPT)));
    AllowanceService quotas = impatient.allowances(joined.node(), metadata);
    lent.limitBy(quotas, options.flags().timeout());
    FileHomes homes = new FileHomesAtService(metadata, joined);
    Replicator replicator = lifetimes.add("copies", new Replicator(lent, copies, homes, journals));
    JournalSessions backups =
        lifetimes.add("backups of the journal", new JournalSessions(lent, replicator, copies));
    ClusterRegions regions = new ClusterRegions(joined.node(), lent, remote, metadata);
    RemoteRegions peers =
        lifetimes.add(
            "regions of peers",
            new RemoteRegions(
                metadata, fabric, transport, new RemoteOptions(COPY_TIMEOUT, COPY_TIMEOUT)));
    OriginClient origins =
        lifetimes.add(
            "origins", new OriginClient(metadata, transport, options.flags().timeout(), false));
    SealedFiles sealed =
        lifetimes.add(
            "sealed files",
            new SealedFiles(
                new SealedFiles.Host(
                    joined.node(),
                    metadata,
                    lent,
                    replicator,
                    regions,
                    peers,
                    origins,
                    !readOnlyHost())));
    regions.cacheBy(sealed);
    HomeHandler home =
        lifetimes.add("home calls", new HomeHandler(lent, copied, replicator, leases));
    home.answerCacheBy(sealed.calls());
    dispatcher.connectHome(home);
    replicator.recover();

    return new Home(lent, replicator, backups, home, remote, regions, quotas, origins, sealed);
  }

  /** Lets this host read origins for the cluster, unless it is a read-only host. */
  private CacheControl openCaches(
      Session session, Home home, List<InetSocketAddress> replicas, NodeState state) {
    MetadataClient changes = session.transports().metadata("cache", replicas, IMPORT_PATIENCE);
    OriginService service = null;
    if (!readOnlyHost()) {
      OriginFiles files = home.sealed.origins();
      service =
          lifetimes.add(
              "calls about origins",
              new OriginService(
                  session.node(),
                  session.metadata(),
                  changes,
                  state.key(),
                  files::counts,
                  files::read));
      home.origins.connect(session.node(), service);
      dispatcher.connectOrigins(service);
    }
    return new CacheControl(changes, home.origins, service, options.mountPoint().toString());
  }

  /** Opens the filesystem, and begins to renew the lease. */
  private RegionFileSystem openFiles(Session session, Home home, LentDirectory directory)
      throws IOException {
    if (!options.flags().dirsync() && !readOnlyHost()) {
      delegate(session.metadata(), session.node(), journal(directory), home);
    }
    Fabric fabric = session.transports().fabric();
    RegionFileSystem fileSystem =
        session.openFiles(
            home.regions,
            new FsOptions(
                fabric.description(),
                directory.passThroughRefusal().isEmpty(),
                options.flags().coherence(),
                options.flags().lifetime(),
                options.flags().accessTimes() && !options.flags().readOnly(),
                options.flags().replicas()));
    session
        .membership()
        .start(
            () -> load(home.lent, fabric),
            new Duties(home.lent, home.replicator, fileSystem, home.quotas, replacement));
    home.replicator.inventory().take();
    if (!readOnlyHost()) {
      lifetimes.add(
          "memory reserve",
          new MemoryReserve(
              home.lent,
              directory.options().files(),
              session.metadata().evictions(),
              session.node()));
    }
    return fileSystem;
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private FuseMount mount(
      Session session, RegionFileSystem fileSystem, LentMemory lent, NodeRestarts next)
      throws IOException, InterruptedException {
    next.beforeMounting(fileSystem);
    FuseMount mounted;
    if (succession == null) {
      MountDirectory.make(options.mountPoint());
      mounted =
          lifetimes.add(
              "mount",
              FuseMount.mount(
                  options.mountPoint(),
                  fileSystem,
                  options.fuseOptions(),
                  next.records(),
                  options.flags().restart()));
      next.mounted(mounted.handover());
      remark = joined(remark, next.remark());
    } else {
      mounted = lifetimes.add("mount", succession.takeOver(fileSystem, session.metadata(), next));
    }
    mount = mounted;
    unmountIfReplaced(mounted);
    session.limitLastCalls();
    lifetimes.add("last allowances", () -> lent.giveUpAfter(Session.LAST_CALLS));
    core()
        .resume(
            succession == null
                ? lent.stillUsed()
                : lent.stillUsed().stream().filter(file -> mayBeWritten(session, file)).toList());
    return mounted;
  }

  /**
   * For a file that programs use by passthrough. The earlier process had a write session if they
   * can write it.
   */
  private static boolean mayBeWritten(Session session, InodeId file) {
    try {
      return session.metadata().attributes(file).atHome();
    } catch (FsException e) {
      return e.isOutcomeUnknown();
    }
  }

  /** No other host would see what programs write here from then on. */
  @SuppressWarnings("FutureReturnValueIgnored") // the mount reports its own failures
  private void unmountIfReplaced(FuseMount mounted) {
    replacement.thenRun(() -> DaemonThreads.start(mounted::close, "unmount"));
  }

  private static List<Path> journal(LentDirectory directory) {
    Path memory = directory.options().directory();
    return MemoryDirectory.JOURNAL.stream().map(memory::resolve).toList();
  }

  /** Sends what an earlier process of this node did in its directories and could not report. */
  private void sendOldChanges(
      MetadataClient metadata,
      Membership joined,
      List<Path> journal,
      LentMemory lent,
      RemoteRegions others)
      throws IOException {
    if (succession != null) {
      succession.beforeReplay(journal);
    }
    if (!readOnlyHost()) {
      Runnable beforeReturn =
          succession == null ? () -> {} : () -> succession.beforeReturningDirectories(joined);
      boolean sent =
          JournalReplay.run(
              metadata.delegationService(),
              joined.node(),
              journal,
              new DelegatedRegions(lent),
              hosts -> JournalSessions.askToSend(others, joined.node(), hosts),
              beforeReturn);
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

  /** Lets the metadata service delegate directories to this node. */
  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes it
  private void delegate(MetadataClient metadata, NodeId self, List<Path> journal, Home home)
      throws IOException {
    LocalDirectories directories =
        lifetimes.add(
            "delegated directories",
            new LocalDirectories(
                metadata.delegationService(),
                self,
                journal,
                options.flags().timeout(),
                new DelegatedRegions(home.lent),
                home.journalBackups));
    directories.start();
    metadata.delegate(directories);
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private MeterRegistry registry() throws IOException {
    return options.metrics() == null
        ? new CompositeMeterRegistry()
        : lifetimes.add("metrics", MetricsEndpoint.open(options.metrics())).registry();
  }

  /**
   * A message for the user if the names of files exist but the host has lost their memory;
   * otherwise empty.
   */
  private String lostMemory(LentDirectory directory) throws IOException {
    KeptFiles.forgetNote(options.stateDirectory());
    if (embedded == null || embedded.inodes() == 0 || directory.wasFound()) {
      return "";
    }
    String text =
        "the memory of this mount's files is gone, as after a restart of the host: reading"
            + " them fails with EIO, and they can be removed ("
            + directory.options().directory()
            + " is not there)";
    LOG.warn("{}", text);
    return text;
  }

  /**
   * Decides at the end whether the memory is kept. A node with its own metadata service keeps it as
   * long as there are any names.
   */
  private void settle(LentDirectory directory, LentMemory lent, NodeState state)
      throws IOException {
    LentStatus status = lent.status();
    long files = embedded == null ? status.regions() : embedded.inodes();
    boolean unsent = JournalReplay.isAnyLeft(journal(directory));
    directory.settle(files == 0 && !unsent);
    if (files > 0) {
      KeptFiles kept = new KeptFiles(files, status.allocatedBytes(), directory.base());
      kept.note(options.stateDirectory());
      LOG.info("{}", kept.text());
    } else if (embedded != null) {
      forgetNames(state, embedded);
    }
    settled = true;
  }

  /**
   * Deletes the metadata if it has no names, unless {@link #settle} has run already. After that,
   * any mount can use the state directory.
   */
  private void forgetNames(NodeState state, EmbeddedMetadata names) throws IOException {
    if (!settled && names.inodes() == 0) {
      state.keepsNames(false);
      names.discardAtEnd();
    }
  }

  private void refuseIfMounted(RunningMounts running) {
    Optional<RunningMounts.Entry> there = running.at(options.mountPoint());
    if (there.isPresent() && there.get().isRunning()) {
      throw new CommandException(
          options.mountPoint()
              + " is mounted already, by process "
              + there.get().pid()
              + ": unmount that one first: "
              + Program.command("umount", options.mountPoint()));
    }
    if (HolderNote.read(running.holderNote(options.mountPoint())).isHeld()) {
      throw new CommandException(
          options.mountPoint()
              + " is mounted already, and its process is being restarted: wait, or "
              + Program.command("umount", options.mountPoint()));
    }
  }

  /** Null: the address of the device that is found. */
  private @Nullable InetAddress listenAddress() throws IOException {
    if (options.listen() != null) {
      return options.listen().getAddress();
    }
    return options.metadata().isEmpty() ? null : Addresses.towards(options.metadata().get(0));
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private MetadataClient openMetadata(
      Transports transports, InetSocketAddress address, MeterRegistry registry, NodeState state)
      throws IOException, InterruptedException {
    if (!options.ownsCluster()) {
      ServiceProbe.awaitService(transports.calls(), options.metadata());
      return transports.metadata(options.metadata());
    }
    EmbeddedMetadata own =
        lifetimes.add(
            "metadata service",
            EmbeddedMetadata.open(options.stateDirectory(), address, transports.calls(), registry));
    embedded = own;
    state.keepsNames(true);
    lifetimes.add("names of a mount that did not start", () -> forgetNames(state, own));
    dispatcher.connectMetadata(own.service());
    return transports.metadata(own.client());
  }

  private Session join(Transports transports, MetadataClient metadata, NodeState state, Ports ports)
      throws IOException, InterruptedException {
    String name = options.name() == null ? Addresses.hostName() : options.name();
    String otherName = options.name() == null ? Membership.distinctName(name, state.key()) : null;
    // Only the process that has the state directory can reach a service of its own.
    Origin origin = options.ownsCluster() ? null : state.origin(LentDirectory.base(options));
    Membership.Identity identity =
        new Membership.Identity(
            name,
            state.key(),
            ports.calls().address(),
            ports.memory().address(),
            readOnlyHost(),
            false,
            origin);
    try {
      member =
          Session.join(
              transports,
              metadata,
              dispatcher,
              identity,
              otherName,
              succession == null ? null : succession.beforeJoining(metadata));
      member.identify(dispatcher, ports.memory());
      return member;
    } catch (FsException e) {
      if (e.errno() == Errno.EPERM) {
        throw new CommandException(e.detail(), e);
      }
      if (e.errno() == Errno.EEXIST && otherName == null) {
        throw new CommandException(
            "the cluster has a running host named " + name + ": give another --name", e);
      }
      throw e;
    }
  }

  private boolean readOnlyHost() {
    return options.flags().readOnlyHost();
  }

  private Membership.Load load(LentMemory lent, Fabric fabric) {
    var status = lent.status();
    return new Membership.Load(
        readOnlyHost() ? 0 : lent.offeredBytes(),
        lent.takenBytes(),
        status.regions(),
        fabric.description(),
        lent.isDraining());
  }

  /** Does what the metadata service asks of this node. */
  private record Duties(
      LentMemory lent,
      Replicator replicator,
      RegionFileSystem fileSystem,
      AllowanceService quotas,
      CompletableFuture<String> replacement)
      implements Membership.Listener {
    @Override
    public void dead(List<InodeId> inodes) {
      inodes.forEach(lent::drop);
    }

    @Override
    public void leaseLost() {
      replicator.inventory().takeSoon();
      fileSystem.reopenAll();
    }

    @Override
    public void quotas(long version, boolean limitBytes) {
      lent.quotasChanged(version, limitBytes ? quotas : null);
    }

    @Override
    public void replaced(String reason) {
      replacement.complete(reason);
    }
  }

  private RunningMounts.Entry entry(RunningMounts running, LentDirectory directory) {
    long pid = ProcessHandle.current().pid();
    return new RunningMounts.Entry(
        pid,
        Processes.startOf(pid),
        options.mountPoint(),
        options.stateDirectory(),
        directory.base(),
        running.controlSocket(options.mountPoint()),
        options.ownsCluster(),
        readOnlyHost() ? 0 : directory.options().budgetBytes());
  }

  /** What only this process knows to be wrong; empty: nothing. */
  private String trouble(Fabric fabric) {
    return joined(remark, fabric.trouble(), HeapLimit.ofProcess().trouble());
  }

  private static String joined(String... remarks) {
    return Stream.of(remarks).filter(text -> !text.isEmpty()).collect(Collectors.joining("; "));
  }

  @Override
  public String remark() {
    return joined(lostMemory, remark, openPorts, WebPage.warning(options.page()));
  }

  @Override
  public void awaitEnd() throws InterruptedException {
    if (mount != null) {
      mount.awaitEnd();
    }
    if (replacement.isDone()) {
      throw new CommandException(replacement.join());
    }
  }

  @Override
  public boolean hasLeftWork() {
    return checkpointer != null && checkpointer.hasFailed();
  }

  @Override
  public void close() {
    if (checkpointer != null) {
      checkpointer.end();
    }
    if (restarts != null) {
      lifetimes.add("records for a successor", restarts::end);
    }
    lifetimes.close();
    if (member != null) {
      member.close(); // in case the start failed before lifetimes got it
    }
    LOG.info("Ended");
  }
}
