package io.regionfs.cache;

import io.regionfs.data.Origins.Range;
import io.regionfs.data.Region;
import io.regionfs.data.SmallRead;
import io.regionfs.data.TransferBuffer;
import io.regionfs.proto.CachedAt;
import io.regionfs.rpc.Payload;
import java.util.List;

/**
 * A place that may have bytes of a sealed file. A read asks {@link OwnCopy}, then each {@link
 * PeerCopy}, then {@link HomeSource} or {@link OriginSource}. Safe for use by many threads.
 */
interface PieceSource {
  /**
   * Reads a range within one piece to the start of the buffer.
   *
   * @param since when the wait for these bytes began, also at other sources
   * @return false if the next source has to be asked
   */
  boolean read(Range range, TransferBuffer buffer, long since);

  /** Where the file is kept. Its reads deliver or fail. */
  interface Last extends PieceSource {
    /** The peers to ask before, as {@link Peers#join} names them. */
    List<CachedAt> join(long number);

    /** As {@link #join}, if the same call can bring a small file that no peer has. */
    default SmallRead joinAndRead(long number, Payload bytes) {
      return new SmallRead(false, List.of());
    }

    /** Whether it answers sooner than many peers do in turn. */
    boolean isQuick();

    /** For all but reads. It closes with this object. */
    Region region();

    default void close() {}
  }
}
