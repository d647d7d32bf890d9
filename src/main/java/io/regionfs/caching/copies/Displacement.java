package io.regionfs.caching.copies;

import static io.regionfs.caching.copies.CachedPiece.EXPECTED_NANOS;
import static io.regionfs.caching.copies.CachedPiece.bytesOf;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.base.model.InodeId;
import io.regionfs.caching.copies.PieceClaim.Reason;
import io.regionfs.memory.store.SpareRegions;
import io.regionfs.memory.store.files.TmpfsPages;
import java.io.IOException;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides which pieces a {@link PieceClaim} may displace, and gives it their memory. Guarded by the
 * monitor of the {@link CopyTable}.
 */
final class Displacement {
  private final SpareRegions spare;
  private final CopyTable table;
  private final CopyBudget budget;
  private final EvictionOrder order;
  private final CachedCopy.Owner owner;

  Displacement(SpareRegions spare, CopyTable table, CopyBudget budget, CachedCopy.Owner owner) {
    this.spare = spare;
    this.table = table;
    this.budget = budget;
    this.order = table.order();
    this.owner = owner;
  }

  /**
   * As {@link CachedCopies#admit}.
   *
   * @param freeing gets what the caller has to run without the monitor
   */
  @Nullable CachedCopy admit(
      PieceClaim claim, CachedCopy.@Nullable OfCache cached, List<Runnable> freeing)
      throws IOException {
    InodeId inode = claim.file().inode();
    CachedCopy copy = table.find(inode);
    if (table.isClosed()
        || (copy != null && !copy.isOf(claim.file()))
        || (copy == null && (table.isLeaving(inode) || HeapLimit.ofProcess().isFull()))
        || !makeRoom(claim, copy, cached, freeing)) {
      return null;
    }
    long now = spare.environment().nanos();
    if (copy == null) {
      copy = new CachedCopy(owner, claim.file(), cached, spare.newRegion(inode));
      copy.renewedNanos = now;
      table.add(copy);
    }
    copy.usedNanos = now;
    if (claim.ticket() != 0) {
      copy.askedForBy(claim.ticket());
    } else if (claim.end() - claim.first() > 1) {
      order.onBatch(CachedCopy.startOf(claim.end() - claim.first()));
    }
    for (int index = claim.first(); index < claim.end(); index++) {
      CachedPiece piece = copy.piece(index);
      if (piece != null) {
        order.used(piece);
        continue;
      }
      piece = copy.admit(index, expectedBytes(claim.file(), index, cached));
      piece.duplicate = cached != null && cached.duplicate();
      piece.atKeeper = cached != null && cached.atKeeper();
      piece.unreadBytes = claim.ticket() != 0 ? 0 : (int) Math.min(piece.length(), piece.bytes());
      piece.expectedUntilNanos = now + (claim.reason() == Reason.AHEAD ? EXPECTED_NANOS : 0);
      budget.add(piece.bytes());
      order.added(piece, claim.ticket() != 0);
    }
    return copy;
  }

  /** A piece takes at least one page, and none for its holes. */
  private static long expectedBytes(
      Attributes file, int index, CachedCopy.@Nullable OfCache cached) {
    long start = CachedCopy.startOf(index);
    int length = CachedCopy.lengthOf(file, index);
    return cached == null || cached.holes().isEmpty()
        ? TmpfsPages.up(length)
        : TmpfsPages.up(Math.max(1, cached.holes().dataIn(start, start + length).bytes()));
  }

  private boolean makeRoom(
      PieceClaim claim,
      @Nullable CachedCopy own,
      CachedCopy.@Nullable OfCache cached,
      List<Runnable> freeing) {
    long more = 0;
    for (int index = claim.first(); index < claim.end(); index++) {
      CachedPiece piece = own == null ? null : own.piece(index);
      more += piece == null ? expectedBytes(claim.file(), index, cached) : 0;
      if (more > budget.roomBytes() || (piece != null && piece.is(CachedPiece.State.EVICTED))) {
        return false;
      }
    }
    long needed = more == 0 ? 0 : budget.excessBytes() + more;
    if (needed > 0 && cached != null && cached.atKeeper() && claim.ticket() == 0) {
      // A keeper needs no reason and no credit to displace what other hosts keep.
      long now = spare.environment().nanos();
      List<CachedPiece> duplicates =
          order.duplicates(needed, one -> one.isExpected(now) || claim.includes(one));
      if (bytesOf(duplicates) >= needed) {
        return table.evict(duplicates, own, freeing) >= needed;
      }
    }
    boolean only = cached != null && !cached.duplicate();
    List<CachedPiece> victims = needed <= 0 ? List.of() : victims(claim, needed, only);
    return bytesOf(victims) >= needed
        && (claim.reason() == Reason.NEEDED || table.credit().covers(victims))
        && table.evict(victims, own, freeing) >= needed;
  }

  /**
   * @param only whether the pieces would be the cluster's only ones of a file with an origin
   */
  private List<CachedPiece> victims(PieceClaim claim, long needed, boolean only) {
    if (claim.ticket() == 0) {
      long now = spare.environment().nanos();
      return claim.reason() == Reason.TOUCHED || needed > budget.droppableBytes()
          ? List.of()
          : order.victims(needed, one -> false, one -> one.isExpected(now));
    }
    Predicate<CachedPiece> ofPrefetch = one -> one.copy.ticket() == claim.ticket();
    List<CachedPiece> victims = order.victims(needed, ofPrefetch.or(claim::includes), one -> false);
    return bytesOf(victims) >= needed || !only
        ? victims
        : order.victims(
            needed, ofPrefetch.and(one -> !one.duplicate).or(claim::includes), one -> false);
  }
}
