package io.regionfs.memory.remote;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.memory.SlotLayout;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.TransferException;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes the bytes that programs have changed in mapped pages, in as few batches as possible. It
 * writes only within the size and does not change the size. If the region shrinks meanwhile, it
 * repeats the write for the part that is left.
 *
 * <p>Each run is a one-sided write, unless the runs outnumber their pages. Such <em>scattered</em>
 * bytes go to the home as whole pages with a mask. So do {@linkplain ChangedBytes#areWholeWords
 * whole words}.
 */
final class RemotePageWriter {
  private final RemoteWriter writer;

  RemotePageWriter(RemoteWriter writer) {
    this.writer = writer;
  }

  /** Whether the home has to apply a mask to some of these pages. */
  static boolean needsMask(RemoteRegionState region, long offset, ChangedBytes changed) {
    return keepsWordsWhole(region, changed)
        || (changed.hasGaps()
            && changed.stretches(offset).stream()
                .anyMatch(one -> isScattered(region, offset, one)));
  }

  /** A program that lends its memory takes only one-sided writes. */
  private static boolean keepsWordsWhole(RemoteRegionState region, ChangedBytes changed) {
    return changed.areWholeWords() && region.takesMasks();
  }

  private static boolean isScattered(RemoteRegionState region, long offset, ChangedBytes stretch) {
    long pages =
        (offset + stretch.last() - 1) / KernelPage.BYTES
            - (offset + stretch.first()) / KernelPage.BYTES
            + 1;
    return region.takesMasks() && stretch.hasMoreRunsThan(pages);
  }

  /**
   * One attempt.
   *
   * @param offset where in the region the pages begin
   * @param local where in memory they begin
   */
  void overwrite(Transfer transfer, long offset, ChangedBytes changed, Local local)
      throws TransferException, RpcException, InterruptedException {
    long word = transfer.region().sizeWord();
    boolean done = false;
    while (!done) {
      long end = offset + changed.last();
      if (word == SlotLayout.UNKNOWN || end > SlotLayout.sizeOf(word)) {
        word = transfer.refreshTo(end);
      }
      long seen = overwrite(transfer, word, offset, changed, local);
      done = SlotLayout.epochOf(seen) == SlotLayout.epochOf(word);
      word = seen;
    }
  }

  /**
   * Returns the size word found last. If its epoch is not that of {@code word}, the write must be
   * repeated.
   */
  private long overwrite(
      Transfer transfer, long word, long offset, ChangedBytes changed, Local local)
      throws TransferException, RpcException, InterruptedException {
    long end = Math.min(offset + changed.last(), SlotLayout.sizeOf(word));
    long from = offset + changed.first();
    if (from >= end) {
      return word;
    }
    List<ChangedBytes> stretches = changed.stretches(offset);
    if (transfer.region().isWrittenByHome()
        || keepsWordsWhole(transfer.region(), changed)
        || (stretches.size() == 1 && isScattered(transfer.region(), offset, changed))) {
      ForwardedWriter.overwrite(transfer, offset, changed, local);
      return word;
    }
    ExposureMap map = writer.writable(transfer, from, end, end);
    if (map == null) {
      return transfer.region().isWrittenByHome()
          ? overwrite(transfer, word, offset, changed, local)
          : writer.otherWord(transfer, word);
    }
    transfer.clear();
    List<ChangedBytes> scattered = new ArrayList<>();
    for (ChangedBytes stretch : stretches) {
      if (isScattered(transfer.region(), offset, stretch)) {
        scattered.add(stretch);
      } else {
        addRuns(transfer, map, offset, stretch.within(0, (int) (end - offset)), local);
      }
    }
    writer.stamp(transfer);
    transfer.readSlot();
    transfer.execute(end - from);
    long seen = transfer.slotRead();
    for (ChangedBytes stretch : scattered) {
      ForwardedWriter.overwrite(transfer, offset, stretch, local);
    }
    return seen;
  }

  private static void addRuns(
      Transfer transfer, ExposureMap map, long offset, ChangedBytes changed, Local local)
      throws TransferException, InterruptedException {
    for (int start = changed.first(), end;
        start < changed.last();
        start = changed.nextChanged(end)) {
      end = changed.runEnd(start);
      transfer.store(map, offset + start, offset + end, local.plus(start));
    }
  }
}
