package io.regionfs.caching.copies;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The order in which cached pieces are given up: a segmented LRU that resists loops. Guarded by the
 * monitor of {@link CopyTable}.
 *
 * <p>Pieces <i>on probation</i> go first, then the <i>protected</i> ones, which have up to nine
 * tenths of the memory. In each segment the least recently used goes first. A new piece is
 * protected, as under plain LRU, except in two cases:
 *
 * <ul>
 *   <li>It was evicted here before, and the protected segment is full. In a loop over more pieces
 *       than fit, it would push out a piece that is needed sooner.
 *   <li>It is a {@linkplain CachedPiece#duplicate duplicate}. It would push out a piece that only
 *       the origin has then.
 * </ul>
 *
 * <p>Both are protected if this is the piece's third load since the last use of the oldest
 * protected piece. No loop or shuffled epoch does that, so the pieces in use have changed.
 *
 * <p>Whatever the segments say, a piece that this host keeps for the cluster goes only when no idle
 * duplicate is left.
 */
final class EvictionOrder {
  private static final double PROTECTED_SHARE = 0.9;

  /** Evicted pieces are remembered, as many as this times the others, and a few more. */
  private static final int HISTORY_FACTOR = 4;

  private static final int LEAST_HISTORY = 1024;
  private static final long NEVER = 0;

  private final Map<CachedPiece, Entry> onProbation = new LinkedHashMap<>();
  private final Map<CachedPiece, Entry> protectedOnes = new LinkedHashMap<>();
  private final Map<CachedPiece.Key, Loads> evicted = new LinkedHashMap<>();

  /** Apart, because a host may see duplicates of all pieces of the cluster. */
  private final Map<CachedPiece.Key, Loads> evictedDuplicates = new LinkedHashMap<>();

  /** The pieces of both segments that other hosts keep, the least recently used first. */
  private final Set<CachedPiece> dispensable = new LinkedHashSet<>();

  private final LongSupplier roomBytes;
  private long protectedBytes;

  private long largestBatchBytes;

  /** Counts loads and uses. */
  private long clock = NEVER;

  /** The last two loads of a piece. */
  private record Loads(long last, long before) {}

  private static final class Entry {
    final Loads loads;
    long used;

    /** Whether it is protected, or becomes so again with its next use. */
    boolean earned;

    Entry(Loads loads) {
      this.loads = loads;
    }
  }

  /**
   * @param roomBytes the memory that all pieces together may have
   */
  EvictionOrder(LongSupplier roomBytes) {
    this.roomBytes = roomBytes;
  }

  void added(CachedPiece piece, boolean prefetched) {
    Loads earlier = historyOf(piece).remove(piece.key());
    Entry entry = new Entry(new Loads(++clock, earlier == null ? NEVER : earlier.last));
    entry.earned =
        (earlier != null && hasProtectedUnusedSince(earlier.before))
            || (!piece.duplicate
                && (earlier == null
                    || prefetched
                    || protectedBytes + piece.bytes() <= mostProtectedBytes()));
    insert(piece, entry);
  }

  private boolean hasProtectedUnusedSince(long time) {
    return !protectedOnes.isEmpty() && protectedOnes.values().iterator().next().used < time;
  }

  void used(CachedPiece piece) {
    Entry entry = take(piece);
    if (entry != null) {
      insert(piece, entry);
    }
  }

  void resize(CachedPiece piece, long moreBytes) {
    protectedBytes += protectedOnes.containsKey(piece) ? moreBytes : 0;
  }

  boolean hasEvicted(CachedPiece.Key piece) {
    return evicted.containsKey(piece) || evictedDuplicates.containsKey(piece);
  }

  void removed(CachedPiece piece) {
    dispensable.remove(piece);
    Entry entry = take(piece);
    if (entry == null) {
      return;
    }
    Map<CachedPiece.Key, Loads> history = historyOf(piece);
    history.put(piece.key(), entry.loads);
    long most = HISTORY_FACTOR * (long) (onProbation.size() + protectedOnes.size()) + LEAST_HISTORY;
    for (Iterator<Loads> oldest = history.values().iterator(); history.size() > most; ) {
      oldest.next();
      oldest.remove();
    }
  }

  /** The piece has turned out to be no duplicate. */
  void reclassified(CachedPiece piece, boolean prefetched) {
    if (take(piece) != null) {
      added(piece, prefetched);
    }
  }

  boolean hasExactly(List<CachedPiece> pieces) {
    return onProbation.size() + protectedOnes.size() == pieces.size()
        && pieces.stream()
            .allMatch(one -> onProbation.containsKey(one) || protectedOnes.containsKey(one));
  }

  private Map<CachedPiece.Key, Loads> historyOf(CachedPiece piece) {
    return piece.duplicate ? evictedDuplicates : evicted;
  }

  private @Nullable Entry take(CachedPiece piece) {
    Entry entry = protectedOnes.remove(piece);
    if (entry == null) {
      return onProbation.remove(piece);
    }
    protectedBytes -= piece.bytes();
    return entry;
  }

  private void insert(CachedPiece piece, Entry entry) {
    entry.used = ++clock;
    dispensable.remove(piece);
    if (piece.isDispensable()) {
      dispensable.add(piece);
    }
    if (!entry.earned) {
      onProbation.put(piece, entry);
      return;
    }
    protectedOnes.put(piece, entry);
    protectedBytes += piece.bytes();
    long most = mostProtectedBytes();
    while (protectedBytes > most) {
      CachedPiece oldest = protectedOnes.keySet().iterator().next();
      onProbation.put(oldest, Objects.requireNonNull(take(oldest)));
    }
  }

  /**
   * So many bytes get memory at once. The segment on probation has to hold them beside the rest of
   * the batch before, or each batch of a loop would push out protected pieces.
   */
  void onBatch(long bytes) {
    largestBatchBytes = Math.max(largestBatchBytes, bytes);
  }

  private long mostProtectedBytes() {
    long room = Math.max(0, roomBytes.getAsLong());
    return Math.min(
        (long) (PROTECTED_SHARE * room), Math.max(room / 2, room - largestBatchBytes * 3 / 2));
  }

  /**
   * The first pieces to go, which have so many bytes unless there are no more.
   *
   * @param spared these stay
   * @param busy these stay too, and no protected piece goes instead of one on probation
   */
  List<CachedPiece> victims(
      long needed, Predicate<CachedPiece> spared, Predicate<CachedPiece> busy) {
    Set<CachedPiece> victims = new LinkedHashSet<>();
    boolean duplicatesTaken = false;
    List<CachedPiece> held = new ArrayList<>();
    long left = needed;
    for (Map<CachedPiece, Entry> segment : List.of(onProbation, protectedOnes)) {
      long busyBytes = 0;
      for (var pieces = segment.keySet().iterator(); left > 0 && pieces.hasNext(); ) {
        CachedPiece piece = pieces.next();
        if (piece.copy.isHeld()) {
          held.add(piece);
        } else if (busy.test(piece)) {
          busyBytes += piece.bytes();
        } else if (!spared.test(piece)) {
          if (!duplicatesTaken && piece.copy.cache() != null && !piece.isDispensable()) {
            List<CachedPiece> instead = duplicates(left, spared.or(busy).or(victims::contains));
            victims.addAll(instead);
            left -= CachedPiece.bytesOf(instead);
            duplicatesTaken = true;
          }
          left -= left > 0 && victims.add(piece) ? piece.bytes() : 0;
        }
      }
      if (busyBytes >= left) {
        break;
      }
    }
    held.forEach(this::protect); // they are in use, and the next search need not pass them
    return List.copyOf(victims);
  }

  /** As {@link #victims}, of the pieces that other hosts keep. */
  List<CachedPiece> duplicates(long needed, Predicate<CachedPiece> spared) {
    List<CachedPiece> found = new ArrayList<>();
    long left = needed;
    for (var pieces = dispensable.iterator(); left > 0 && pieces.hasNext(); ) {
      CachedPiece piece = pieces.next();
      if (!piece.copy.isHeld() && !spared.test(piece)) {
        found.add(piece);
        left -= piece.bytes();
      }
    }
    return found;
  }

  private void protect(CachedPiece piece) {
    Entry entry = Objects.requireNonNull(take(piece));
    entry.earned = true;
    insert(piece, entry);
  }
}
