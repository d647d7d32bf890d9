package io.regionfs.memory.remote;

import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.memory.SlotLayout;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.TransferException;

/**
 * Reads from a region whose home is another host. If the whole range is exposed already, one batch
 * reads the slot and the data.
 *
 * <p>The batch reads only bytes below a size that was known before it began, so these were in
 * place. Its slot shows whether that size is still of the present epoch. An epoch never comes back,
 * so it does not matter whether the slot or the data is read first, and lanes need no order.
 *
 * <p>If the home reports a hole, it is a hole only below a size that was read before asking the
 * home. Beyond that size, a writer may have stored bytes and moved the size since.
 *
 * <p>The size in the slot of a direct region is a lower bound. Before a read ends at that size,
 * this class asks the home, which updates the slot.
 */
final class RemoteReader {
  private RemoteReader() {}

  /**
   * Returns the number of bytes read. It is less than the length of the range only at the end of
   * the file.
   *
   * @param wantedEnd where the range ends
   */
  static int read(Transfer transfer, long offset, long wantedEnd, Local local)
      throws TransferException, RpcException, InterruptedException {
    RemoteRegionState region = transfer.region();
    long word = region.sizeWord();
    boolean fresh = false; // whether the word was read after this call began
    while (true) {
      long end = Math.min(wantedEnd, endOf(word));
      ExposureMap map = transfer.exposures();
      boolean known =
          offset < end && !SlotLayout.mayGoOn(word, wantedEnd) && map.covers(offset, end, false);
      if (!fresh && !known) {
        word = transfer.refreshTo(wantedEnd);
        fresh = true;
        continue;
      }
      if (offset >= end) {
        return 0;
      }
      if (!map.covers(offset, end, false)) {
        map = transfer.expose(offset, end, end, false);
      }
      transfer.clear();
      transfer.readSlot();
      transfer.fetch(map, offset, end, local);
      long now = transfer.slotRead();
      long newEnd = Math.min(wantedEnd, endOf(now));
      boolean sameEpoch = SlotLayout.epochOf(now) == SlotLayout.epochOf(word);
      if (sameEpoch && (fresh || newEnd <= end)) {
        return (int) (end - offset);
      }

      word = now;
      fresh = !SlotLayout.mayGoOn(now, wantedEnd);
    }
  }

  private static long endOf(long word) {
    return word == SlotLayout.UNKNOWN ? 0 : SlotLayout.sizeOf(word);
  }
}
