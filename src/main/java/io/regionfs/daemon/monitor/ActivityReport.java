package io.regionfs.daemon.monitor;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.Locks;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.daemon.monitor.activity.ClusterHistory;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.Activity;
import io.regionfs.proto.ActivityQuery;
import io.regionfs.proto.ActivitySample;
import io.regionfs.proto.BlockedPaths;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FileMemory;
import io.regionfs.proto.Requests;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Describes what all hosts of the cluster do, and what is wrong with them. All rates are per
 * second. Safe for use by many threads.
 */
public final class ActivityReport implements AutoCloseable {
  private static final Duration FRESH = Duration.ofSeconds(5);

  /** How many of the busiest files status and the metrics show. */
  private static final int HOT_FILES = 3;

  /** How many locks and waits a report on all files has. */
  private static final int MOST_LOCKS = 200;

  private final ClusterActivity cluster;
  private final KnownPeers peers;
  private final Troubles troubles;
  private final RenewedValue<NodeStatus.Service> metadata;

  /**
   * @param cluster closed with this object
   */
  public ActivityReport(
      ClusterActivity cluster, KnownPeers peers, MetadataReport metadata, Deployment deployment) {
    this.cluster = cluster;
    this.peers = peers;
    this.troubles = new Troubles(deployment);
    this.metadata =
        new RenewedValue<>(
            metadata::askService,
            FRESH,
            System::nanoTime,
            task -> DaemonThreads.execute(task, "metadata-report"));
  }

  /** Asks all living nodes. */
  public ActivityReply now(HostMessages.ActivityRequest request) {
    int files = number(request.files(), 20);
    List<ClusterActivity.Host> answers =
        ask(
            ClusterLocks.query(List.of())
                .setSeconds(number(request.seconds(), 1))
                .setMostFiles(files)
                .build());
    NodeStatus.Service service = metadata.get();
    List<ClusterActivity.Host> hosts =
        withPresentNames(answers.stream().filter(one -> !one.node().program()).toList(), service);
    ClusterLocks locks = new ClusterLocks(answers);
    locks.findHolders(cluster::askSome);
    locks.findObjects(cluster::askSome);
    HostTraffic traffic = new HostTraffic(hosts);
    ClusterHealth health = health(hosts, service, List.of(), files);
    return new ActivityReply(
        System.currentTimeMillis(),
        hosts.stream().map(host -> host(host, traffic)).toList(),
        health.hotFiles(),
        health.caches(),
        health.persisted(),
        service,
        health.hurtFiles(),
        health.troubles(),
        locks.named(MOST_LOCKS, inodes -> presentPaths(inodes, service)));
  }

  /** Asks all living nodes and programs. */
  public Locks locksOf(long inode) {
    ActivityQuery query = ClusterLocks.query(List.of(inode)).build();
    ClusterLocks locks = new ClusterLocks(cluster.ask(peers.freshNodes(), query));
    locks.findObjects(cluster::askSome);
    return locks.unnamed();
  }

  /** Asks the metadata service and all living nodes what is wrong. */
  public ClusterHealth health() {
    return health(metadata.get(), List.of(), peers::nodes);
  }

  /**
   * @param service the report on the metadata service
   * @param counted the hosts for which {@link HurtFiles#onlyAt} is needed
   */
  public ClusterHealth health(NodeStatus.Service service, List<NodeId> counted) {
    return health(service, counted, peers::freshNodes);
  }

  private ClusterHealth health(
      NodeStatus.Service service, List<NodeId> counted, Supplier<List<ClusterNode>> listing) {
    List<ClusterNode> nodes = service.reachable() ? listing.get() : peers.lastNodes();
    ActivityQuery query = ActivityQuery.newBuilder().setMostBusyFiles(HOT_FILES).build();
    return health(
        withPresentNames(cluster.ask(nodes, query), service), service, counted, HOT_FILES);
  }

  private List<ClusterActivity.Host> withPresentNames(
      List<ClusterActivity.Host> hosts, NodeStatus.Service service) {
    return PresentNames.in(hosts, inodes -> presentPaths(inodes, service));
  }

  private Map<Long, ByteString> presentPaths(List<Long> inodes, NodeStatus.Service service) {
    return service.reachable() ? peers.pathsOf(inodes) : Map.of();
  }

  private ClusterHealth health(
      List<ClusterActivity.Host> hosts,
      NodeStatus.Service service,
      List<NodeId> counted,
      int hotFiles) {
    List<NodeId> asked = new ArrayList<>(counted);
    asked.addAll(HurtFiles.suspects(hosts));
    FileGroups groups = service.reachable() ? peers.fileCounts(asked) : null;
    HurtFiles files = groups == null ? null : new HurtFiles(hosts, groups);
    return new ClusterHealth(
        troubles.of(hosts, files, service),
        files,
        new CacheReport(peers).of(hosts, groups),
        hosts.stream().flatMap(ActivityReport::persisted).toList(),
        new HotFiles(cluster, peers).of(hosts, hotFiles, groups != null));
  }

