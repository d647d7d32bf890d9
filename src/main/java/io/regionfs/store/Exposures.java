package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.threads.Environment;
import io.regionfs.verbs.Access;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.RegisteredMemory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The exposures of all regions. Their number and the memory that they pin are limited. At the
 * limit, the exposures that were asked for least recently are closed. If a host still uses the key
 * of such an exposure, its connection ends, and it asks for a new exposure.
 *
 * <p>The lock of this object guards the lists and the numbers. It is taken after a region's lock.
 * It is not held while memory is registered or deregistered, which may take long. An exposure stays
 * in the list of its chunk until it is closed. So a thread that wants to free the memory finds the
 * exposure there, and waits until it is closed.
 */
final class Exposures implements AutoCloseable {
  private final Fabric fabric;
  private final long pinBudgetBytes;
  private final int limit;
  private final long maxBytes;
  private final PinWatch pins;

  @GuardedBy("this")
  private final LinkedHashSet<Exposure> leastRecentFirst = new LinkedHashSet<>();

  @GuardedBy("this")
  private long pinnedBytes;

  /** Number of exposures, including those that are about to be registered. */
  @GuardedBy("this")
  private int count;

  Exposures(Environment environment, Fabric fabric, Budget budget, long pinBudgetBytes, int limit) {
    this.pins = new PinWatch(environment, budget, () -> closeThoseWithLostPages(all()));
    this.fabric = fabric;
    this.pinBudgetBytes = pinBudgetBytes;
    this.limit = limit;
    this.maxBytes =
        Math.min(
            Math.min(MappedChunk.BYTES, Pages.down(fabric.limits().registrationBytes())),
            Pages.down(pinBudgetBytes / 2));
  }

  /**
   * Most bytes of one exposure. The device can register that much, and two such exposures fit the
   * budget.
   */
  long maxBytes() {
    return maxBytes;
  }

  long pinBudgetBytes() {
    return pinBudgetBytes;
  }

  synchronized long pinnedBytes() {
    return pinnedBytes;
  }

  synchronized int count() {
    return count;
  }

  synchronized int countOf(Collection<MappedChunk> pieces) {
    return pieces.stream().mapToInt(piece -> piece.exposures().size()).sum();
  }

  synchronized long pinnedBytesOf(Collection<MappedChunk> pieces) {
    return pieces.stream()
        .flatMap(piece -> piece.exposures().stream())
        .mapToLong(Exposure::length)
        .sum();
  }

  /**
   * Returns the exposure that contains this position, permits the access and reaches furthest, or
   * null if there is none. Marks it as used.
   */
  synchronized @Nullable Exposure find(MappedChunk piece, long position, Wanted wanted) {
    Exposure best = null;
    for (Exposure exposure : piece.exposures()) {
      if (isUsable(exposure, wanted)
          && exposure.offset() <= position
          && exposure.end() > position
          && (best == null || exposure.end() > best.end())) {
        best = exposure;
      }
    }
    if (best != null) {
      leastRecentFirst.remove(best);
      leastRecentFirst.add(best);
    }
    return best;
  }

  /** The part of a range around a position that no usable exposure covers: {from, to}. */
  synchronized long[] uncovered(
      MappedChunk piece, long from, long to, long position, Wanted wanted) {
    long[] gap = {from, to};
    for (Exposure exposure : piece.exposures()) {
      if (isUsable(exposure, wanted)) {
        if (exposure.end() <= position) {
          gap[0] = Math.max(gap[0], exposure.end());
        } else if (exposure.offset() > position) {
          gap[1] = Math.min(gap[1], exposure.offset());
        }
      }
    }
    return gap;
  }

  private static boolean isUsable(Exposure exposure, Wanted wanted) {
    return !exposure.withdrawn() && wanted.isMetBy(exposure.access());
  }

