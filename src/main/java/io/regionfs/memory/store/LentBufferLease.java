package io.regionfs.memory.store;

import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.WrittenRanges.Range;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The primary's side of a {@link BufferLease}. All its state is in the region's slot, so it
 * outlives the process. {@link LayoutFence} keeps other operations out, and {@link BufferRecalls}
 * ends it.
 *
 * @param layoutVersion that the holder knows
 */
public record LentBufferLease(LentRegion region, long number, long layoutVersion)
    implements BufferLease {
  /**
   * The new epoch comes last. So no answer to a call has told it to anybody, and a one-sided writer
   * that has missed the number finds the epoch changed, and writes again.
   */
  @Override
  public @Nullable RegionStat take(boolean withBackups) {
    if (!isPossible(withBackups) || !region.changes().replaceBufferLease(NONE, number)) {
      return null;
    }
    region.layoutFence().awaitEarlierOperations();
    if (!isPossible(withBackups)) {
      return null;
    }
    region.beginEpoch();
    return region.stat();
  }

  /** Neither the kernel nor a program of the library would look at the slot. */
  private boolean isPossible(boolean withBackups) {
    return !region.slot().isDirect()
        && !region.words().isExposedToPrograms()
        && !region.appendTurn().isTaken()
        && region.slot().leastLayout() <= layoutVersion
        && (withBackups || !region.changes().areCopiesWanted());
  }

  @Override
  public Reserved reserve(List<Range> ranges) {
    ranges.forEach(range -> OffsetChecks.checkAllocation(range.from(), range.to() - range.from()));
    return region.layoutFence().pass(layoutVersion, number, () -> allocate(ranges));
  }

  private Reserved allocate(List<Range> ranges) {
    List<Range> fresh = region.holesIn(ranges);
    region.changes().reserveAhead(ranges);
    return new Reserved(region.memoryAround(ranges), fresh);
  }

  @Override
  public void giveBack(@Nullable Instant writtenAt) {
    if (writtenAt != null) {
      region.lentSlot().setWrittenAt(writtenAt, number);
    }
    var _ = region.changes().replaceBufferLease(number, NONE);
  }
}
