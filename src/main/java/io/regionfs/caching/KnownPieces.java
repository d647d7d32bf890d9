package io.regionfs.caching;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/**
 * The pieces of one cache that this node has written to its disk or found there. The files of a
 * cache have adjacent numbers, so a piece takes a few bits. Safe for use by many threads.
 */
final class KnownPieces {
  private static final int TILE = 64;

  /** So many adjacent pieces of as many adjacent files. */
  private record Tile(long files, int pieces) {}

  @GuardedBy("this")
  private final Map<Tile, BitSet> tiles = new HashMap<>();

  @GuardedBy("this")
  private long count;

  @GuardedBy("this")
  private long bytes;

  private static int bit(InodeId file, int piece) {
    return piece % TILE * TILE + Math.floorMod(file.value(), TILE);
  }

  private static Tile tile(InodeId file, int piece) {
    return new Tile(Math.floorDiv(file.value(), TILE), piece / TILE);
  }

  synchronized boolean has(InodeId file, int piece) {
    BitSet bits = tiles.get(tile(file, piece));
    return bits != null && bits.get(bit(file, piece));
  }

  synchronized void set(InodeId file, int piece, int length, boolean present) {
    if (has(file, piece) != present) {
      tiles.computeIfAbsent(tile(file, piece), key -> new BitSet()).flip(bit(file, piece));
      count += present ? 1 : -1;
      bytes += present ? length : -length;
    }
  }

  synchronized long count() {
    return count;
  }

  synchronized long bytes() {
    return bytes;
  }
}
