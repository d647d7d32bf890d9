package io.regionfs.fs.pages;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.PageDigest;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WrittenRanges.Range;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.LongStream;

/**
 * One search for the kernel's pages that differ from the file. It compares the digests of what the
 * kernel has got with those that the home makes, so no page crosses the network. For one thread.
 */
final class OutdatedPages {
  private static final int PAGE = KernelPage.BYTES;
  private static final int WINDOW = PageDigest.WINDOW_BYTES;

  /** Up to so many bytes are visited without asking which of them have pages. */
  private static final long FEW_BYTES = 16L * WINDOW;

  private final InodePages pages;
  private final Region region;
  private final IntFunction<TransferBuffer> buffers;
  private final PageDigest digest = new PageDigest(PAGE);

  /** All of them are whole pages. */
  private final ExtentSet suspected = new ExtentSet();

  private final ExtentSet equal = new ExtentSet();
  private final ExtentSet outdated = new ExtentSet();

  private OutdatedPages(InodePages pages, Region region, IntFunction<TransferBuffer> buffers) {
    this.pages = pages;
    this.region = region;
    this.buffers = buffers;
  }

  /**
   * Afterwards, no page of the ranges lacks a change from before the call. Waits as {@link
   * PageDropper#dropPages} does. Returns an estimate of the bytes that were dropped.
   */
  static long drop(
      InodePages pages, List<Range> ranges, Region region, IntFunction<TransferBuffer> buffers) {
    return ranges.isEmpty() ? 0 : new OutdatedPages(pages, region, buffers).drop(ranges);
  }

  private long drop(List<Range> ranges) {
    ranges.forEach(range -> addPages(suspected, range.from(), range.to()));
    long began = pages.nextTime();
    // First: a request that ends leaves its record.
    List<Range> busy = pages.requestsInProgress();
    windows().forEach(this::compare);
    if (!pages.areAllRecorded()) {
      suspected.forEach(
          0, Long.MAX_VALUE, (from, to) -> equal.gaps(from, to).forEach(from, to, outdated::add));
    }
    long bytes = Math.min(outdated.bytes(), Math.max(0, pages.keptBytes() - equal.bytes()));
    for (Range request : busy) {
      suspected.forEach(request.from(), request.to(), (from, to) -> addPages(outdated, from, to));
    }
    pages.dropStale(Range.listOf(outdated));
    if (ranges.contains(Range.ALL)) {
      pages.onUnrecordedDropped(began);
    }
    return bytes;
  }

  private static void addPages(ExtentSet set, long from, long to) {
    set.add(from & -PAGE, to >= Region.MAX_SIZE ? Long.MAX_VALUE : (to + PAGE - 1) & -PAGE);
  }

  /** The offsets of the windows that may have suspected pages. */
  private LongStream windows() {
    LongStream offsets =
        suspected.bytes() <= FEW_BYTES
            ? Range.listOf(suspected).stream()
                .flatMapToLong(range ->
                    LongStream.iterate(
                        range.from() & -WINDOW, at -> at < range.to(), at -> at + WINDOW))
            : LongStream.of(pages.recordedGroups()).map(page -> page * PAGE & -WINDOW);
    return offsets.sorted().distinct();
  }

  private void compare(long window) {
    long[] kept = new long[WINDOW / PAGE];
    BitSet recorded = new BitSet();
    suspected.forEach(
        window,
        window + WINDOW,
        (from, to) ->
            pages.digestsOf(
                from / PAGE,
                to / PAGE,
                digest,
                (page, found) -> {
                  int i = (int) (page - window / PAGE);
                  recorded.set(i);
                  kept[i] = found;
                }));
    if (recorded.isEmpty()) {
      return;
    }
    long[] atHome =
        region.digests(window, PAGE, recorded).orElseGet(() -> digestsMadeHere(window, recorded));
    for (int i = recorded.nextSetBit(0); i >= 0; i = recorded.nextSetBit(i + 1)) {
      long start = window + (long) i * PAGE;
      boolean same = kept[i] != PageDigest.NONE && kept[i] == atHome[i];
      (same ? equal : outdated).add(start, start + PAGE);
    }
  }

  /** From a program's memory, pages with twins are fetched, and the others count as changed. */
  private long[] digestsMadeHere(long offset, BitSet wanted) {
    if (!pages.isWritable()) {
      return new long[wanted.length()];
    }
    try (TransferBuffer buffer = buffers.apply(PageDigest.BUFFER_BYTES)) {
      return digest.read(region, offset, wanted, buffer);
    }
  }
}
