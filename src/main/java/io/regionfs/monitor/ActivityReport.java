package io.regionfs.monitor;

import com.google.protobuf.ByteString;
import io.regionfs.admin.HostMessages;
import io.regionfs.client.Addresses;
import io.regionfs.meta.ClusterNode;
import io.regionfs.model.NodeId;
import io.regionfs.monitor.activity.ClusterActivity;
import io.regionfs.monitor.activity.ClusterHistory;
import io.regionfs.proto.Activity;
import io.regionfs.proto.ActivityQuery;
import io.regionfs.proto.ActivitySample;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FileMemory;
import io.regionfs.proto.FileUse;
import io.regionfs.proto.Requests;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Describes what all hosts of the cluster do, and what is wrong with them. All rates are per
 * second. Safe for use by many threads.
 */
public final class ActivityReport implements AutoCloseable {
  private static final Duration FRESH = Duration.ofSeconds(5);

  private final ClusterActivity cluster;
  private final KnownPeers peers;
  private final Troubles troubles;
  private final RenewedValue<Map<String, @Nullable Object>> metadata;

  /**
   * @param cluster closed with this object
   * @param service where the metadata service is, as {@code --meta} takes it
   */
  public ActivityReport(
      ClusterActivity cluster, KnownPeers peers, MetadataReport metadata, String service) {
    this.cluster = cluster;
    this.peers = peers;
    this.troubles = new Troubles(service);
    this.metadata =
        new RenewedValue<>(
            () -> describe(metadata),
            FRESH,
            System::nanoTime,
            task -> DaemonThreads.start(task, "metadata-report"));
  }

  private static Map<String, @Nullable Object> describe(MetadataReport metadata) {
    Map<String, @Nullable Object> service = new LinkedHashMap<>();
    metadata.addTo(service, new LinkedHashMap<>(), new LinkedHashMap<>());
    return service;
  }

  /** Asks all living nodes. */
  public Map<String, @Nullable Object> now(HostMessages.ActivityRequest request) {
    int files = number(request.files(), 20);
    List<ClusterActivity.Host> hosts =
        ask(
            ActivityQuery.newBuilder()
                .setSeconds(number(request.seconds(), 1))
                .setMostFiles(files)
                .build());
    Map<String, @Nullable Object> service = metadata.get();
    Map<String, @Nullable Object> report = new LinkedHashMap<>();
    report.put("time", System.currentTimeMillis());
    report.put("hosts", hosts.stream().map(ActivityReport::host).toList());
    report.put("files", busiest(hosts, files));
    report.put("metadata", service);
    health(hosts, service, List.of()).addTo(report);
    return report;
  }

  /** Asks the metadata service and all living nodes what is wrong. */
  public ClusterHealth health() {
    return health(metadata.get(), List.of());
  }

  /**
   * @param service the report on the metadata service
   * @param counted the hosts for which {@link HurtFiles#onlyAt} is needed
   */
  public ClusterHealth health(Map<String, @Nullable Object> service, List<NodeId> counted) {
    List<ClusterNode> nodes = isReachable(service) ? peers.freshNodes() : peers.lastNodes();
    return health(cluster.ask(nodes, ActivityQuery.getDefaultInstance()), service, counted);
  }

  private ClusterHealth health(
      List<ClusterActivity.Host> hosts,
      Map<String, @Nullable Object> service,
      List<NodeId> counted) {
    List<NodeId> asked = new ArrayList<>(counted);
    asked.addAll(HurtFiles.suspects(hosts));
    FileGroups groups = isReachable(service) ? peers.fileCounts(asked) : null;
    HurtFiles files = groups == null ? null : new HurtFiles(hosts, groups);
    return new ClusterHealth(troubles.of(hosts, files, service), files);
  }