  /**
   * Exposes a range of one chunk. All of the range holds memory, and the caller's lock of the
   * region keeps it so. The caller has the chunk in use.
   *
   * @param isDirect whether the region is direct, at any later time
   * @throws FsException ENOMEM when the device refuses
   */
  Exposure expose(MappedChunk piece, long from, long to, Access access, BooleanSupplier isDirect) {
    makeRoom(to - from);
    boolean done = false;
    try {
      if (!piece.tryUse()) {
        throw new IllegalStateException("the piece is not in use");
      }
      RegisteredMemory memory = register(piece, from, to - from, access);
      BooleanSupplier lostPages =
          memory.isPinned() ? pins.watch(memory.address(), to - from, isDirect) : () -> false;
      Exposure exposure = new Exposure(piece, from, access, memory, lostPages);
      synchronized (this) {
        piece.exposures().add(exposure);
        leastRecentFirst.add(exposure);
      }
      done = true;
      return exposure;
    } finally {
      if (!done) {
        synchronized (this) {
          pinnedBytes -= to - from;
          count--;
        }
      }
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // the exposure closes it
  private RegisteredMemory register(MappedChunk piece, long from, long length, Access access) {
    try {
      return fabric.registerFile(piece.addressOf(from), length, access);
    } catch (IOException first) {
      // The device's limits may be lower than the configured ones: close half of the exposures,
      // then try once more.
      evict(withdrawDownTo(pinnedBytes() / 2, count() / 2));
      try {
        return fabric.registerFile(piece.addressOf(from), length, access);
      } catch (IOException e) {
        e.addSuppressed(first);
        piece.release();
        throw new FsException(Errno.ENOMEM, "cannot register memory: " + e.getMessage(), e);
      }
    }
  }

  private void makeRoom(long bytes) {
    synchronized (this) {
      pinnedBytes += bytes;
      count++;
    }
    evict(withdrawDownTo(pinBudgetBytes, limit));
  }

  private synchronized List<Exposure> withdrawDownTo(long bytes, int number) {
    List<Exposure> victims = new ArrayList<>();
    long pinned = pinnedBytes;
    int left = count;
    Iterator<Exposure> candidates = leastRecentFirst.iterator();
    while ((pinned > bytes || left > number) && candidates.hasNext()) {
      Exposure victim = candidates.next();
      victim.withdraw();
      candidates.remove();
      victims.add(victim);
      pinned -= victim.length();
      left--;
    }
    return victims;
  }

  private void evict(List<Exposure> victims) {
    for (Exposure victim : victims) {
      victim.close();
      synchronized (this) {
        if (victim.piece().exposures().remove(victim)) {
          leastRecentFirst.remove(victim);
          pinnedBytes -= victim.length();
          count--;
        }
      }
    }
  }

  /**
   * Closes the exposures that overlap a range. Afterwards, no other host can touch the range until
   * it is exposed again.
   */
  void closeOverlapping(Collection<MappedChunk> pieces, long from, long to) {
    close(pieces, exposure -> exposure.offset() < to && exposure.end() > from);
  }

  /** Closes the exposures that permit writing. */
  void closeWritable(Collection<MappedChunk> pieces) {
    close(pieces, Exposure::writable);
  }

  /** Closes the exposures that keep a file open by a mapping of their own. */
  void closeOwnMappings(Collection<MappedChunk> pieces) {
    close(pieces, Exposure::hasOwnMapping);
  }

  /** Closes the exposures whose pinned pages a program has freed; see {@link PinWatch}. */
  void closeStale(Collection<MappedChunk> pieces) {
    List<Exposure> candidates = new ArrayList<>();
    synchronized (this) {
      pieces.forEach(piece -> candidates.addAll(piece.exposures()));
    }
    closeThoseWithLostPages(candidates);
  }

  private synchronized List<Exposure> all() {
    return new ArrayList<>(leastRecentFirst);
  }

  private void closeThoseWithLostPages(List<Exposure> candidates) {
    List<Exposure> victims = candidates.stream().filter(Exposure::hasLostPages).toList();
    synchronized (this) {
      victims.forEach(Exposure::withdraw);
    }
    evict(victims);
  }

  private void close(Collection<MappedChunk> pieces, Predicate<Exposure> which) {
    List<Exposure> victims = new ArrayList<>();
    synchronized (this) {
      for (MappedChunk piece : pieces) {
        for (Exposure exposure : piece.exposures()) {
          if (which.test(exposure)) {
            exposure.withdraw();
            victims.add(exposure);
          }
        }
      }
    }
    evict(victims);
  }

  @Override
  public void close() {
    pins.close();
    evict(withdrawDownTo(0, 0));
  }
}
