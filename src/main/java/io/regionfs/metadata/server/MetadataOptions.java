package io.regionfs.metadata.server;

import java.time.Duration;

/**
 * The settings of a metadata service.
 *
 * @param clusterId a random id of the cluster; used only while the replicated state has none
 * @param name names this replica in the status: the address where it listens
 * @param lease how long a silent node stays a member
 * @param cacheLease how long a node that cannot be reached may answer from its cache; a change may
 *     have to wait that long; not longer than {@code lease}
 * @param sessionLease how long the replies to a silent client are kept
 * @param sharedPause how long no node gets a directory for itself after another node needed it; the
 *     time grows while that happens again
 * @param releaseAfter how long the directories of a node that ended in the middle of its work wait
 *     for it
 */
public record MetadataOptions(
    String clusterId,
    String name,
    Duration lease,
    Duration cacheLease,
    Duration sessionLease,
    Duration sharedPause,
    Duration releaseAfter) {
  public static final Duration DEFAULT_LEASE = Duration.ofSeconds(10);
  public static final Duration DEFAULT_SESSION_LEASE = Duration.ofHours(1);
  public static final Duration DEFAULT_SHARED_PAUSE = Duration.ofSeconds(1);

  /** Longer than the restart of a node, or a short outage of a network. */
  public static final Duration DEFAULT_RELEASE_AFTER = Duration.ofMinutes(5);

  /** A node that is cut off answers from its directories for less than this. */
  public static final Duration SHORTEST_RELEASE_AFTER = Duration.ofSeconds(30);

  /**
   * A new leader may have to wait for one cache lease before it answers. Together with the election
   * this stays within a few seconds.
   */
  private static final int CACHE_LEASES_PER_LEASE = 4;

  public MetadataOptions {
    if (clusterId.isEmpty() || name.isEmpty()) {
      throw new IllegalArgumentException("clusterId and name must not be empty");
    }
    if (lease.toMillis() < 1 || sessionLease.toMillis() < 1) {
      throw new IllegalArgumentException("leases must be at least 1 ms: " + lease);
    }
    if (cacheLease.isNegative() || cacheLease.compareTo(lease) > 0) {
      throw new IllegalArgumentException("cacheLease must be within the lease: " + cacheLease);
    }
  }

  /** Uses a quarter of the node lease for caches, and the default for the rest. */
  public MetadataOptions(String clusterId, String name, Duration lease) {
    this(clusterId, name, lease, DEFAULT_SHARED_PAUSE);
  }

  /** Uses a quarter of the node lease for caches, and the default session lease. */
  public MetadataOptions(String clusterId, String name, Duration lease, Duration sharedPause) {
    this(
        clusterId,
        name,
        lease,
        lease.dividedBy(CACHE_LEASES_PER_LEASE),
        DEFAULT_SESSION_LEASE,
        sharedPause,
        DEFAULT_RELEASE_AFTER);
  }

  public MetadataOptions withReleaseAfter(Duration time) {
    return new MetadataOptions(clusterId, name, lease, cacheLease, sessionLease, sharedPause, time);
  }
}
