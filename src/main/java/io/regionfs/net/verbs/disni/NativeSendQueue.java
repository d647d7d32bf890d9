package io.regionfs.net.verbs.disni;

import static io.regionfs.net.verbs.disni.NativeVerbs.PIECE_ADDRESS;
import static io.regionfs.net.verbs.disni.NativeVerbs.PIECE_BYTES;
import static io.regionfs.net.verbs.disni.NativeVerbs.PIECE_KEY;
import static io.regionfs.net.verbs.disni.NativeVerbs.PIECE_LENGTH;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_BYTES;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_COMPARE_OR_ADD;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_FLAGS;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_ID;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_IMMEDIATE;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_OPCODE;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_PIECES;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_REMOTE_ADDRESS;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_REMOTE_KEY;
import static io.regionfs.net.verbs.disni.NativeVerbs.REQUEST_SWAP;

import com.ibm.disni.verbs.IbvSendWR;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;

/**
 * The send queue of an RDMA device. It writes the requests into memory of its own and passes them
 * to libdisni in one call. DiSNI's objects are not used, because they cannot carry the operands of
 * atomics.
 *
 * <p>Soft-iWARP corrupts a message of up to 32 bytes if its source crosses a page boundary:
 * siw_try_1seg confuses the lengths of the two parts. On iWARP, such messages are therefore posted
 * in two parts.
 */
final class NativeSendQueue implements SendQueue {
  private static final int STRIDE = REQUEST_BYTES + PIECE_BYTES;
  private static final int SHORT_BYTES = 32;

  private final long queuePair;
  private final boolean splitsShort;
  private final int inlineBytes;
  private final long requests = RawMemory.allocate(2L * DisniBatch.CAPACITY * STRIDE);

  /**
   * @param queuePair the queue pair's handle
   * @param splitsShort whether short messages must not cross page boundaries
   */
  NativeSendQueue(long queuePair, boolean splitsShort, int inlineBytes) {
    this.inlineBytes = inlineBytes;
    this.queuePair = queuePair;
    this.splitsShort = splitsShort;
  }

  @Override
  public int operations(int depth) {
    return splitsShort ? depth / 2 : depth;
  }

  @Override
  public void post(DisniBatch batch, long id) throws IOException {
    int count = 0;
    for (int i = 0; i < batch.requests(); i++) {
      int length = batch.length[i];
      int first = splitsShort && length <= SHORT_BYTES ? bytesInPage(batch, i) : length;
      int flags = batch.flags(i) | (goesInline(batch, i) ? IbvSendWR.IBV_SEND_INLINE : 0);
      if (first < length) {
        put(count++, batch, i, 0, first, flags & ~IbvSendWR.IBV_SEND_SIGNALED, id);
        put(count++, batch, i, first, length - first, flags, id);
      } else {
        put(count++, batch, i, 0, length, flags, id);
      }
    }
    NativeVerbs.postSend(queuePair, requests, count);
  }

  /** Inline bytes are copied at once. A fenced write may send what an earlier read will fetch. */
  private boolean goesInline(DisniBatch batch, int i) {
    return batch.opcode[i] == IbvSendWR.IBV_WR_RDMA_WRITE
        && batch.length[i] <= inlineBytes
        && (batch.flags(i) & IbvSendWR.IBV_SEND_FENCE) == 0;
  }

  /** How many bytes of operation {@code i} are in the first page of its source. */
  private static int bytesInPage(DisniBatch batch, int i) {
    long source =
        batch.opcode[i] == IbvSendWR.IBV_WR_RDMA_READ
            ? batch.remoteAddress[i]
            : batch.localAddress[i];
    return Math.min(batch.length[i], KernelPage.BYTES - (int) (source & (KernelPage.BYTES - 1)));
  }

  private void put(int index, DisniBatch batch, int i, int from, int length, int flags, long id) {
    long request = requests + (long) index * STRIDE;
    RawMemory.putLong(request + REQUEST_ID, id);
    RawMemory.putInt(request + REQUEST_OPCODE, batch.opcode[i]);
    RawMemory.putInt(request + REQUEST_FLAGS, flags);
    RawMemory.putLong(request + REQUEST_REMOTE_ADDRESS, batch.remoteAddress[i] + from);
    RawMemory.putInt(request + REQUEST_REMOTE_KEY, batch.remoteKey[i]);
    RawMemory.putInt(request + REQUEST_IMMEDIATE, 0);
    RawMemory.putLong(request + REQUEST_COMPARE_OR_ADD, batch.compareAdd[i]);
    RawMemory.putLong(request + REQUEST_SWAP, batch.swap[i]);
    RawMemory.putInt(request + REQUEST_PIECES, 1);
    RawMemory.putInt(request + REQUEST_PIECES + Integer.BYTES, 0);
    long piece = request + REQUEST_BYTES;
    RawMemory.putLong(piece + PIECE_ADDRESS, batch.localAddress[i] + from);
    RawMemory.putInt(piece + PIECE_LENGTH, length);
    RawMemory.putInt(piece + PIECE_KEY, batch.localKey[i]);
  }

  @Override
  public void free() {
    RawMemory.free(requests);
  }
}
