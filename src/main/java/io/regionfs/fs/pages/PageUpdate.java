package io.regionfs.fs.pages;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WrittenRanges;
import io.regionfs.memory.WrittenRanges.Range;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The one way in which the kernel's pages of a file are brought up to date. The home names the
 * ranges that were written since the last update, and of these the {@link OutdatedPages} are
 * dropped. If the home cannot prove that its log is complete, all pages are in question.
 *
 * <p>Thread-safe: if two updates of a file run at once, either result is true.
 */
public final class PageUpdate {
  /** By then the one-sided writes have ended that share the times of an earlier one. */
  private static final long SETTLING_NANOS = Duration.ofMillis(10).toNanos();

  /** About what it costs a program to fetch dropped pages again. */
  private static final long FAULT_NANOS_PER_BYTE = 1;

  /** When the home is asked for its log. */
  public enum When {
    /** If the size or the times have changed. */
    CHANGED,
    /** Also once more a little later, for a write that has left the times as they were. */
    POLLED,
    /** Stores by passthrough and the writes of a host that has died leave no times. */
    ALWAYS
  }

  /** What happens if all pages are in question. */
  public enum Unlogged {
    COMPARE,
    /** For a caller that comes too often to compare all pages each time. */
    DROP
  }

  /**
   * The file before its outdated pages were dropped.
   *
   * @param version see {@link Region#changesSince}
   * @param changedNanos when these times were first seen
   * @param settled whether the log was read long enough after that
   */
  record Seen(List<RegionStat> parts, List<Long> version, long changedNanos, boolean settled) {
    long size() {
      return parts.get(0).size();
    }
  }

  private final LongSupplier nanos;
  private final IntFunction<TransferBuffer> buffers;

  /**
   * @param buffers makes one of a capacity in bytes
   */
  public PageUpdate(LongSupplier nanos, IntFunction<TransferBuffer> buffers) {
    this.nanos = nanos;
    this.buffers = buffers;
  }

  /** Waits as {@link PageDropper#dropPages} does. Returns what the update costs, in nanoseconds. */
  public long run(InodePages pages, Region region, When when, Unlogged unlogged) {
    return run(pages, region, pages.lastUpdate(), when, unlogged);
  }

  /**
   * Has the home log the changes from now on, for pages that need no comparison.
   *
   * @param areCurrent whether no other host can have written the file since they were read
   */
  public void begin(InodePages pages, Region region, BooleanSupplier areCurrent) {
    List<RegionStat> parts = region.statOfEachPart();
    List<Long> version = region.changesSince(List.of()).version();
    if (areCurrent.getAsBoolean()) {
      pages.onUpdated(new Seen(parts, version, nanos.getAsLong(), true));
    }
  }

  /**
   * For the first open that can store, which no program has returned from yet. Afterwards, each
   * page in the kernel is up to date and has a twin.
   *
   * @param cached where the kernel probably has pages; all others are dropped
   */
  public void runToStore(InodePages pages, Region region, ExtentSet cached) {
    pages.onInherited();
    List<Range> busy = pages.requestsInProgress(); // their pages may still get other bytes
    PageAdoption.run(pages, cached, pages::adoptTwins);
    pages.dropStale(busy);
    pages.forgetDigests();
    var _ = run(pages, region, null, When.ALWAYS, Unlogged.COMPARE);
  }

  private long run(
      InodePages pages, Region region, @Nullable Seen last, When when, Unlogged unlogged) {
    List<RegionStat> parts = region.statOfEachPart();
    long start = nanos.getAsLong();
    Seen same = last != null && parts.equals(last.parts()) ? last : null;
    boolean settled = same != null && start - same.changedNanos() >= SETTLING_NANOS;
    if (same != null
        && when != When.ALWAYS
        && (when == When.CHANGED || same.settled() || !settled)) {
      return 0;
    }
    WrittenRanges writtenRanges = region.changesSince(last == null ? List.of() : last.version());
    Seen next =
        new Seen(
            parts, writtenRanges.version(), same == null ? start : same.changedNanos(), settled);
    List<Range> ranges = last == null ? null : writtenRanges.ranges();
    long droppedBytes = 0;
    if (pages.hasRefusedStores() || (ranges == null && unlogged == Unlogged.DROP)) {
      pages.dropStale(List.of(Range.ALL));
    } else {
      if (last != null && last.size() != next.size()) {
        pages.dropStale(List.of(new Range(Math.min(last.size(), next.size()), Long.MAX_VALUE)));
      }
      if (ranges == null) {
        PageAdoption.run(pages, pages.earlierPages(), pages::adoptDigests);
        pages.forgetEarlierPages();
      }
      droppedBytes =
          OutdatedPages.drop(pages, ranges == null ? List.of(Range.ALL) : ranges, region, buffers);
    }
    pages.onUpdated(next);
    return nanos.getAsLong() - start + droppedBytes * FAULT_NANOS_PER_BYTE;
  }
}
