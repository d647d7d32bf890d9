package io.regionfs.caching;

import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.InodeId;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;

/**
 * What was lately read of files that this host lacks in part. It outlasts their opens, because
 * loaders open a file for each sample. Safe for use by many threads.
 */
final class ReadHistory {
  private static final int MOST_FILES = 2048;
  private static final int MOST_PIECES = 16_384;
  private static final int RUNS_OF_A_FILE = 32;
  private static final int MOST_FINISHED = 16;

  /** The requests of one sequential reader can overtake so many others. */
  private static final long REORDERED_READS = 4;

  private record PieceOf(InodeId file, int index) {}

  /** Reads in sequence, with so many bytes in all. */
  private record Run(long start, long end, long bytes, long lastNanos) {
    long length() {
      return Math.min(bytes, end - start);
    }

    boolean isContinuedBy(long offset, int length) {
      return Math.abs(offset - end) <= Math.min(length() / 2, REORDERED_READS * length);
    }
  }

  /** The latest run of a file comes first. */
  private final Map<InodeId, Deque<Run>> runs = BoundedMap.lru(MOST_FILES);

  private final Map<PieceOf, Long> missed = BoundedMap.lru(MOST_PIECES);

  /** Runs that have read a whole file, the oldest first. */
  private final Deque<Run> finished = new ArrayDeque<>();

  synchronized void onReadWhole(long bytes, long nowNanos) {
    finished.add(new Run(0, bytes, bytes, nowNanos));
    if (finished.size() > MOST_FINISHED) {
      finished.remove();
    }
  }

  /** The bytes of a file that was read whole since then, or 0. Each file counts once. */
  synchronized long takeReadWholeSince(long nanos) {
    finished.removeIf(run -> run.lastNanos - nanos < 0);
    return finished.isEmpty() ? 0 : finished.remove().bytes;
  }

  synchronized boolean knows(InodeId file) {
    return runs.containsKey(file);
  }

  /** Returns how many bytes have been read in sequence, with these. */
  synchronized long onRead(InodeId file, long offset, int length, long nowNanos) {
    Deque<Run> known = runs.computeIfAbsent(file, key -> new ArrayDeque<>(2));
    Run run = new Run(offset, offset + length, length, nowNanos);
    for (var each = known.iterator(); each.hasNext(); ) {
      Run before = each.next();
      if (before.isContinuedBy(offset, length)) {
        run = new Run(before.start, Math.max(before.end, run.end), before.bytes + length, nowNanos);
        each.remove();
        break;
      }
    }
    known.addFirst(run);
    if (known.size() > RUNS_OF_A_FILE) {
      known.removeLast();
    }
    return run.length();
  }

  /** The bytes of the file's longest run that has gone on since then; 0 if none has. */
  synchronized long longestRunSince(InodeId file, long nanos) {
    Deque<Run> known = runs.get(file);
    return known == null
        ? 0
        : known.stream()
            .filter(run -> run.lastNanos - nanos >= 0)
            .mapToLong(Run::length)
            .max()
            .orElse(0);
  }

  /** Returns how many bytes of the piece have been missed since it last got memory. */
  synchronized long onMiss(InodeId file, int piece, long bytes) {
    return missed.merge(new PieceOf(file, piece), bytes, Long::sum);
  }

  synchronized void onAdmitted(InodeId file, int piece) {
    missed.remove(new PieceOf(file, piece));
  }
}
