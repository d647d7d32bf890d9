package io.regionfs.memory.server;

import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.LocalRegion;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.ReadWords;
import io.regionfs.proto.Reply;
import io.regionfs.proto.WordsRead;

/** Answers {@link ReadWords}. The bytes are the reply's payload, or else a part of the reply. */
final class WordReplies {
  private WordReplies() {}

  static Reply answer(LentRegion region, ReadWords ask, RpcResponder responder) {
    int length = ask.getLength();
    OffsetChecks.checkOffset(ask.getOffset());
    if (length <= 0 || length > Payload.SHORT_BYTES) {
      throw new FsException(Errno.EINVAL, "a read of " + length + " bytes");
    }
    long payload = responder.attachPayload(length);
    long target = payload != 0 ? payload : RawMemory.allocate(length);
    int count = 0;
    try {
      count = new LocalRegion(region).copyWords(ask.getOffset(), length, target);
      WordsRead.Builder read =
          WordsRead.newBuilder().setLength(count).setSizeWord(region.slot().sizeWord().get());
      if (payload == 0) {
        read.setData(UnsafeByteOperations.unsafeWrap(RawMemory.bytes(target, count)));
      }
      return Reply.newBuilder().setHome(HomeReply.newBuilder().setWords(read)).build();
    } finally {
      if (payload != 0) { // all of it is sent, and it may have another caller's bytes
        RawMemory.fill(payload + count, length - count, (byte) 0);
      } else {
        RawMemory.free(target);
      }
    }
  }
}
