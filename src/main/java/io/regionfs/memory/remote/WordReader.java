package io.regionfs.memory.remote;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.ReadWords;
import io.regionfs.proto.WordsRead;

/**
 * Reads whose aligned words have to be whole. RDMA does not promise that: siw sends memory in
 * pieces that end at any byte, and a store between two pieces would tear a word. Here the home's
 * processor copies the words, and the copy travels.
 */
final class WordReader {
  private static final int CALL_BYTES = Payload.SHORT_BYTES;

  private WordReader() {}

  /** As {@link RemoteReader#read}. */
  static int read(Transfer transfer, long offset, long wantedEnd, Local local)
      throws RpcException, InterruptedException {
    long wordsEnd = (wantedEnd + Long.BYTES - 1) & -Long.BYTES;
    long at = offset;
    for (long from = offset & -Long.BYTES; at < wantedEnd; from += CALL_BYTES) {
      int length = (int) Math.min(CALL_BYTES, wordsEnd - from);
      try (Payload words = new Payload(length)) {
        int count = fetch(transfer, from, words);
        long end = Math.max(at, Math.min(wantedEnd, from + count));
        RawMemory.copy(words.address() + (at - from), local.address() + (at - offset), end - at);
        at = end;
        if (count < length) {
          break;
        }
      }
    }
    return (int) (at - offset);
  }

  /** Returns the number of bytes, which is less than the capacity only at the end of the file. */
  private static int fetch(Transfer transfer, long offset, Payload words)
      throws RpcException, InterruptedException {
    ReadWords.Builder ask = ReadWords.newBuilder().setOffset(offset).setLength(words.capacity());
    WordsRead reply =
        transfer.call(HomeCall.newBuilder().setReadWords(ask), words.capacity(), words).getWords();
    int count = reply.hasData() ? reply.getData().size() : reply.getLength();
    if (count < 0 || count > words.capacity() || !(reply.hasData() || words.hasMemory())) {
      throw new FsException(Errno.EPROTO, "the home claims to have sent " + count + " bytes");
    }
    if (reply.hasData()) {
      RawMemory.put(words.address(), reply.getData().toByteArray(), 0, count);
    }
    transfer.region().sizeWord(reply.getSizeWord());
    transfer.traffic().calls().read(count);
    return count;
  }
}
