package io.regionfs.data;

import io.regionfs.data.Transfer.Local;
import io.regionfs.rpc.RpcException;
import io.regionfs.verbs.TransferException;

/**
 * Writes the bytes that programs have changed in mapped pages, in as few batches as possible. It
 * writes only within the size and does not change the size. If the region shrinks meanwhile, it
 * repeats the write for the part that is left.
 */
final class RemotePageWriter {
  private final RemoteWriter writer;

  RemotePageWriter(RemoteWriter writer) {
    this.writer = writer;
  }

  /**
   * One attempt.
   *
   * @param offset where in the region the pages begin
   * @param local where in memory they begin
   */
  void overwrite(Transfer transfer, long offset, PageRuns runs, Local local)
      throws TransferException, RpcException, InterruptedException {
    long word = transfer.region().sizeWord();
    boolean done = false;
    while (!done) {
      long end = offset + runs.last();
      if (word == RemoteRegionState.UNKNOWN || end > Slot.sizeOf(word)) {
        word = transfer.refreshTo(end);
      }
      long seen = overwrite(transfer, word, offset, runs, local);
      done = Slot.epochOf(seen) == Slot.epochOf(word);
      word = seen;
    }
  }

  /**
   * Returns the size word found last. If its epoch is not that of {@code word}, the write must be
   * repeated.
   */
  private long overwrite(Transfer transfer, long word, long offset, PageRuns runs, Local local)
      throws TransferException, RpcException, InterruptedException {
    long end = Math.min(offset + runs.last(), Slot.sizeOf(word));
    long from = offset + runs.first();
    if (from >= end) {
      return word;
    }
    if (transfer.region().isWrittenByHome()) {
      ForwardedWriter.overwrite(transfer, offset, runs, local);
      return word;
    }
    ExposureMap map = writer.writable(transfer, from, end, end);
    if (map == null) {
      return transfer.region().isWrittenByHome()
          ? overwrite(transfer, word, offset, runs, local)
          : writer.otherWord(transfer, word);
    }
    transfer.clear();
    for (int run = 0; run < runs.size(); run++) {
      long start = offset + runs.start(run);
      long stop = Math.min(end, offset + runs.end(run));
      if (start < stop) {
        Local bytes = new Local(local.address() + runs.start(run), local.key());
        transfer.store(map, start, stop, bytes);
      }
    }
    writer.stamp(transfer);
    transfer.readSlot();
    transfer.execute(end - from);
    return transfer.slotRead();
  }
}
