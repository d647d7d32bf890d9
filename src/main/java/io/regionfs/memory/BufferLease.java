package io.regionfs.memory;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.WrittenRanges.Range;
import java.time.Instant;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The write lease of one region in its buffering mode (decision 89). Its holder may answer writes
 * before the region has them. The lease's number stands in the slots of the primary and the
 * backups, and everybody else who meets it has the lease recalled first.
 *
 * <p>Operations under a lease that has ended fail with ENOLCK.
 */
public interface BufferLease {
  /** In place of a number: the operation needs no lease, or the region has none. */
  long NONE = 0;

  /** Replaces a lease whose buffer is lost, until the file has been marked. Nobody holds it. */
  long VOID = 1;

  /** The low bits of a number are random. The 24 bits above them name the holder. */
  int RANDOM_BITS = 39;

  /** {@link #NONE} if the node's id does not fit. */
  static long newNumber(NodeId holder, RandomGenerator random) {
    long number = (long) holder.value() << RANDOM_BITS | random.nextLong(1L << RANDOM_BITS);
    return number > 0 && holderOf(number).equals(holder) ? number : NONE;
  }

  static NodeId holderOf(long number) {
    return new NodeId((int) (number >>> RANDOM_BITS));
  }

  /**
   * Returns the region's size and times, which only the holder changes from now on; null if the
   * lease is refused. {@link #giveBack} has to follow, also after a refusal or a failure.
   *
   * @param withBackups whether the file may be written behind although it has backups
   */
  @Nullable RegionStat take(boolean withBackups);

  /** Gives ranges memory at all replicas. It stays until the lease ends. ENOSPC, EDQUOT. */
  Reserved reserve(List<Range> ranges);

  /**
   * @param held the ranges with memory around those that were asked for
   * @param fresh the parts of them that were holes before
   */
  record Reserved(List<Range> held, List<Range> fresh) {}

  /**
   * Ends the lease, and frees the memory beyond the size. Does nothing if it has ended.
   *
   * @param writtenAt when the last buffered write was made; null: there was none
   */
  void giveBack(@Nullable Instant writtenAt);
}