  private static Stream<PersistStatus> persisted(ClusterActivity.Host host) {
    Activity activity = Objects.requireNonNullElse(host.activity(), Activity.getDefaultInstance());
    return activity.getPersistedList().stream()
        .map(one ->
            new PersistStatus(
                host.node().name(),
                one.getPath(),
                one.getTarget(),
                one.getGeneration(),
                one.getTimeMillis(),
                one.getFiles(),
                one.getBytes(),
                one.getState(),
                one.getFailure().isEmpty() ? null : one.getFailure()));
  }

  /** Asks the metadata service for the paths that wait for absent hosts, if there are any. */
  public BlockedPaths blockedPaths(ClusterHealth health) {
    HurtFiles files = health.files();
    return files != null && files.hasAbsentHolders()
        ? peers.blockedPaths()
        : BlockedPaths.getDefaultInstance();
  }

  /** Asks all living nodes for the reads and writes of their programs in the last second. */
  public double readsAndWrites() {
    double rate = 0;
    for (ClusterActivity.Host host : ask(ActivityQuery.newBuilder().setSeconds(1).build())) {
      if (host.activity() != null) {
        ActivitySample now = host.activity().getNow();
        rate += now.getReads().getRate() + now.getWrites().getRate();
      }
    }
    return rate;
  }

  /** Asks all living nodes for what is missing in the history. */
  public void collect(ClusterHistory history) {
    Set<String> living =
        peers.nodes().stream()
            .filter(node -> node.alive() && !node.program())
            .map(ClusterNode::name)
            .collect(Collectors.toSet());
    int seconds = history.missingSeconds(living, System.currentTimeMillis());
    List<ClusterActivity.Host> hosts =
        ask(ActivityQuery.newBuilder().setHistorySeconds(seconds).build());
    history.add(hosts, System.currentTimeMillis());
  }

  private List<ClusterActivity.Host> ask(ActivityQuery query) {
    return cluster.ask(peers.nodes(), query);
  }

  private static int number(@Nullable Long value, int without) {
    return value == null ? without : (int) Math.max(0, Math.min(Integer.MAX_VALUE, value));
  }

  private static ActivityReply.Host host(ClusterActivity.Host host, HostTraffic traffic) {
    ClusterNode node = host.node();
    Activity activity = Objects.requireNonNullElse(host.activity(), Activity.getDefaultInstance());
    ActivitySample now = activity.getNow();
    return new ActivityReply.Host(
        node.id().value(),
        node.name(),
        Addresses.text(node.rpc()),
        !node.alive() ? "down" : host.activity() == null ? "silent" : "up",
        activity.getLentBytes(),
        activity.getUsedBytes(),
        activity.getPinnedBytes(),
        activity.getFiles(),
        activity.getBackupFiles(),
        activity.getBackupBytes(),
        activity.getCachedReplicas().getFiles(),
        activity.getCachedReplicas().getBytes(),
        activity.getPassthroughFiles(),
        activity.getPageCacheHits(),
        activity.getPageCacheMisses(),
        activity.getPageCacheRecalls(),
        requests(now.getReads()),
        requests(now.getWrites()),
        requests(now.getOthers()),
        (long) now.getReadBytes(),
        (long) now.getWrittenBytes(),
        (long) now.getCacheReadBytes(),
        (long) now.getDiskReadBytes(),
        (long) now.getLoadedBytes(),
        traffic.receivedBy(host),
        traffic.sentBy(host),
        activity.getLargestList().stream().map(ActivityReport::memory).toList());
  }

  private static ActivityReply.Requests requests(Requests requests) {
    return new ActivityReply.Requests(
        tenths(requests.getRate()),
        (long) requests.getMeanMicros(),
        (long) requests.getMostMicros());
  }

  static double tenths(double rate) {
    return Math.round(rate * 10) / 10.0;
  }

  private static ActivityReply.FileMemory memory(FileMemory file) {
    return new ActivityReply.FileMemory(file.getInode(), path(file.getPath()), file.getBytes());
  }

  /** Null if it is not known. Linux gives names no encoding; what is not UTF-8 is replaced. */
  static @Nullable String path(ByteString path) {
    return path.isEmpty() ? null : path.toStringUtf8();
  }

  @Override
  public void close() {
    cluster.close();
  }
}
