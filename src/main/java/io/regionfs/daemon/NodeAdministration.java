package io.regionfs.daemon;

import io.micrometer.core.instrument.MeterRegistry;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.posix.DirectoriesInUse;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.mounts.MountView;
import io.regionfs.base.posix.processes.ActingUser;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.Environment;
import io.regionfs.client.Addresses;
import io.regionfs.client.ResourceCloser;
import io.regionfs.client.RpcDispatcher;
import io.regionfs.client.Session;
import io.regionfs.client.Transports;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.ControlServer;
import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.MountChannel;
import io.regionfs.daemon.admin.Platform;
import io.regionfs.daemon.monitor.ActivityReport;
import io.regionfs.daemon.monitor.DirectoryLabels;
import io.regionfs.daemon.monitor.KnownPeers;
import io.regionfs.daemon.monitor.MetadataReport;
import io.regionfs.daemon.monitor.NodeMetrics;
import io.regionfs.daemon.monitor.PageData;
import io.regionfs.daemon.monitor.PageToken;
import io.regionfs.daemon.monitor.WebPage;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.daemon.monitor.activity.NodeActivity;
import io.regionfs.daemon.monitor.activity.PersistReports;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.MountedNodes;
import io.regionfs.daemon.state.PageLink;
import io.regionfs.daemon.state.PublicSockets;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcTransport;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens what lets people watch and administer a running node: metrics, activity, the page and the
 * control socket.
 *
 * @param replicas the addresses of the metadata service
 * @param impatient a client that fails soon if the service does not answer
 */
