package io.regionfs.memory.store;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.keys.ExposedRange;
import io.regionfs.memory.store.keys.Exposure;
import io.regionfs.memory.store.keys.Exposure.Shape;
import io.regionfs.memory.store.keys.Exposures;
import io.regionfs.memory.store.keys.KeyLedger.Term;
import io.regionfs.memory.store.keys.KeyRequest;
import io.regionfs.memory.store.keys.MappedChunk;
import io.regionfs.memory.store.slots.RegionSlot;
import io.regionfs.net.verbs.Access;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Answers one {@link KeyRequest}, under the region's exclusive lock. A range gets a key of its own,
 * unless the region has many ranges, as a striped or sparse file has. Then those of a chunk share a
 * key, which either spans the holes or gathers the ranges (decision 59).
 */
final class KeyGrant {
  /** With more ranges, a region shares keys. */
  private static final int FEW_RANGES = 2;

  /** So many small keys of a chunk are replaced by one. */
  private static final int MANY_KEYS = 16;

  /** The shortest range that is exposed before anybody asks for it. */
  private static final long NEIGHBOUR_BYTES = 64 << 10;

  private final RegionMemory memory;
  private final ExtentSet extents;
  private final Exposures exposures;
  private final RegionSlot slot;
  private final KeyRequest ask;
  private final long limit;
  private final Term term;
  private final List<ExposedRange> ranges = new ArrayList<>();
  private long bytes;
  private long loan;
  private boolean mayShare = true;

  /** No new key reaches across a multiple of this. */
  private long pieceBytes = MappedChunk.BYTES;

  /**
   * @param limit nothing beyond this offset is exposed
   */
  KeyGrant(RegionMemory memory, RegionSlot slot, Exposures exposures, KeyRequest ask, long limit) {
    this.memory = memory;
    this.extents = memory.extents();
    this.slot = slot;
    this.exposures = exposures;
    this.ask = ask;
    this.limit = limit;
    this.term = ask.followsRounds() ? Term.HELD : Term.IDLE;
    this.loan = ask.loan();
  }

  /** For a region that frees single pieces, which must not close the keys of the others. */
  @CanIgnoreReturnValue
  KeyGrant inPiecesOf(long length) {
    pieceBytes = length;
    mayShare = false;
    return this;
  }

  /**
   * @param grows whether a part of the range had no memory before
   * @throws FsException EAGAIN if other transfers have all keys; ENOMEM if the device refuses
   */
  LentRegion.Exposed answer(boolean grows) {
    long end = Math.min(ask.to(), limit);
    long at = extents.nextMember(ask.from());
    for (; at >= 0 && at < end; at = next()) {
      if (isFull()) {
        return coveredTo(at);
      }
      if (!addKept(at, grows)) {
        return lendFrom(at);
      }
    }
    if (mayShare && !grows && !slot.isDirect() && ranges.size() == 1) {
      // Of a striped file, the host that asks for one range will probably need them all.
      ExposedRange first = ranges.get(0);
      long chunkEnd = MappedChunk.endAround(first.offset());
      addNeighbours(first.end(), chunkEnd);
      addNeighbours(chunkEnd - MappedChunk.BYTES, first.offset());
    }
    return coveredTo(ask.to());
  }

  private LentRegion.Exposed coveredTo(long offset) {
    return new LentRegion.Exposed(ranges, offset, loan);
  }

  private long next() {
    return extents.nextMember(ranges.getLast().end());
  }

  /** With more bytes, the last idle keys of an answer could evict the first ones. */
  private boolean isFull() {
    return ranges.size() == LentRegion.MAX_EXPOSURES
        || (term == Term.IDLE && bytes >= exposures.pinBudgetBytes() / 2);
  }

  private void addNeighbours(long from, long to) {
    long at = extents.nextMember(from);
    while (at >= 0
        && at < to
        && !isFull()
        && extents.nextGap(at) - at >= NEIGHBOUR_BYTES
        && addKept(at, false)) {
      at = next();
    }
  }

  private boolean add(long position, Function<MappedChunk, @Nullable Exposure> key) {
    MappedChunk piece = memory.use(MappedChunk.indexOf(position));
    try {
      Exposure exposure = key.apply(piece);
      if (exposure == null) {
        return false;
      }
      ExposedRange range = exposure.rangeAround(position);
      ranges.add(range);
      bytes += range.length();
      return true;
    } finally {
      piece.release();
    }
  }

  /** Adds the range around a position with a key that the host may keep, if there is room. */
  private boolean addKept(long position, boolean grows) {
    return add(
        position,
        piece -> {
          if (!grows && gathers()) {
            mergeSmallKeys(piece);
          }
          return keyAt(piece, position);
        });
  }

  /** Programs free pages of a direct region, so only those around the request are known. */
  private boolean gathers() {
    return mayShare && exposures.gathers() && !slot.isDirect();
  }

