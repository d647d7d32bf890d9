package io.regionfs.metadata.client;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.HostLoad;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The list of nodes, cached for a second. While the service does not answer, the last known list is
 * used, so nodes can still find each other.
 */
final class KnownNodes {
  private static final Duration STEADY = Duration.ofSeconds(10);

  private final Environment environment;
  private final Supplier<@Nullable List<ClusterNode>> tryToList;
  private final Supplier<List<ClusterNode>> list;
  private volatile @Nullable Listing listing;
  private volatile long version;
  private final AtomicInteger asking = new AtomicInteger();
  private volatile Runnable onChange = () -> {};

  private record Listing(
      Map<NodeId, ClusterNode> nodes,
      List<ClusterNode> living,
      long version,
      long heardNanos,
      boolean trusted) {}

  /**
   * @param tryToList asks the service once, with a short deadline; null if it does not answer
   * @param list asks the service until it answers
   */
  KnownNodes(
      Environment environment,
      Supplier<@Nullable List<ClusterNode>> tryToList,
      Supplier<List<ClusterNode>> list) {
    this.environment = environment;
    this.tryToList = tryToList;
    this.list = list;
  }

  /** Sets the present version of the service's list. */
  void version(long now) {
    if (version != now) {
      version = now;
      onChange.run();
    }
  }

  void whenChanged(Runnable listener) {
    onChange = listener;
  }

  /** The list is known to be outdated. */
  void distrust() {
    Listing known = listing;
    if (known != null) {
      listing = new Listing(known.nodes, known.living, known.version, known.heardNanos, false);
    }
  }

  /** Null if there is no such node. */
  @Nullable ClusterNode find(NodeId id) {
    Listing known = listing;
    if (known != null && !isOlder(known, STEADY)) {
      ClusterNode node = known.nodes.get(id);
      // When all readers of a job connect at once, one call is enough.
      if (node != null && (!isStale(known) || (node.alive() && asking.get() > 0))) {
        return node;
      }
    }
    long asked = version;
    List<ClusterNode> nodes = ask();
    if (nodes != null) {
      return heard(nodes, asked).nodes.get(id);
    }
    ClusterNode node = known == null ? null : known.nodes.get(id);
    // Calls fail for a node that has ended, so that must not come from a list that has changed
    // since.
    boolean usable = known != null && node != null && (node.alive() || known.version == version);
    return !usable ? heard(list.get(), asked).nodes.get(id) : node;
  }

  /** See {@link Metadata#isKnownToBeAway}. */
  boolean isAway(NodeId id) {
    Listing known = recent();
    return known != null && known.living.stream().noneMatch(node -> node.id().equals(id));
  }

  List<ClusterNode> living() {
    Listing known = recent();
    known = known != null ? known : listing;
    long asked = version;
    return (known != null ? known : heard(list.get(), asked)).living;
  }

  /** Null if the service does not answer. */
  private @Nullable Listing recent() {
    Listing known = listing;
    if (known != null && !isStale(known)) {
      return known;
    }
    long asked = version;
    List<ClusterNode> nodes = ask();
    return nodes == null ? null : heard(nodes, asked);
  }

  private @Nullable List<ClusterNode> ask() {
    asking.incrementAndGet();
    try {
      return tryToList.get();
    } finally {
      asking.decrementAndGet();
    }
  }

  /** See {@link MetadataClient#nodesBy}. */
  List<ClusterNode> renewBy(Supplier<List<ClusterNode>> question) {
    long asked = version;
    List<ClusterNode> nodes = question.get();
    var _ = heard(nodes, asked);
    return nodes;
  }

  /** See {@link MetadataClient#steadyNodes}. */
  List<ClusterNode> steady() {
    Listing known = listing;
    return known != null
            && known.trusted
            && known.version == version
            && (asking.get() > 0 || !isOlder(known, STEADY))
            && known.living.stream().allMatch(node -> !node.isLender() || node.isLoadKnown())
        ? known.living
        : living();
  }

  private boolean isStale(Listing known) {
    return isOlder(known, Metadata.RECENT_NODES);
  }

  private boolean isOlder(Listing known, Duration age) {
    return !known.trusted
        || known.version != version
        || environment.nanos() - known.heardNanos > age.toNanos();
  }

  /** Without figures from a new leader, files would get other keepers, and journals no backup. */
  private ClusterNode withLastLoad(ClusterNode node) {
    Listing known = listing;
    ClusterNode last = known == null ? null : known.nodes.get(node.id());
    return node.isLoadKnown() || !node.alive() || last == null || last.drained()
        ? node
        : node.with(
            HostLoad.newBuilder()
                .setCapacityBytes(last.capacityBytes())
                .setUsedBytes(last.usedBytes())
                .build());
  }

  private Listing heard(List<ClusterNode> listed, long version) {
    List<ClusterNode> nodes = listed.stream().map(this::withLastLoad).toList();
    Map<NodeId, ClusterNode> byId =
        nodes.stream().collect(Collectors.toUnmodifiableMap(ClusterNode::id, Function.identity()));
    List<ClusterNode> living = nodes.stream().filter(ClusterNode::alive).toList();
    Listing fresh = new Listing(byId, living, version, environment.nanos(), true);
    listing = fresh;
    return fresh;
  }
}
