package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.Region;
import io.regionfs.memory.SmallRead;
import io.regionfs.net.rpc.Payload;
import io.regionfs.proto.CachedAt;
import java.util.List;

/**
 * Where a sealed file is kept: its home or its origin. {@code Upstream} comes here for the bytes
 * that no peer has. Safe for use by many threads.
 */
interface PieceSource {
  /** Whether the range can be the payload of one call, for which no memory is exposed. */
  static boolean isAllOfSmall(Attributes file, Range range) {
    return range.length() == file.size() && file.isSmall();
  }

  /** The peers to ask first, as {@link Peers#join} names them. */
  List<CachedAt> join(long number);

  /** Asks the tracker for all of a small file. It sends the bytes, or may name peers. */
  SmallRead readAtTracker(long number, Payload bytes);

  /** As {@link #read}, through the disk of the piece's keeper. False if no disk has or wants it. */
  default boolean readDisk(Range range, PieceTarget target, long since) {
    return false;
  }

  /**
   * Reads a range within one piece, or fails.
   *
   * @param since when the wait for these bytes began, also at peers
   */
  void read(Range range, PieceTarget target, long since);

  /** Whether it answers sooner than many peers do in turn. */
  boolean isQuick();

  /** For all but reads. It closes with this object. */
  Region region();

  default void close() {}
}
