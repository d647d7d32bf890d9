package io.regionfs.daemon.monitor;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.proto.BlockedPaths;
import io.regionfs.proto.FileGroups;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The nodes of the cluster as the metadata service listed them last, with the programs that have no
 * mount. Safe for use by many threads.
 */
public final class KnownPeers {
  private static final Duration FRESH = Duration.ofSeconds(2);

  private final MetadataClient impatient;
  private final MetadataClient own;
  private final RenewedValue<Listing> listing;
  private volatile List<ClusterNode> last = List.of();

  private record Listing(List<ClusterNode> nodes, boolean reachable) {}

  /**
   * @param impatient a client that fails soon instead of waiting until the service answers
   * @param own the client with which this process works
   */
  public KnownPeers(MetadataClient impatient, MetadataClient own) {
    this.own = own;
    this.impatient = impatient;
    this.listing =
        new RenewedValue<>(
            this::ask, FRESH, System::nanoTime, task -> DaemonThreads.execute(task, "peers"));
  }

  private Listing ask() {
    try {
      last = own.nodesBy(impatient);
      return new Listing(last, true);
    } catch (FsException e) {
      return new Listing(last, false);
    }
  }

  /** The last known ones if the service is silent. */
  List<ClusterNode> nodes() {
    return listing.get().nodes;
  }

  /** As {@link #nodes}, but asks the service now. */
  public List<ClusterNode> freshNodes() {
    return ask().nodes;
  }

  /** As {@link #nodes}, but never waits. */
  List<ClusterNode> lastNodes() {
    return last;
  }

  /** As {@link MetadataClient#fileCounts}; null if the service does not answer this. */
  @Nullable FileGroups fileCounts(List<NodeId> nodes) {
    try {
      return impatient.fileCounts(nodes);
    } catch (FsException e) {
      return null;
    }
  }

  /** Empty if the service does not answer this. */
  BlockedPaths blockedPaths() {
    try {
      return impatient.blockedPaths();
    } catch (FsException e) {
      return BlockedPaths.getDefaultInstance();
    }
  }

  /** As {@link MetadataClient#pathsOf}; empty if the service does not answer this. */
  Map<Long, ByteString> pathsOf(List<Long> inodes) {
    try {
      return impatient.pathsOf(inodes);
    } catch (FsException e) {
      return Map.of();
    }
  }

  /** The answer to a question about a list; empty if the service does not answer it. */
  <T> List<T> listOrNothing(Function<MetadataClient, List<T>> question) {
    try {
      return question.apply(impatient);
    } catch (FsException e) {
      return List.of();
    }
  }

  boolean isServiceReachable() {
    return listing.get().reachable;
  }

  long count(boolean alive) {
    return nodes().stream().filter(node -> !node.program() && node.alive() == alive).count();
  }
}
