package io.regionfs.data;

import io.regionfs.model.InodeId;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads the files of caches from their origins. Besides EINTR and ETIMEDOUT, a read fails with
 * ESTALE if the origin does not have the file's version any more, with EACCES if the cache's user
 * may not read it, and with ENXIO if no host can reach the origin.
 */
public interface Origins {
  /**
   * @param until the offset up to which the caller goes on reading; at least this range's end
   */
  record Range(long offset, int length, long until) {
    public Range(long offset, int length) {
      this(offset, length, offset + length);
    }
  }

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

  /** As {@link Region#prepare}: fails as a read would. */
  void prepare(InodeId file, Duration waited);
}
