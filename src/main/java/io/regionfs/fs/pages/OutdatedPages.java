package io.regionfs.fs.pages;

import io.regionfs.data.Changes.Range;
import io.regionfs.data.PageDigest;
import io.regionfs.data.Region;
import io.regionfs.data.Regions;
import io.regionfs.data.TransferBuffer;
import io.regionfs.posix.KernelPage;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.LongStream;

/**
 * One search for the kernel's pages that differ from the file. It compares the digests of what the
 * kernel has got with those that the home makes, so no page crosses the network. For one thread.
 */
public final class OutdatedPages {
  private static final int PAGE = KernelPage.BYTES;
  private static final int WINDOW_PAGES = PageDigest.WINDOW_BYTES / PAGE;

  /** Up to so many windows are visited without asking which of them have pages. */
  private static final int FEW_WINDOWS = 16;

  /** With more gaps between the pages, one notice for all is cheaper than one for each. */
  private static final int MOST_GAPS = 4096;

  private final InodePages pages;
  private final Region region;
  private final Regions buffers;
  private final PageDigest digest = new PageDigest(PAGE);

  /** Both in ascending order. */
  private final List<Range> equal = new ArrayList<>();

  private final List<Range> different = new ArrayList<>();

  private OutdatedPages(InodePages pages, Region region, Regions buffers) {
    this.pages = pages;
    this.region = region;
    this.buffers = buffers;
  }

  /**
   * Afterwards, no page of the range lacks a change from before the call. Waits as {@link
   * PageDropper#dropPages} does. Returns an estimate of the bytes that were dropped.
   */
  public static long drop(InodePages pages, Range range, Region region, Regions buffers) {
    return new OutdatedPages(pages, region, buffers).drop(range);
  }

  private long drop(Range range) {
    long began = pages.nextTime();
    List<Range> reading = pages.readsInProgress(); // first: a READ that ends leaves its record
    long first = range.from() / PAGE;
    long end = (range.to() - 1) / PAGE + 1;
    for (long window : windows(first, end)) {
      compare(Math.max(first, window * WINDOW_PAGES), Math.min(end, (window + 1) * WINDOW_PAGES));
    }
    boolean allDiffer = equal.isEmpty() && different.size() > MOST_GAPS;
    List<Range> outdated = pages.areAllRecorded() && !allDiffer ? different : gapsIn(range);
    long bytes = Math.min(bytesOf(outdated), Math.max(0, pages.keptBytes() - bytesOf(equal)));
    List<Range> stale = new ArrayList<>(outdated);
    for (Range read : reading) {
      if (read.overlaps(range)) {
        stale.add(new Range(Math.max(read.from(), first * PAGE), Math.min(read.to(), range.to())));
      }
    }
    pages.dropStale(stale);
    if (range.equals(Range.ALL)) {
      pages.onUnrecordedDropped(began);
    }
    return bytes;
  }

  private long[] windows(long first, long end) {
    long from = first / WINDOW_PAGES;
    long to = (end - 1) / WINDOW_PAGES + 1;
    return to - from <= FEW_WINDOWS
        ? LongStream.range(from, to).toArray()
        : LongStream.of(pages.recordedGroups())
            .map(page -> page / WINDOW_PAGES)
            .filter(window -> window >= from && window < to)
            .sorted()
            .distinct()
            .toArray();
  }

  private void compare(long first, long end) {
    long[] kept = new long[(int) (end - first)];
    BitSet recorded = new BitSet();
    for (int i = 0; i < kept.length; i++) {
      OptionalLong found = pages.digestOf(first + i, digest);
      recorded.set(i, found.isPresent());
      kept[i] = found.orElse(PageDigest.NONE);
    }
    if (recorded.isEmpty()) {
      return;
    }
    long[] atHome =
        region
            .digests(first * PAGE, PAGE, recorded)
            .orElseGet(() -> digestsOfOldHome(first * PAGE, recorded));
    recorded.stream()
        .forEach(
            i ->
                add(
                    kept[i] != PageDigest.NONE && kept[i] == atHome[i] ? equal : different,
                    first + i));
  }

  /** From a home of 0.7.0, pages with twins are fetched, and the others count as changed. */
  private long[] digestsOfOldHome(long offset, BitSet wanted) {
    if (!pages.isWritable()) {
      return new long[wanted.length()];
    }
    try (TransferBuffer buffer = buffers.newBuffer(PageDigest.BUFFER_BYTES)) {
      return digest.read(region, offset, wanted, buffer);
    }
  }

  private static void add(List<Range> ranges, long page) {
    long from = page * PAGE;
    boolean continues = !ranges.isEmpty() && ranges.get(ranges.size() - 1).to() == from;
    ranges.add(new Range(continues ? ranges.remove(ranges.size() - 1).from() : from, from + PAGE));
  }

  /** All of a range but its equal pages. */
  private List<Range> gapsIn(Range range) {
    List<Range> gaps = new ArrayList<>();
    long at = range.from() / PAGE * PAGE;
    for (Range same : equal.size() > MOST_GAPS ? List.<Range>of() : equal) {
      gaps.add(new Range(at, same.from()));
      at = same.to();
    }
    gaps.add(new Range(at, range.to()));
    gaps.removeIf(gap -> gap.from() >= gap.to());
    return gaps;
  }

  private static long bytesOf(List<Range> ranges) {
    return ranges.stream().mapToLong(range -> range.to() - range.from()).sum();
  }
}
