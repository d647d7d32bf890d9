package io.regionfs.memory;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads the files of caches from their origins. Besides EINTR and ETIMEDOUT, a read fails with
 * ESTALE if the origin does not have the file's version any more, with EACCES if the cache's user
 * may not read it, and with ENXIO if no host can reach the origin.
 */
public interface OriginReader {
  /**
   * @param until the offset up to which the caller goes on reading; at least this range's end
   */
  record Range(long offset, int length, long until) {
    public Range(long offset, int length) {
      this(offset, length, offset + length);
    }
  }

  /**
   * What a file is called in every cluster.
   *
   * @param cache the top directory of its cache
   * @param origin with its server, and the user who reads it
   * @param keepersByPath whether the cache was added while a host had a disk
   * @param identity none for an object of a bucket
   */
  record Place(
      InodeId cache,
      String origin,
      String path,
      boolean bucket,
      boolean keepersByPath,
      FileIdentity identity) {}

  /** Of one cache, by one host. An origin's latency is hidden only by many requests at once. */
  static int mostReadsAtOnce(int processors) {
    return Math.max(32, Math.min(256, 4 * processors));
  }

  Place placeOf(InodeId file);

  /** The attributes of a file that another host asks for. Its neighbours then cost no calls. */
  Attributes attributesOf(InodeId file);

  /** Whether one request to the cache's origin serves all reads up to {@link Range#until}. */
  boolean isBucket(InodeId cache);

  /** The top directory of the file's cache. */
  InodeId cacheOf(InodeId file);

  /**
   * What to tell the user of each cache whose origin keeps a read waiting, by its top directory.
   */
  Map<InodeId, String> troubles();

  /** How long a read may wait; null: without limit. */
  @Nullable Duration timeout();

  /**
   * Reads a range that is within the file.
   *
   * @param waited the part of the timeout that the caller has spent on other hosts
   */
  void read(InodeId file, Range range, long address, Duration waited);

  /** The same, but never through a node's cache, which may {@link #readTolerantly}. */
  void readExactly(InodeId file, Range range, long address);

  /** As {@link Region#prepare}: fails as a read would. */
  void prepare(InodeId file, Duration waited);

  /**
   * As {@link #prepare}, but reads no bytes of a directory's file if its attributes tell its
   * version, or it is one piece. Otherwise returns a checksum of its ends.
   */
  long identify(Attributes file, Duration waited);

  /** Asks a keeper for a range from its disk. Returns false if the bytes do not come soon. */
  boolean readDisk(NodeId keeper, InodeId file, Range range, long address, Duration waited);

  /** As {@link #prepare}. The same request finds the holes, as far as the origin shows them. */
  Holes prepareAndMap(InodeId file, Duration waited);

  /**
   * For a file that is open, and whose version the origin has no more. As {@link #read}, if only
   * its ctime has changed or it has grown, and its inode number and its former ends are the same.
   * The bytes must not be stored.
   */
  void readTolerantly(InodeId file, Range range, long address, Duration waited);

  /**
   * For an open that {@link #prepare} has refused with ESTALE. Returns whether the version has just
   * replaced another one, and the file has only grown since. {@link #readTolerantly} then reads it.
   */
  boolean prepareGrowing(InodeId file);
}
