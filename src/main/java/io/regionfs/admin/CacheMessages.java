package io.regionfs.admin;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The requests and replies of {@link ControlCommand} about caches of other directories. */
public final class CacheMessages {
  private CacheMessages() {}

  /**
   * Makes a cache of an empty directory.
   *
   * @param origin absolute, without symbolic links
   * @param user with whose rights the origin is read; null: the user of the mount
   * @param share true: only the modes and ACLs within the origin decide who may read the cache
   */
  public record Add(long directory, String origin, @Nullable Long user, @Nullable Boolean share)
      implements Json.Sparse {}

  /**
   * @param host the number of the host whose import is meant; 0: begin one
   */
  public record Refresh(long directory, long host) {}

  /**
   * How far an import is.
   *
   * @param files that the cache has, as far as it was examined
   * @param added this and the next four count names of all types
   * @param remarks about the first few that were left out or have failed
   * @param restricted a path that admits fewer users than its mode says; null: there is none
   */
  public record Import(
      String origin,
      long host,
      boolean finished,
      long files,
      long bytes,
      long added,
      long replaced,
      long removed,
      long leftOut,
      long failed,
      List<String> remarks,
      @Nullable String restricted)
      implements Json.Sparse {}

  /** Removes the files of a cache for some seconds. */
  public record Remove(long directory) {}

  /**
   * @param finished whether the directory is an ordinary, empty one now
   */
  public record Removed(boolean finished) {}

  /** All caches. */
  public record Caches(List<Cache> caches) {}

  /**
   * A cache. The counts are sums over the hosts that are up, each since it was mounted.
   *
   * @param state {@code ready}, {@code incomplete}, {@code unreachable} or {@code removing}
   * @param refreshed when the last complete import ended, as ISO 8601; null: there was none
   * @param files as of then, like {@code bytes}
   * @param cachedBytes in memory; a file counts once for each host that has it
   * @param loadedBytes read from the origin
   * @param hits opens of files whose bytes were in the cluster's memory
   * @param misses opens of files that had to be loaded from the origin
   */
  public record Cache(
      String directory,
      String origin,
      long user,
      String state,
      @Nullable String refreshed,
      long files,
      long bytes,
      long cachedBytes,
      long loadedBytes,
      long hits,
      long misses,
      List<Host> hosts) {}

  /**
   * @param unreachable why the host cannot read the origin; null: it can
   */
  public record Host(
      String name, long cachedBytes, long loadedBytes, @Nullable String unreachable) {}
}
