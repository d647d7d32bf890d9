package io.regionfs.daemon.admin;

import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.Endpoint;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The requests and replies of {@link ControlCommand} about caches of other directories. */
public final class CacheMessages {
  private CacheMessages() {}

  /**
   * Makes a cache of an empty directory.
   *
   * @param origin absolute, without symbolic links; or the address of a bucket
   * @param user with whose rights the origin is read; null: the user of the mount
   * @param share true: only the modes and ACLs within the origin decide who may read the cache
   * @param bucket null for a directory
   * @param keepLinks true: links that lead out of the origin stay links
   * @param originInode as the command sees it, which may run in a container
   */
  public record Add(
      long directory,
      String origin,
      @Nullable Long user,
      @Nullable Boolean share,
      @Nullable BucketAccess bucket,
      @Nullable Boolean keepLinks,
      @Nullable Long originInode)
      implements Json.Sparse {
    public Add(
        long directory,
        String origin,
        @Nullable Long user,
        @Nullable Boolean share,
        @Nullable BucketAccess bucket) {
      this(directory, origin, user, share, bucket, null, null);
    }
  }

  /**
   * Adds to the options of a cache, for its next imports. This is no part of {@link Add}, because
   * an older node would ignore it there.
   *
   * @param excluded patterns for what is left out
   * @param writable whether programs may make files in the cache; only before the first import
   * @param immutable true: the origin never changes; likewise
   */
  public record Options(
      long directory, List<String> excluded, boolean writable, @Nullable Boolean immutable)
      implements Json.Sparse {}

  /**
   * @param keys only to try the bucket; a {@link Login} has to follow
   * @param anyRegion whether the server may name another region than the endpoint's
   */
  public record BucketAccess(Endpoint endpoint, AccessKeys keys, boolean anyRegion) {}

  /**
   * Gives keys to the cache of a bucket.
   *
   * @param id as in an earlier reply; null: whichever cache has the directory
   * @param session as in an earlier reply; 0: begin one; null: whichever is current
   */
  public record Login(long directory, @Nullable String id, @Nullable Long session, AccessKeys keys)
      implements Json.Sparse {}

  /**
   * @param session the current one; 0 if the cache is gone
   */
  public record LoggedIn(String id, long session) {}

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
   * @param listed keys of a bucket; null: none
   * @param linksOut symbolic links that lead out of the origin; null: none
   * @param commonParent of the origin and the targets of those links; null if no target exists
   * @param unidentified a file that the origin does not tell from others with its size and times,
   *     and that is therefore loaded again; null: there is none
   * @param hiddenChanges null: there are none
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
      @Nullable String restricted,
      @Nullable Long listed,
      @Nullable Long linksOut,
      @Nullable String commonParent,
      @Nullable String unidentified,
      @Nullable HiddenChanges hiddenChanges)
      implements Json.Sparse {}

  /**
   * The names that have changed at the origin since a program's copy or removal has hidden them.
   *
   * @param paths of the first few, at the origin
   */
  public record HiddenChanges(long count, List<String> paths) {}

  /** Removes the files of a cache for some seconds. */
  public record Remove(long directory) {}

  /**
   * @param finished whether the directory is an ordinary one now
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
   * @param hits opens of files whose bytes were in the cluster's memory or on its disks
   * @param misses opens of files that had to be loaded from the origin
   * @param excluded as in {@link Options}, like {@code writable}
   * @param diskBytes that hosts have written to their disks or found there, in {@code diskPieces}
   * @param diskReadBytes read from the disks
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
      List<Host> hosts,
      List<String> excluded,
      boolean writable,
      long diskPieces,
      long diskBytes,
      long diskReadBytes) {}

  /**
   * @param unreachable why the host cannot read the origin; null: it can
   */
  public record Host(
      String name,
      long cachedBytes,
      long loadedBytes,
      @Nullable String unreachable,
      long diskBytes,
      long diskReadBytes) {}
}
