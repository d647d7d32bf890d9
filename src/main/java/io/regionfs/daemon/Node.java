package io.regionfs.daemon;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.memory.MemoryWatch;
import io.regionfs.base.posix.processes.ActingUser;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.restart.KeptConnection;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.caching.disk.PieceFiles;
import io.regionfs.client.Addresses;
import io.regionfs.client.ResourceCloser;
import io.regionfs.client.RpcDispatcher;
import io.regionfs.client.ServiceProbe;
import io.regionfs.client.Session;
import io.regionfs.client.Transports;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.meta.EmbeddedMetadata;
import io.regionfs.daemon.monitor.MetricsEndpoint;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.daemon.state.KeptFiles;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.MemoryImageStore;
import io.regionfs.daemon.state.MetaReplicasNote;
import io.regionfs.daemon.state.MountDirectory;
import io.regionfs.daemon.state.NodeState;
import io.regionfs.daemon.state.PageLink;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.daemon.state.SecretNote;
import io.regionfs.daemon.state.StateLock;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fs.fuse.FuseMount;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentStatus;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.delegation.JournalReplay;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.DefaultSecret;
import io.regionfs.net.auth.RefusedException;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.proto.ProcessSite;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and ends a node: its directories, its devices, its {@link NodeCore} and its mount. The
 * parts are closed in the reverse order of their start. The mount is closed first, so no request
 * comes while the other parts are being closed.
 */