@SuppressWarnings("MustBeClosedChecker") // the node's lifetimes close all
record NodeAdministration(
    NodeOptions options,
    NodeParts parts,
    List<InetSocketAddress> replicas,
    MetadataClient impatient,
    Deployment deployment) {
  /** No file can have this owner or group. */
  private static final Credentials STRANGER = Credentials.of(-1, -1);

  private static final Logger LOG = LoggerFactory.getLogger(NodeAdministration.class);

  /** For commands that change something. They may wait for other nodes. */
  private static final Duration COMMAND_PATIENCE = Duration.ofSeconds(7);

  /**
   * @param trouble what only this process knows to be wrong; empty: nothing
   */
  void open(RpcDispatcher dispatcher, MeterRegistry registry, Supplier<String> trouble)
      throws IOException {
    Session session = parts.session();
    ResourceCloser closer = session.transports().lifetimes();
    RpcTransport transport = session.transports().calls();
    KnownPeers peers = new KnownPeers(impatient, session.metadata());
    NodeMetrics metrics = new NodeMetrics(registry);
    metrics.observe(session.name(), session.membership());
    metrics.observe(parts.mount());
    metrics.observe(parts.restarts().records());
    metrics.observe(parts.lent(), parts.traffic(), parts.originFiles().reads());
    metrics.observe(parts.cached());
    metrics.observeTransfers(parts.transfers());
    metrics.observeDataCalls(
        () -> parts.home().callCounts().values().stream().mapToLong(Long::longValue).sum());
    metrics.observe(session.metadata(), peers);

    NodeActivity own =
        closer.add(
            "activity",
            new NodeActivity(
                parts.mount(),
                parts.lent(),
                parts.cached(),
                parts.replicator(),
                parts.traffic(),
                parts.transfers(),
                new NodeActivity.CacheUses(
                    () -> parts.caches().withLoadedBytes(parts.originFiles().allCounts()),
                    () ->
                        parts
                            .originFiles()
                            .totals()
                            .setLoadedBytes(parts.caches().loadedBytes())
                            .build()),
                session.metadata(),
                trouble));
    dispatcher.connectActivity(own);
    var _ = peers.freshNodes(); // status needs a list also while the service is away
    MetadataReport service = new MetadataReport(transport, this::currentReplicas, impatient);
    ClusterActivity all = new ClusterActivity(transport, Map.of(session.node(), own));
    ActivityReport activity =
        closer.add("activity of all hosts", new ActivityReport(all, peers, service, deployment));
    metrics.observeHealth(
        activity::health,
        new DirectoryLabels(session.membership().clusterId(), this::visibleToAll));
    if (options.page() != null) {
      PageData data = closer.add("data of the page", new PageData(activity));
      PageToken token = new PageLink(options.stateDirectory()).publish(options.page());
      closer.add("page", WebPage.open(options.page(), data, Addresses.hostName(), token));
    }
    UserView view = view(activity, new StatusReport(parts, activity, service));
    List<ControlServer.Handler<?, ?>> handlers = handlers(view, own.persisted());
    ControlServer server =
        closer.add("control", new ControlServer(parts.entry().controlSocket(), handlers));
    keepCleanersAway(closer);
    MountTable.Mount mount =
        MountTable.now().at(options.mountPoint()).filter(MountTable.Mount::isRegionFs).orElse(null);
    if (mount != null) {
      openThroughMount(server, handlers, view, mount);
      if (Processes.ownUser() == 0) {
        openToUsers(view, mount, closer);
      }
    }
  }

  private void openThroughMount(
      ControlServer server,
      List<ControlServer.Handler<?, ?>> owner,
      UserView view,
      MountTable.Mount mount) {
    MountCommands commands =
        new MountCommands(owner, parts.entry().controlSocket(), view, parts.caches());
    MetadataClient metadata = view.tree().metadata();
    Credentials user = ActingUser.own();
    MountChannel channel =
        server.throughMount(sender -> {
          MountView mounts = CallerView.mountsOf(sender.thread());
          CallerView seen = new CallerView(metadata, mounts, mount.device(), sender.inode());
          return commands.handlers(new UserPaths(metadata, user, seen));
        });
    parts
        .mount()
        .control()
        .listen(MountChannel.prefix(user.uid() == 0), user.uid(), channel::answer);
  }

  private void keepCleanersAway(ResourceCloser closer) {
    RunningMounts.Entry own = parts.entry();
    List<Path> needed = new ArrayList<>(deployment.directories());
    needed.addAll(
        List.of(
            own.stateDirectory(), own.memoryDirectory(), own.controlSocket().resolveSibling("")));
    closer.add("marks for cleaners", new DirectoriesInUse(needed));
  }

  /** Whether a user who owns nothing could find a path through the mount. */
  private Predicate<String> visibleToAll() {
    if (!options.fuseOptions().allowOther()) {
      return path -> false;
    }
    UserPaths paths = new UserPaths(impatient, STRANGER);
    return path -> paths.maySee(RawNames.of(path));
  }

  /** The mount works without this socket, as it must for root of a user namespace. */
  private void openToUsers(UserView view, MountTable.Mount mount, ResourceCloser closer) {
    MetadataClient metadata = view.tree().metadata();
    try {
      closer.add(
          "control for users",
          ControlServer.forAllUsers(
              parts.session().transports().environment(),
              PublicSockets.prepare(mount),
              (user, process) -> {
                CallerView seen =
                    new CallerView(metadata, CallerView.mountsOf(process), mount.device(), null);
                return handlersOf(new UserPaths(metadata, user, seen), view);
              }));
    } catch (IOException e) {
      LOG.info("Other users cannot run commands on this mount: {}", DefaultDirectories.explain(e));
    }
  }

  private List<ControlServer.Handler<?, ?>> handlersOf(UserPaths paths, UserView view) {
    UserCaches caches = new UserCaches(parts.caches(), paths);
    return Stream.concat(view.handlers(paths).stream(), caches.handlers().stream()).toList();
  }

  private UserView view(ActivityReport activity, StatusReport status) {
    Transports transports = parts.session().transports();
    RpcTransport calls = transports.calls();
    RegionReporter regions =
        new RegionReporter(
            impatient, calls, parts.session().node(), transports.fabric().description());
    QuotaControl quotas =
        new QuotaControl(
            transports.environment(),
            transports.metadata("quota", replicas, COMMAND_PATIENCE),
            calls,
            options.mountPoint().toString());
    MetadataClient ofCommands = transports.metadata("tree", replicas, COMMAND_PATIENCE);
    RemoteRegions peers =
        new RemoteRegions(
            transports.environment(),
            ofCommands,
            transports.fabric(),
            calls,
            CachedCopyControl.PATIENCE);
    CachedCopyControl cached =
        new CachedCopyControl(ofCommands, transports.lifetimes().add("hosts of commands", peers));
    return new UserView(
        parts.session().name(),
        new TreeControl(ofCommands, calls),
        cached,
        regions,
        quotas,
        activity,
        status);
  }

  /** The owner's commands use the same parts as the users' view, without its filters. */
  private List<ControlServer.Handler<?, ?>> handlers(UserView view, PersistReports persisted) {
    StatusReport status = view.status();
    TreeControl tree = view.tree();
    RegionReporter regions = view.regions();
    QuotaControl quotas = view.quotas();
    ActivityReport activity = view.activity();
    MetadataClient ofCommands = tree.metadata();
    RpcTransport calls = parts.session().transports().calls();
    Environment environment = parts.session().transports().environment();
    MoveControl moves =
        new MoveControl(
            environment,
            ofCommands,
            calls,
            view.cached().newSurvey(),
            MoveControl.busyWith(environment, activity::readsAndWrites));

    CachedCopyControl cached = view.cached();
    return List.of(
        on(ControlCommand.STATUS, _ -> status.now()),
        on(ControlCommand.IDENTIFY, _ -> MountedNodes.identity(parts.entry(), deployment)),
        on(ControlCommand.PLATFORM, _ -> Platform.of(status.now())),
        on(ControlCommand.ACTIVITY, activity::now),
        on(ControlCommand.HISTORY, _ -> new HostMessages.History(PageData.historyOf(activity))),
        on(ControlCommand.RUNNING, _ -> parts.restarts().running()),
        on(ControlCommand.RESTART, request -> parts.restarts().handOver(request, parts)),
        on(ControlCommand.HAND_OVER, request -> parts.restarts().handOver(request, parts)),
        on(ControlCommand.PERSISTING, persisted::onReport),
        on(ControlCommand.FREEZE, this::freeze),
        on(ControlCommand.REGION, view::describe),
        on(ControlCommand.CHECK_COPIES, regions::checkCopies),
        on(ControlCommand.QUOTA_SET, quotas::set),
        on(ControlCommand.QUOTA_COMMIT, quotas::commit),
        on(ControlCommand.QUOTA_LIST, _ -> quotas.list()),
        on(ControlCommand.QUOTA_CHECK, quotas::check),
        on(ControlCommand.CACHE_ADD, parts.caches()::add),
        on(ControlCommand.CACHE_OPTIONS, parts.caches()::addOptions),
        on(ControlCommand.CACHE_LOGIN, parts.caches()::login),
        on(ControlCommand.CACHE_REFRESH, parts.caches()::refresh),
        on(ControlCommand.CACHE_LIST, _ -> parts.caches().list()),
        on(ControlCommand.CACHE_REMOVE, parts.caches()::remove),
        on(ControlCommand.TREE, tree::list),
        on(
            ControlCommand.ABSENT_HOLDER,
            request -> tree.absentHolder(request, new UserPaths(ofCommands, Credentials.root()))),
        on(ControlCommand.MISSING, tree::missing),
        on(ControlCommand.HOSTS, _ -> tree.hosts()),
        on(ControlCommand.HOST_FORGET, request -> tree.forget(request, deployment)),
        on(ControlCommand.MOVE, moves::move),
        on(ControlCommand.PREFETCH, cached::prefetch),
        on(ControlCommand.EVICT, cached::evict),
        on(ControlCommand.DRAIN, moves::drain),
        on(ControlCommand.LEARN_REPLICAS, this::learn),
        on(ControlCommand.REPLICAS, _ -> service()));
  }

  private List<InetSocketAddress> currentReplicas() {
    return parts.session().transports().currentReplicas().or(replicas);
  }

  private ControlCommand.Empty learn(HostMessages.Voters voters) {
    parts.session().transports().currentReplicas().learn(voters.addresses());
    return new ControlCommand.Empty();
  }

  private ControlCommand.Empty freeze(HostMessages.Freeze request) {
    if (request.frozen()) {
      parts.mount().changes().freeze(request.pid(), COMMAND_PATIENCE);
    } else {
      parts.mount().changes().thaw();
    }
    return new ControlCommand.Empty();
  }

  private static <Q, R> ControlServer.Handler<Q, R> on(
      ControlCommand<Q, R> command, Function<Q, R> function) {
    return new ControlServer.Handler<>(command, function);
  }

  private HostMessages.ServiceAccess service() {
    return new HostMessages.ServiceAccess(
        currentReplicas().stream().map(Addresses::text).toList(),
        Objects.toString(options.secretFile(), null),
        options.fabric().encrypts(),
        options.fabric().wish().name(),
        Objects.toString(options.fabric().device(), null));
  }
}