  private static boolean isReachable(Map<String, @Nullable Object> service) {
    return Boolean.TRUE.equals(service.get("reachable"));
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
            .filter(ClusterNode::alive)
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

  private static Map<String, @Nullable Object> host(ClusterActivity.Host host) {
    ClusterNode node = host.node();
    Activity activity = host.activity();
    Map<String, @Nullable Object> report = new LinkedHashMap<>();
    report.put("id", (long) node.id().value());
    report.put("name", node.name());
    report.put("address", Addresses.text(node.rpc()));
    report.put("state", !node.alive() ? "down" : activity == null ? "silent" : "up");
    if (activity == null) {
      return report;
    }
    report.put("lentBytes", activity.getLentBytes());
    report.put("usedBytes", activity.getUsedBytes());
    report.put("pinnedBytes", activity.getPinnedBytes());
    report.put("files", activity.getFiles());
    report.put("passthroughFiles", (long) activity.getPassthroughFiles());
    report.put("pageCacheHits", activity.getPageCacheHits());
    report.put("pageCacheMisses", activity.getPageCacheMisses());
    report.put("pageCacheRecalls", activity.getPageCacheRecalls());
    report.putAll(sample(activity.getNow()));
    report.put("largest", activity.getLargestList().stream().map(ActivityReport::memory).toList());
    return report;
  }

  private static Map<String, @Nullable Object> sample(ActivitySample sample) {
    Map<String, @Nullable Object> report = new LinkedHashMap<>();
    report.put("reads", requests(sample.getReads()));
    report.put("writes", requests(sample.getWrites()));
    report.put("others", requests(sample.getOthers()));
    report.put("readBytes", (long) sample.getReadBytes());
    report.put("writtenBytes", (long) sample.getWrittenBytes());
    return report;
  }

  private static Map<String, @Nullable Object> requests(Requests requests) {
    Map<String, @Nullable Object> report = new LinkedHashMap<>();
    report.put("rate", tenths(requests.getRate()));
    report.put("meanMicros", (long) requests.getMeanMicros());
    report.put("mostMicros", (long) requests.getMostMicros());
    return report;
  }

  private static double tenths(double rate) {
    return Math.round(rate * 10) / 10.0;
  }

  private static Map<String, @Nullable Object> memory(FileMemory file) {
    Map<String, @Nullable Object> report = new LinkedHashMap<>();
    report.put("inode", file.getInode());
    report.put("path", path(file.getPath()));
    report.put("bytes", file.getBytes());
    return report;
  }

  /** Null if it is not known. Linux gives names no encoding; what is not UTF-8 is replaced. */
  private static @Nullable String path(ByteString path) {
    return path.isEmpty() ? null : path.toStringUtf8();
  }

  private static List<Map<String, @Nullable Object>> busiest(
      List<ClusterActivity.Host> hosts, int most) {
    record Used(String host, FileUse file) {
      double weight() {
        return (file.getReads() + file.getWrites()) * 4096
            + file.getReadBytes()
            + file.getWrittenBytes();
      }
    }
    List<Used> all = new ArrayList<>();
    for (ClusterActivity.Host host : hosts) {
      if (host.activity() != null) {
        host.activity().getBusiestList().forEach(f -> all.add(new Used(host.node().name(), f)));
      }
    }
    all.sort(Comparator.comparingDouble(Used::weight).reversed());
    return all.stream().limit(most).map(used -> use(used.host, used.file)).toList();
  }

  private static Map<String, @Nullable Object> use(String host, FileUse file) {
    Map<String, @Nullable Object> report = new LinkedHashMap<>();
    report.put("host", host);
    report.put("inode", file.getInode());
    report.put("path", path(file.getPath()));
    report.put("reads", tenths(file.getReads()));
    report.put("writes", tenths(file.getWrites()));
    report.put("readBytes", (long) file.getReadBytes());
    report.put("writtenBytes", (long) file.getWrittenBytes());
    return report;
  }

  @Override
  public void close() {
    cluster.close();
  }
}