public final class Node implements ServingProcess {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);

  /** Replaced once during the start, when the secret has been decided on. */
  private NodeOptions options;

  private final LaunchSpec launch;

  /** How long the start waits for the metadata service. */
  private final Duration patience;

  /** Null unless this node takes over the mount of an earlier process. */
  private final @Nullable Succession succession;

  private final RpcDispatcher dispatcher;
  private final ResourceCloser closer = new ResourceCloser();
  private @Nullable Session member;
  private String remark = "";
  private String lostMemory = "";
  private String openPorts = "";
  private String memoryNotes = "";

  /** Said at the start. The status has it among the missing features, which are no trouble. */
  private String oldKernel = "";

  private @Nullable EmbeddedMetadata embedded;
  private @Nullable NodeCore core;
  private @Nullable FuseMount mount;
  private @Nullable MemoryImageStore imageStore;
  private @Nullable NodeRestarts restarts;

  /** Whether {@link #settle} has decided if the files are kept. */
  private boolean settled;

  private Node(
      NodeOptions options, LaunchSpec launch, @Nullable Succession succession, Duration patience) {
    this.patience = patience;
    this.launch = launch;
    this.succession = succession;
    this.options = options;
    this.dispatcher = new RpcDispatcher(options.ownsCluster(), options.flags().readOnlyHost());
  }

  /**
   * Starts a node and returns when the mount can be used.
   *
   * @param patience how long to wait for the metadata service
   * @throws IOException or CommandException or FsException with a message for the user
   */
  public static Node start(NodeOptions options, LaunchSpec launch, Duration patience)
      throws IOException, InterruptedException {
    Node node = new Node(options, launch, null, patience);
    try {
      return start(node, true);
    } catch (RefusedException e) {
      // The cluster has got a secret since this node's last start, or was founded a moment ago.
      Optional<Path> file = DefaultSecret.ofThisProcess().find();
      if (!node.options.secret().isUnsaid() || file.isEmpty()) {
        throw e;
      }
      return start(options.with(SecretChoice.of(file.get())), launch, patience);
    }
  }

  /**
   * Starts a node that takes over the mount of an earlier process. If this fails, nothing is
   * closed: the process must end, and leave everything to the next one.
   *
   * @param planned whether the earlier process still runs, and hands the mount over
   */
  public static Node succeed(NodeOptions given, LaunchSpec launch, boolean planned)
      throws IOException, InterruptedException {
    NodeOptions options = SecretDecision.ofThisProcess().ofMount(given);
    Succession succession = new Succession(options, planned, RunningMounts.forNode());
    try {
      if (planned) {
        succession.awaitHandover();
      }
      Node node = new Node(options, launch, succession, ServiceProbe.PATIENCE);
      node.dispatcher.deferRecalls();
      node.open(true);
      return node;
    } catch (IOException | RuntimeException e) {
      succession.failed(e);
      throw e;
    }
  }

  /** Starts a node whose files are used by {@link #core}. It has no control socket either. */
  static Node startWithoutMount(NodeOptions options) throws IOException, InterruptedException {
    return start(
        new Node(options, new LaunchSpec(List.of(), true, 0), null, ServiceProbe.PATIENCE), false);
  }

  private static Node start(Node node, boolean mounts) throws IOException, InterruptedException {
    boolean started = false;
    try {
      node.open(mounts);
      started = true;
      return node;
    } finally {
      if (!started) {
        node.abandonStart();
      }
    }
  }

  private void abandonStart() {
    if (member != null) {
      member.membership().onStartFailed();
    }
    close();
  }

  NodeCore core() {
    return Objects.requireNonNull(core);
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private void open(boolean mounts) throws IOException, InterruptedException {
    RunningMounts running = RunningMounts.forNode();
    if (succession == null) {
      refuseIfMounted(running);
    }
    closer.add(
        "state lock",
        succession == null ? StateLock.take(options.stateDirectory()) : succession.awaitEnd());
    if (succession == null) {
      new PageLink(options.stateDirectory()).forget();
    }
    MountRecords records =
        closer.add(
            "records",
            succession == null
                ? MountRecords.inMemory(SystemEnvironment.ofProcess())
                : succession.inherit());
    NodeState state = NodeState.open(options, LentDirectory.base(options));
    MemoryImageStore images =
        closer.add("checkpoint", MemoryImageStore.open(options, state, running));
    imageStore = images;

    ClusterSecret secret = decideOnSecret();
    FabricSelection selection = chooseFabric(secret);
    Transports transports =
        Transports.open(closer, selection, secret, readOnlyHost(), options.flags().timeout());
    MeterRegistry registry = registry();
    Ports ports = openPorts(transports, selection.address());
    MetadataClient metadata = openMetadata(transports, ports.calls().address(), registry, state);
    Session session = join(transports, metadata, state, ports);
    records.requests().joinedAs(session.node());
    new SecretNote(options.stateDirectory()).keep(secret.isPresent());

    LentDirectory directory = prepareMemory(session, selection, state, running, images);
    List<InetSocketAddress> replicas =
        options.ownsCluster() ? List.of(ports.calls().address()) : replicas();
    NodeCore.Setup setup =
        new NodeCore.Setup(
            options.flags(),
            directory.options(),
            ports.memory().address(),
            replicas,
            state.key(),
            state.isNew(),
            options.disk() == null
                ? null
                : new PieceFiles(transports.environment(), options.disk()));
    core = new NodeCore(session, dispatcher, setup);
    LentMemory lent = core.openMemory(records, directory.base());
    if (Processes.ownUser() != 0 && !directory.passThroughRefusal().isEmpty()) {
      lent.spare().shareFilesWith(Processes.ownUser());
    }
    lent.spare().watch().follow(MemoryWatch::measureHost);
    closer.add("fate of the memory", () -> settle(directory, lent, state));
    core.openHome(succession);
    NodeRestarts next =
        new NodeRestarts(options.listeningAt(ports.calls().address()), launch, records, running);
    if (mounts) {
      restarts = closer.add("restarts", next);
    }
    RegionFileSystem fileSystem = core.openFiles(directory.passThroughRefusal().isEmpty());
    fileSystem.twins().giveWayBy(lent.spare().watch());
    CacheControl caches = core.openCaches(options.mountPoint(), secret, ReadableBucket.Clients.S3);
    if (!mounts) {
      core.resume(lent.stillUsed());
      return;
    }
    FuseMount mounted = mount(session, fileSystem, lent, next);

    lent.cleaners().start(next::checkFiles);
    RunningMounts.Entry entry = entry(running, directory);
    NodeCore.Home home = core.home();
    NodeParts parts =
        new NodeParts(
            session,
            selection.isEncrypted(),
            secret,
            ports,
            directory,
            lent,
            core.cached(),
            home.replicator(),
            home.calls(),
            core.remote().traffic(),
            core::transfers,
            fileSystem,
            mounted,
            caches,
            home.sealed().origins(),
            entry,
            next);
    new NodeAdministration(options, parts, replicas, core.impatient(), launch.deployment())
        .open(
            dispatcher,
            registry,
            () ->
                joined(
                    trouble(transports.fabric()),
                    core().remote().linkTrouble(),
                    lent.cleaners().trouble(),
                    next.trouble(),
                    core().diskTrouble(),
                    fileSystem.trouble(file -> lent.findOrNull(file) != null)));
    closer.add("entry", () -> running.remove(entry));
    running.add(entry);
    LOG.info(
        "Host {} of cluster {} serves {} at {}",
        session.node(),
        session.membership().clusterId(),
        options.mountPoint(),
        Addresses.text(ports.calls().address()));
  }

  private ClusterSecret decideOnSecret() throws IOException, InterruptedException {
    if (succession == null) {
      options = SecretDecision.ofThisProcess().ofNode(options);
    }
    ClusterSecret secret = ClusterSecret.in(options.secretFile());
    if (options.ownsCluster() && secret.isPresent()) {
      // Before the cluster exists. A node that joins notes it when the cluster has accepted it.
      new SecretNote(options.stateDirectory()).keep(true);
    }
    return secret;
  }

  private FabricSelection chooseFabric(ClusterSecret secret) throws IOException {
    if (secret.isOfReadOnlyHost() && !readOnlyHost()) {
      throw new CommandException(
          options.secretFile() + " is the secret of read-only hosts: give --read-only-host, too");
    }
    FabricSelection selection =
        FabricSelection.choose(
            options.fabric(), listenAddress(), options.fabric().softDevice(secret));
    openPorts = NoSecretWarning.warning(selection.address(), secret);
    if (!openPorts.isEmpty()) {
      LOG.warn("{}", openPorts);
    }
    return selection.sizedFor(Runtime.getRuntime().availableProcessors());
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private Ports openPorts(Transports transports, InetAddress address) throws IOException {
    int port = options.listen() == null ? 0 : options.listen().getPort();
    return closer.add(
        "ports", Ports.open(transports.calls(), transports.fabric(), address, port, dispatcher));
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private LentDirectory prepareMemory(
      Session session,
      FabricSelection selection,
      NodeState state,
      RunningMounts running,
      MemoryImageStore images)
      throws IOException {
    String cluster = session.membership().clusterId();
    if (!options.ownsCluster()) {
      state.joined(cluster);
    }
    LentDirectory directory =
        closer.add(
            "memory directory",
            LentDirectory.prepare(options, cluster, state, running, selection.limits()));
    lostMemory = lostMemory(directory);
    memoryNotes = joined(directory.note(), directory.warningOfSharedMemory());
    remark = joined(selection.warning(), directory.remark(), images.remark());
    images.memoryChanges(directory.options(), cluster);
    return directory;
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private FuseMount mount(
      Session session, RegionFileSystem fileSystem, LentMemory lent, NodeRestarts next)
      throws IOException, InterruptedException {
    next.beforeMounting(fileSystem);
    FuseMount mounted;
    if (succession == null) {
      RootDirectory.prepare(fileSystem, options.flags(), ActingUser.own());
      MountDirectory.make(options.mountPoint());
      mounted =
          closer.add(
              "mount",
              FuseMount.mount(
                  options.mountPoint(),
                  fileSystem,
                  options.fuseOptions(),
                  next.records(),
                  options.flags().restart()));
      next.mounted(mounted.handover());
      if (mounted.features().has(HostFeature.RESEND)) {
        remark = joined(remark, next.remark());
      } else if (!launch.deployment().choosesRestart()) {
        oldKernel = next.remark();
      }
    } else {
      mounted = closer.add("mount", succession.takeOver(fileSystem, session.metadata(), next));
    }
    mount = mounted;
    unmountIfReplaced(mounted);
    session.limitLastCalls();
    closer.add("last allowances", () -> lent.giveUpAfter(Session.LAST_CALLS));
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
    core().replacement().thenRun(() -> DaemonThreads.execute(mounted::close, "unmount"));
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private MeterRegistry registry() throws IOException {
    return options.metrics() == null
        ? new CompositeMeterRegistry()
        : closer.add("metrics", MetricsEndpoint.open(options.metrics())).registry();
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
    boolean unsent =
        JournalReplay.isAnyLeft(NodeCore.journal(directory.options()))
            || Files.exists(directory.options().directory().resolve(MemoryDirectory.WRITE_BUFFERS));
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
              + CommandHints.command("umount", options.mountPoint()));
    }
    Path note = running.watchdogNote(options.mountPoint());
    if (KeptConnection.outlivesNode(note)) {
      throw new CommandException(
          options.mountPoint()
              + " is mounted already, and its daemon is being restarted: wait, or "
              + CommandHints.command("umount", options.mountPoint()));
    }
  }

  /** Null: the address of the device that is found. */
  private List<InetSocketAddress> replicas() {
    return succession == null ? options.metadata() : new MetaReplicasNote(options).addresses();
  }

  private @Nullable InetAddress listenAddress() throws IOException {
    if (options.listen() != null) {
      return options.listen().getAddress();
    }
    return options.metadata().isEmpty() ? null : Addresses.towards(options.metadata());
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private MetadataClient openMetadata(
      Transports transports, InetSocketAddress address, MeterRegistry registry, NodeState state)
      throws IOException, InterruptedException {
    if (!options.ownsCluster()) {
      transports.currentReplicas().onChange(new MetaReplicasNote(options)::write);
      ServiceProbe.awaitService(transports.calls(), replicas(), patience);
      return transports.metadata(replicas());
    }
    EmbeddedMetadata own =
        closer.add(
            "metadata service",
            EmbeddedMetadata.open(
                options.stateDirectory(),
                address,
                transports.calls(),
                registry,
                succession != null));
    embedded = own;
    state.keepsNames(true);
    closer.add("names of a mount that did not start", () -> forgetNames(state, own));
    dispatcher.connectMetadata(own.service());
    return transports.metadata(own.client());
  }

  private Session join(Transports transports, MetadataClient metadata, NodeState state, Ports ports)
      throws IOException, InterruptedException {
    String name = options.name() == null ? Addresses.hostName() : options.name();
    String otherName = options.name() == null ? Membership.distinctName(name, state.key()) : null;
    // Only the process that has the state directory can reach a service of its own.
    ProcessSite site = options.ownsCluster() ? null : state.site(LentDirectory.base(options));
    Membership.Identity identity =
        new Membership.Identity(
            name,
            state.key(),
            ports.calls().address(),
            ports.memory().address(),
            readOnlyHost(),
            false,
            site,
            options.fabric().lanes().furtherAddresses(),
            KernelPage.BYTES);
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
    String beneath = mount == null ? "" : mount.trouble();
    return joined(
        remark,
        beneath,
        NoSecretWarning.trouble(options.secret()),
        fabric.trouble(),
        HeapLimit.ofProcess().trouble());
  }

  private static String joined(String... remarks) {
    return Stream.of(remarks).filter(text -> !text.isEmpty()).collect(Collectors.joining("; "));
  }

  @Override
  public String remark() {
    String beneath = mount == null ? "" : mount.remark();
    return joined(lostMemory, remark, beneath, memoryNotes, oldKernel, openPorts);
  }

  @Override
  public void awaitEnd() throws InterruptedException {
    if (mount != null) {
      mount.awaitEnd();
    }
    if (core().replacement().isDone()) {
      throw new CommandException(core().replacement().join());
    }
  }

  @Override
  public boolean hasLeftWork() {
    return imageStore != null && imageStore.hasFailed();
  }

  @Override
  public void close() {
    if (imageStore != null) {
      imageStore.end();
    }
    if (restarts != null) {
      closer.add("records for a successor", restarts::end);
    }
    closer.close();
    if (member != null) {
      member.close(); // in case the start failed before lifetimes got it
    }
    LOG.info("Ended");
  }
}
