package io.regionfs.cache;

import io.regionfs.data.Origins.Range;
import io.regionfs.data.Region;
import io.regionfs.data.SmallRead;
import io.regionfs.model.Attributes;
import io.regionfs.proto.CachedAt;
import io.regionfs.rpc.Payload;
import java.util.List;

/**
 * A place outside this host's memory that may have bytes of a sealed file. {@code Upstream} has the
 * order in which they are asked. Safe for use by many threads.
 */
@FunctionalInterface
interface PieceSource {
  /**
   * Reads a range within one piece.
   *
   * @param since when the wait for these bytes began, also at other sources
   * @return false if the next source has to be asked
   */
  boolean read(Range range, PieceTarget target, long since);

  /** Whether the range can be the payload of one call, for which no memory is exposed. */
  static boolean isAllOfSmall(Attributes file, Range range) {
    return range.length() == file.size() && file.isSmall();
  }

  /** Where the file is kept. Its reads deliver or fail. */
  interface Last extends PieceSource {
    /** The peers to ask before, as {@link Peers#join} names them. */
    List<CachedAt> join(long number);

    /** Asks the tracker for all of a small file. It sends the bytes, or may name peers. */
    SmallRead readAtTracker(long number, Payload bytes);

    /** Whether it answers sooner than many peers do in turn. */
    boolean isQuick();

    /** For all but reads. It closes with this object. */
    Region region();

    default void close() {}
  }
}
