package io.regionfs.daemon.admin;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The reply to {@link ControlCommand#STATUS}: a node, and the cluster as the node sees it. What may
 * be null is missing at nodes of version 0.2, unless its comment says otherwise.
 *
 * @param homeCalls the calls that this home has answered, by kind and in total. One-sided reads and
 *     writes are not calls
 * @param caches of the whole cluster, like {@code persisted} and {@code hotFiles}
 * @param nodes empty if the metadata service does not answer
 * @param hurtFiles how many are degraded, away and lost; empty if that is not known
 * @param blocked the topmost paths, but only some for each host. They are not in {@code trouble},
 *     which all users can read
 * @param blockedOmitted how many more there are
 */
public record NodeStatus(
    Node node,
    Device fabric,
    Capacity capacity,
    Regions regions,
    @Nullable Copies copies,
    Map<String, Long> homeCalls,
    @Nullable PageCache pageCache,
    @Nullable Restarts restarts,
    List<CacheUse> caches,
    List<PersistStatus> persisted,
    List<ActivityReply.FileUse> hotFiles,
    List<HostMessages.Host> nodes,
    Service metadata,
    @Nullable Map<String, Long> hurtFiles,
    List<Trouble> trouble,
    List<UnavailablePath> blocked,
    long blockedOmitted) {

  /**
   * The node that answers.
   *
   * @param openToAll whether others reach its ports without proving anything
   * @param filesAtHome how files whose home is this node are served, for display
   * @param compiler the best that its JVM uses: C2, C1 or none; null before 0.6.0
   */
  public record Node(
      long id,
      String name,
      long pid,
      String mountPoint,
      String stateDirectory,
      String memoryDirectory,
      String rpcAddress,
      String dataAddress,
      boolean secret,
      boolean openToAll,
      long fuseThreads,
      String transport,
      String filesAtHome,
      @Nullable String compiler,
      List<MissingFeature> missingFeatures,
      @Nullable String trouble) {}

  /**
   * A node's device, and how much of its limits is used.
   *
   * @param port 0: the software device
   */
  public record Device(
      String description,
      boolean encrypted,
      @Nullable String trouble,
      String device,
      long port,
      String transport,
      String atomics,
      boolean onDemandPaging,
      long mtu,
      long inlineBytes,
      long queueDepth,
      long completionQueueDepth,
      long readsAndAtomics,
      long registrations,
      long registrationsLimit,
      long registeredBytes,
      long pinnedLimitBytes,
      long exposuresLimit,
      String memoryLock,
      String hugePages,
      long connectionsFromOthers,
      @Nullable List<Lanes> lanes) {}

  /**
   * The lanes to one address of another host.
   *
   * @param trouble why no further lane can be opened
   */
  public record Lanes(String peer, long open, long bytes, @Nullable String trouble) {}

  /** Memory. That of the cluster is null if the metadata service does not answer. */
  public record Capacity(
      long ownBytes,
      long ownUsedBytes,
      @Nullable Long clusterBytes,
      @Nullable Long clusterUsedBytes)
      implements Json.Sparse {}

  /** The regions in this node's memory. */
  public record Regions(
      long own, String generation, long exposures, long pinnedBytes, long mappings) {}

  /**
   * Backups at this node, and of its files.
   *
   * @param onlyHere how many files cannot be read without this host
   */
  public record Copies(
      long held,
      long copiedFiles,
      long incompleteFiles,
      long missingBytes,
      @Nullable Long onlyHere) {}

  /**
   * How often another process has taken over the mount.
   *
   * @param afterCrash whether one would if the present process crashed
   */
  public record Restarts(boolean afterCrash, long planned, long crashes) {}

  /** The kernel's cache of other hosts' files. */
  public record PageCache(boolean enabled, long hits, long misses, long recalls) {}

  /**
   * The metadata service. If it is not reachable, it has an error instead of the components from
   * {@code leader} to {@code uptimeSeconds}.
   *
   * @param clusterId null outside of a status, as is {@code embedded}
   */
  public record Service(
      @Nullable String clusterId,
      @Nullable Boolean embedded,
      boolean reachable,
      @Nullable String leader,
      @Nullable Long inodes,
      @Nullable Long commands,
      @Nullable Long queries,
      @Nullable Long locks,
      @Nullable Long uptimeSeconds,
      @Nullable String error,
      long term,
      List<Replica> replicas,
      @Nullable String trouble,
      @Nullable Version version)
      implements Json.Sparse {
    /**
     * The number of files that commands show: all inodes below the root, as a quota counts them.
     */
    public long files() {
      return inodes == null ? 0 : Math.max(0, inodes - 1);
    }
  }

  /**
   * The version of the cluster.
   *
   * @param release whose features the cluster has, such as "0.10.0"
   * @param heldBackBy the processes that keep it from rising
   */
  public record Version(String release, List<String> heldBackBy) {}

  /** A replica of the metadata service. */
  public record Replica(long id, String address, boolean reachable, boolean leads) {}

  /**
   * Something that is wrong, and what to do about it.
   *
   * @param host its name; empty: the cluster
   * @param cure the remedies in one line
   * @param remedies none from a node before 0.6.0
   */
  public record Trouble(String host, String text, String cure, List<Remedy> remedies) {
    public static Trouble of(String host, String text, Remedy... remedies) {
      return new Trouble(
          host,
          text,
          Stream.of(remedies).map(Remedy::sentence).collect(Collectors.joining("; ")),
          List.of(remedies));
    }

    /** What to do, with at most one command on a line. */
    public List<String> lines() {
      return remedies.isEmpty()
          ? List.of(cure)
          : remedies.stream().map(Remedy::adapted).map(Remedy::sentence).toList();
    }
  }
}
