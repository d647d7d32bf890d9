package io.regionfs.data;

import io.regionfs.meta.Messages;
import io.regionfs.model.RegionStat;
import io.regionfs.posix.Memory;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Ping;
import io.regionfs.proto.ShortRead;
import io.regionfs.rpc.RpcException;
import java.util.Optional;

/**
 * Reads the end of a direct region in one round trip. Only the home knows the size, so a call is
 * needed anyway, and its answer brings what one-sided reads would fetch before and after it. An
 * empty result means that the caller has to make these reads.
 */
public final class ShortReads {
  /** So many fit into one message. */
  public static final int MOST_BYTES = RemoteAppender.MAX_INLINE_BYTES;

  private ShortReads() {}

  /** Whether a read passes the end that this word shows, and begins shortly before it. */
  static boolean isShort(long sizeWord, long offset, int length) {
    return Slot.sizeOf(sizeWord) - offset < Math.min(length, MOST_BYTES);
  }

  static Optional<RegionStat> stat(Transfer transfer) throws RpcException, InterruptedException {
    return ask(transfer, 0, 0).map(reply -> Messages.regionStat(reply.getStat()));
  }

  /** Returns the number of bytes. */
  static Optional<Integer> read(Transfer transfer, long offset, int length, long target)
      throws RpcException, InterruptedException {
    return ask(transfer, offset, length)
        .map(
            reply -> {
              byte[] bytes = reply.getShortRead().getData().toByteArray();
              Memory.put(target, bytes, 0, bytes.length);
              transfer.traffic().calls().read(bytes.length);
              return bytes.length;
            });
  }

  private static Optional<HomeReply> ask(Transfer transfer, long offset, int length)
      throws RpcException, InterruptedException {
    ShortRead.Builder range = ShortRead.newBuilder().setOffset(offset).setLength(length);
    HomeReply reply =
        transfer.call(
            HomeCall.newBuilder().setStat(Ping.getDefaultInstance()).setShortRead(range), 0);
    if (!reply.hasShortRead() || reply.getShortRead().getData().size() > length) {
      return Optional.empty();
    }
    transfer.region().sizeWord(reply.getShortRead().getSizeWord());
    transfer
        .region()
        .times(
            Messages.nanos(reply.getStat().getMtime()), Messages.nanos(reply.getStat().getCtime()));
    return Optional.of(reply);
  }
}
