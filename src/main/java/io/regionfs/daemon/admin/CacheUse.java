package io.regionfs.daemon.admin;

import org.jspecify.annotations.Nullable;

/**
 * How one cache of the cluster is used. A count that a kind of cache does not have is null.
 *
 * @param kind {@link #REPLICAS}, {@link #ORIGIN} or {@link #EVICTING}
 * @param directory its path from the root of a mount; null for {@link #REPLICAS}
 * @param bytes of memory
 * @param evictions files that were given up for lack of room
 * @param expired files that were removed by age
 * @param lost files that were removed with their host
 * @param loadedBytes read from the origin
 * @param openedBytes the sizes of the files of all opens
 * @param readBytes that programs have read, without the page cache and passthrough
 * @param diskBytes that hosts have written to their disks or found there; null: no disk was used
 * @param diskReadBytes read from those disks
 */
public record CacheUse(
    String kind,
    @Nullable String directory,
    long files,
    long bytes,
    long hits,
    long misses,
    @Nullable Long evictions,
    @Nullable Long expired,
    @Nullable Long lost,
    @Nullable Long loadedBytes,
    @Nullable Long openedBytes,
    @Nullable Long readBytes,
    @Nullable Long diskBytes,
    @Nullable Long diskReadBytes) {
  /** The cached replicas of all hosts. */
  public static final String REPLICAS = "replicas";

  /**
   * A cache in front of a directory. Its bytes and evictions are among those of {@link #REPLICAS}.
   */
  public static final String ORIGIN = "origin";

  /** A directory with eviction. */
  public static final String EVICTING = "evicting";

  /** For a cache without an origin. */
  public CacheUse(
      String kind,
      @Nullable String directory,
      long files,
      long bytes,
      long hits,
      long misses,
      @Nullable Long evictions,
      @Nullable Long expired,
      @Nullable Long lost) {
    this(
        kind, directory, files, bytes, hits, misses, evictions, expired, lost, null, null, null,
        null, null);
  }

  /**
   * Rounded down, so that 100% means no miss. A host's first open of a sealed file has to miss, so
   * cached copies have no rate until one was opened again or evicted.
   */
  public String hitRate() {
    boolean onlyFirstOpens =
        kind.equals(REPLICAS) && hits == 0 && (evictions == null || evictions == 0);
    return hits + misses == 0 || onlyFirstOpens ? "-" : 100 * hits / (hits + misses) + "%";
  }
}