  /** A pinned key cannot grow, so the writer of a striped file has left one for each stripe. */
  private void mergeSmallKeys(MappedChunk piece) {
    List<Exposure> small = exposures.usable(piece, ask.wanted());
    small.removeIf(
        key -> key.ranges().count() > 1 || key.pinnedBytes() > exposures.maxBytes() / MANY_KEYS);
    if (small.size() >= MANY_KEYS) {
      exposures.supersede(small);
    }
  }

  private @Nullable Exposure keyAt(MappedChunk piece, long position) {
    List<Exposure> usable = exposures.usable(piece, ask.wanted());
    Exposure found = null;
    long furthest = position;
    for (Exposure key : usable) {
      if (key.ranges().nextGap(position) > furthest) {
        furthest = key.ranges().nextGap(position);
        found = key;
      }
    }
    if (found != null) {
      return exposures.renew(found, term) ? found : null;
    }
    long from = Math.max(extents.startOfRange(position), position - position % pieceBytes);
    long to = endOfRange(position);
    Access access = ask.wanted().access();
    for (Exposure key : usable) {
      if (mayShare
          && key.shape().sparse()
          && key.shape().access() == access
          && exposures.renew(key, term)) {
        exposures.extend(key, from, to);
        return key;
      }
    }
    boolean shares =
        mayShare
            && to - from < MappedChunk.BYTES
            && (extents.count() > FEW_RANGES || usable.size() >= MANY_KEYS);
    boolean sparse = shares && exposures.spansHoles(access);
    ExtentSet chosen =
        sparse ? ExtentSet.of(from, to) : partAround(position, uncovered(usable, from, to));
    if (shares && gathers()) {
      gather(usable, position, chosen);
    }
    return exposures.expose(new Shape(piece, chosen, access, sparse), term, 0, slot::isDirect);
  }

  private long endOfRange(long position) {
    return Math.min(
        limit, Math.min(extents.nextGap(position), (position / pieceBytes + 1) * pieceBytes));
  }

  /** The memory of a range that has none of these keys. */
  private ExtentSet uncovered(List<Exposure> keys, long from, long to) {
    ExtentSet left = new ExtentSet();
    extents.forEach(from, to, left::add);
    keys.forEach(key -> key.ranges().forEach(from, to, left::remove));
    return left;
  }

  /** Divides the range around a position into parts that the device takes, and returns its part. */
  private ExtentSet partAround(long position, ExtentSet uncovered) {
    long most = exposures.maxBytes();
    long start = position - (position - uncovered.startOfRange(position)) % most;
    return ExtentSet.of(start, Math.min(uncovered.nextGap(position), start + most));
  }

  /** Adds other ranges of the chunk, first those behind. Only whole pages can be gathered. */
  private void gather(List<Exposure> keys, long position, ExtentSet chosen) {
    long first = chosen.nextMember(0);
    if ((first | chosen.end()) % KernelPage.BYTES != 0) {
      return;
    }
    long chunkEnd = MappedChunk.endAround(position);
    ExtentSet others = uncovered(keys, chunkEnd - MappedChunk.BYTES, Math.min(limit, chunkEnd));
    ExtentSet.Visitor add =
        (from, to) -> {
          if ((from | to) % KernelPage.BYTES == 0
              && chosen.count() < LentRegion.MAX_EXPOSURES
              && chosen.bytes() + to - from <= exposures.maxBytes()) {
            chosen.add(from, to);
          }
        };
    others.forEach(chosen.end(), chunkEnd, add);
    others.forEach(0, first, add);
  }

  /** Exposes the rest of the needed part for one transfer. */
  private LentRegion.Exposed lendFrom(long position) {
    if (!ask.followsRounds()) {
      throw busy();
    }
    long end = Math.min(limit, TmpfsPages.up(ask.neededTo()));
    long at = extents.nextMember(Math.max(position, TmpfsPages.down(ask.neededFrom())));
    try {
      for (; at >= 0 && at < end; at = next()) {
        if (isFull()) {
          return coveredTo(at);
        }
        lend(
            at,
            Math.min(Math.min(end, endOfRange(at)), TmpfsPages.down(at) + exposures.maxBytes()));
      }
    } catch (FsException e) {
      exposures.endLoan(loan == ask.loan() ? 0 : loan); // the host returns one that it knows
      throw e;
    }
    return coveredTo(Math.max(position, ask.neededTo()));
  }

  private void lend(long from, long to) {
    loan = loan != 0 ? loan : exposures.beginLoan();
    ExtentSet range = ExtentSet.of(TmpfsPages.down(from), to);
    Access access = ask.wanted().access();
    if (!add(
        from,
        piece ->
            exposures.expose(
                new Shape(piece, range, access, false), Term.LENT, loan, slot::isDirect))) {
      throw busy();
    }
  }

  private static FsException busy() {
    return new FsException(
        Errno.EAGAIN,
        "other transfers use all memory that the home may register: raise its ulimit -l");
  }
}
