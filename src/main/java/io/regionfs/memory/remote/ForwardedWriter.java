package io.regionfs.memory.remote;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Staged;
import io.regionfs.proto.Store;

/**
 * Writes that the home carries out: those that may move the end of a direct region, because the
 * home's kernel may move it too, those with a mask, and all to a region of which other hosts have
 * copies. A few bytes are part of the call. More bytes are first written one-sided into memory that
 * the home provides for them.
 */
final class ForwardedWriter {
  /** Most bytes that one call writes. An append is always one call, however long. */
  private static final int CHUNK_BYTES = 1 << 20;

  /** The messages of such a call are sent together, so it takes one round trip. */
  static final int MOST_INLINE_BYTES = 256 << 10;

  /** The mask of so many bytes fits one message. */
  private static final int MASKED_BYTES = 192 << 10;

  private ForwardedWriter() {}

  /**
   * One attempt, which may be repeated.
   *
   * @param floor the times of the write are later than this time word
   */
  static void write(Transfer transfer, long offset, int length, Local local, long floor)
      throws TransferException, RpcException, InterruptedException {
    for (int done = 0; done < length; ) {
      int bytes = Math.min(CHUNK_BYTES, length - done);
      Local part = local.plus(done);
      boolean isInline =
          bytes
              <= (transfer.region().isWrittenByHome()
                  ? RemoteAppender.MAX_INLINE_BYTES
                  : MOST_INLINE_BYTES);
      Store.Builder store = Store.newBuilder().setOffset(offset + done);
      if (floor > transfer.region().ctimeNanos()) {
        store.setNotBefore(floor);
      }
      HomeReply reply = store(transfer, store, bytes, part, isInline);
      transfer.region().setMayHaveHoles(!reply.getAppend().getHadMemory());
      done += bytes;
    }
  }

  /** As {@link #write}, but nothing is written beyond the size. */
  static void overwrite(Transfer transfer, long offset, int length, Local local)
      throws TransferException, RpcException, InterruptedException {
    overwrite(transfer, offset, ChangedBytes.whole(length), local);
  }

  /** As {@link RemotePageWriter#overwrite}. One attempt, which may be repeated. */
  static void overwrite(Transfer transfer, long offset, ChangedBytes changed, Local local)
      throws TransferException, RpcException, InterruptedException {
    for (ChangedBytes stretch : changed.stretches(offset)) {
      int step = stretch.hasGaps() ? MASKED_BYTES : CHUNK_BYTES;
      overwriteInSteps(transfer, offset, stretch, local, step);
    }
  }

  private static void overwriteInSteps(
      Transfer transfer, long offset, ChangedBytes changed, Local local, int step)
      throws TransferException, RpcException, InterruptedException {
    for (int at = changed.first(), end; at < changed.last(); at = changed.nextChanged(end)) {
      end = at + Math.min(step, changed.last() - at);
      ChangedBytes some = changed.within(at, end);
      Store.Builder store = describe(some.from(at)).setOffset(offset + at);
      int bytes = some.last() - at;
      try {
        var _ =
            store(transfer, store, bytes, local.plus(at), bytes <= RemoteAppender.MAX_INLINE_BYTES);
      } catch (FsException e) {
        if (e.errno() != Errno.EAGAIN
            || bytes <= RemoteAppender.MAX_INLINE_BYTES
            || store.getToken() != 0) {
          throw e;
        }
        // The host has no staging memory now. Its holders may be waiting for a backup at this host.
        overwriteInSteps(transfer, offset, some, local, RemoteAppender.MAX_INLINE_BYTES);
      }
    }
  }

  /** The first changed byte has position 0. */
  private static Store.Builder describe(ChangedBytes changed) {
    return Store.newBuilder()
        .addRuns(0)
        .addRuns(changed.last())
        .setWholeWords(changed.areWholeWords())
        .setMask(ByteString.copyFrom(changed.maskBytes()));
  }

  private static HomeReply store(
      Transfer transfer, Store.Builder store, int bytes, Local local, boolean isInline)
      throws TransferException, RpcException, InterruptedException {
    if (isInline) {
      store.setData(copyOf(local, bytes));
    } else {
      store.setToken(stage(transfer, bytes, local)).setLength(bytes);
    }
    HomeReply reply = ask(transfer, HomeCall.newBuilder().setStore(store), bytes);
    note(transfer.region(), reply);
    if (isInline) {
      transfer.traffic().calls().written(bytes);
    }
    return reply;
  }

  private static HomeReply ask(Transfer transfer, HomeCall.Builder call, int bytes)
      throws RpcException, InterruptedException {
    try {
      return transfer.call(call, bytes);
    } catch (FsException e) {
      if (e.errno() == Errno.ESTALE) {
        throw new FsException(Errno.EAGAIN, "the home took its memory back", e);
      }
      throw e;
    }
  }

  /**
   * Writes the bytes of an append into memory that the home provides. Returns the command that
   * makes the home append them.
   */
  static Store stageAppend(Transfer transfer, int length, Local local)
      throws TransferException, RpcException, InterruptedException {
    long token = stage(transfer, length, local);
    return Store.newBuilder().setAppend(true).setToken(token).setLength(length).build();
  }

  /** Notes the size word that the home sent in its answer to a store. */
  static void note(RemoteRegionState region, HomeReply reply) {
    region.sizeWord(reply.getAppend().getSizeWord());
  }

  private static long stage(Transfer transfer, int length, Local local)
      throws TransferException, RpcException, InterruptedException {
    Staged staged = transfer.call(HomeCall.newBuilder().setStage(length), 0).getStaged();
    transfer.clear();
    transfer.write(local, staged.getAddress(), staged.getKey(), length);
    // On iWARP, a write completes before its bytes are in place. A read that is posted after it
    // completes when they are.
    transfer.readSlot();
    transfer.execute(length);
    return staged.getToken();
  }

  static ByteString copyOf(Local local, int length) {
    return UnsafeByteOperations.unsafeWrap(RawMemory.bytes(local.address(), length));
  }
}
