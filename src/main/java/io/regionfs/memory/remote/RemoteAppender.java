package io.regionfs.memory.remote;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.UnknownAppendException;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.AppendOutcomeQuery;
import io.regionfs.memory.DeferredTurn;
import io.regionfs.memory.ExtendingWrite;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.memory.PartWrite;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.homes.HomeClient;
import io.regionfs.memory.homes.HomeRetryExecutor;
import io.regionfs.proto.Append;
import io.regionfs.proto.AppendReply;
import io.regionfs.proto.CommitAppend;
import io.regionfs.proto.FindAppend;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Store;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Appends to a region whose home is another host. A few bytes are part of the call. More are first
 * written one-sided into memory that the home provides. Either way the home appends them, so bytes
 * that arrive late never reach the file.
 *
 * <p>A file of several parts grows in a {@link Region.Turn} instead, which {@code SizeChange} takes
 * here.
 */
final class RemoteAppender {
  /** Most bytes that are sent within a call. */
  static final int MAX_INLINE_BYTES = 16 << 10;

  /** A reservation of this length is granted by a primary that orders all appends itself, too. */
  private static final long TURN_BYTES = 1;

  /** A late answer makes an append seem older than it was, so the home is asked again. */
  private static final int MOST_QUESTIONS = 4;

  private final HomeRetryExecutor homes;
  private final Environment environment;
  private final InodeId inode;
  private final RemoteRegion region;
  private final StripeWriter writer;

  /** Whether the primary has refused to reserve a range for a turn. */
  private volatile boolean ordered;

  RemoteAppender(HomeRetryExecutor homes, InodeId inode, RemoteRegion region, StripeWriter writer) {
    this.homes = homes;
    this.environment = homes.environment();
    this.inode = inode;
    this.region = region;
    this.writer = writer;
  }

  /** As {@link Region#append(TransferBuffer, int, int, long)}. */
  long append(HomeCall.Builder call, int length, Local local, long id) {
    if (length <= MAX_INLINE_BYTES) {
      Append append =
          Append.newBuilder().setData(ForwardedWriter.copyOf(local, length)).setId(id).build();
      HomeReply reply = inTurn(call.setAppend(append), length);
      region.transfers().traffic().calls().written(length);
      return reply.getAppend().getOffset();
    }
    return appendStaged(call, length, local, id);
  }

  /** Makes a call that needs the turn. It keeps its place among the waiting while it asks again. */
  private HomeReply inTurn(HomeCall.Builder call, long bytes) {
    return region.untilAnswered(call.setWaiter(homes.waiter()), bytes);
  }

  /** The answer has no token if the home orders appends. */
  private AppendReply reserve(long length) {
    return inTurn(HomeCall.newBuilder().setReserveAppend(length).setFencesTurns(true), 0)
        .getAppend();
  }

  /** As {@link Region#findAppend}. */
  long find(AppendOutcomeQuery query) {
    try {
      HomeReply reply = ask(query, FindAppend.getDefaultInstance());
      if (reply == null) {
        throw new UnknownAppendException(inode);
      }
      return reply.hasAppend() ? reply.getAppend().getOffset() : -1;
    } catch (FsException e) {
      if (e.errno() != Errno.EOPNOTSUPP) {
        throw e;
      }
      if (query.inherited()) {
        throw new FsException(
            Errno.EIO, "a program that lends its memory cannot tell whether an append was made", e);
      }
      return -1; // the memory of a program never grows
    }
  }

  /** As {@link Region#findWordChange}. */
  OptionalLong findWordChange(long offset, AppendOutcomeQuery query) {
    HomeReply reply = ask(query, FindAppend.newBuilder().setWord(offset).build());
    if (reply == null) {
      throw new FsException(Errno.ECONNRESET, "the home's records do not reach back to the change");
    }
    return reply.hasOldWord() ? OptionalLong.of(reply.getOldWord()) : OptionalLong.empty();
  }

  /**
   * The home cannot tell for how long the question has been on its way, so only this host can
   * decide whether the home's knowledge reaches back to the change. Null if it does not.
   */
  private @Nullable HomeReply ask(AppendOutcomeQuery query, FindAppend subject) {
    Long beganAt = query.inherited() ? null : query.beganAt();
    for (int i = 0; i < MOST_QUESTIONS; i++) {
      HomeCall.Builder question =
          HomeCall.newBuilder()
              .setFindAppend(query.message(environment.nanos()))
              .mergeFindAppend(subject)
              .setAppendRecords(beganAt == null ? 0 : region.appendRecordsSince(beganAt));
      HomeReply reply = inTurn(question, 0);
      if (!reply.hasKnownNanos() || query.isWithin(reply.getKnownNanos(), environment.nanos())) {
        return reply;
      }
    }
    return null;
  }

  /** Appends through memory that the home provides. The home then writes all bytes at once. */
  private long appendStaged(HomeCall.Builder call, int length, Local local, long id) {
    for (boolean first = true; ; first = false) {
      try {
        long offset = tryAppendStaged(call, length, local, id);
        if (offset >= 0) {
          return offset;
        }
      } catch (NotPrimaryException e) {
        throw first ? e : e.onArrival(false);
      }
    }
  }

  /** Returns −1 if the home has taken its memory back. */
  private long tryAppendStaged(HomeCall.Builder call, int length, Local local, long id) {
    Store staged =
        region.untilDone(transfer -> ForwardedWriter.stageAppend(transfer, length, local));
    try {
      HomeReply reply = inTurn(call.clone().setStore(staged.toBuilder().setId(id)), length);
      region.noteStored(reply);
      return reply.getAppend().getOffset();
    } catch (FsException e) {
      if (e.errno() != Errno.ESTALE) {
        throw e;
      }
      return -1;
    }
  }

  private static HomeCall.Builder commit(long token, long length) {
    return HomeCall.newBuilder()
        .setCommitAppend(CommitAppend.newBuilder().setToken(token).setLength(length));
  }

  /** As {@link Region#takeTurn}. */
  Region.Turn takeTurn(long most) {
    if (!ordered) {
      AppendReply reserved = reserve(most == TURN_BYTES ? most + 1 : most);
      if (reserved.getToken() != 0) {
        return new ReservedTurn(reserved);
      }
      ordered = true;
    }
    AppendReply turn = reserve(TURN_BYTES);
    if (turn.getToken() == 0) {
      // The slot is marked as direct. Parts are never passed through, so a move has marked it.
      throw new FsException(Errno.EAGAIN, "the first part of the file is about to move");
    }
    return new OrderedTurn(turn);
  }

  /**
   * As {@link Region#extend(ExtendingWrite, TransferBuffer, int)}.
   *
   * @param turn the token of the reservation that ends with it; 0: none
   */
  long extend(
      ExtendingWrite extendingWrite, @Nullable TransferBuffer source, int position, long turn) {
    int span = extendingWrite.span();
    Local local = source == null ? null : MappedBuffer.local(source, position, span);
    Store.Builder store = Store.newBuilder();
    if (local != null && span > MAX_INLINE_BYTES) {
      store =
          region
              .untilDone(transfer -> ForwardedWriter.stageAppend(transfer, span, local))
              .toBuilder();
    } else if (local != null) {
      store.setData(ForwardedWriter.copyOf(local, span));
    }
    store.setAppend(false).setOffset(extendingWrite.offset()).setEnd(extendingWrite.end());
    store.setId(extendingWrite.id()).setTurn(turn);
    for (int run = 0; run < extendingWrite.runs().size(); run++) {
      store.addRuns(extendingWrite.runs().start(run)).addRuns(extendingWrite.runs().end(run));
    }
    HomeCall.Builder call = HomeCall.newBuilder().setStore(store);
    try {
      HomeReply reply = turn == 0 ? inTurn(call, span) : HomeClient.granted(region.replyTo(call));
      region.noteStored(reply);
      return reply.getAppend().getOffset();
    } catch (FsException e) {
      throw e.errno() == Errno.ESTALE
          ? new FsException(Errno.EAGAIN, "the home took its memory back", e)
          : e;
    }
  }

  private static Region.Turn.Start startOf(AppendReply turn) {
    return new Region.Turn.Start(turn.getOffset(), turn.getBroken(), turn.getLeastLayout());
  }

  private boolean renewTurn(AppendReply turn) {
    return region.tell(HomeCall.newBuilder().setRenewTurn(turn.getToken()));
  }

  private void giveBack(AppendReply turn, boolean settled) {
    boolean interrupted = Thread.interrupted(); // else others would wait for five seconds
    HomeCall.Builder call = commit(turn.getToken(), 0);
    call.getCommitAppendBuilder().setSettled(settled);
    region.tell(call);
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private final class OrderedTurn extends DeferredTurn {
    private final AppendReply turn;
    private boolean ended;

    OrderedTurn(AppendReply turn) {
      super(startOf(turn));
      this.turn = turn;
    }

    @Override
    protected long extend(
        ExtendingWrite extendingWrite, @Nullable TransferBuffer source, int position) {
      long offset = RemoteAppender.this.extend(extendingWrite, source, position, turn.getToken());
      ended = true;
      return offset;
    }

    @Override
    public boolean renew() {
      return renewTurn(turn);
    }

    @Override
    public void end(boolean settled) {
      if (!ended) {
        giveBack(turn, settled);
      }
    }
  }

  private final class ReservedTurn implements Region.Turn {
    private final AppendReply reserved;
    private boolean ended;

    ReservedTurn(AppendReply reserved) {
      this.reserved = reserved;
    }

    @Override
    public Start start() {
      return startOf(reserved);
    }

    @Override
    public void fill(PartWrite write) {
      // If the region has moved away and back, others may have written the range.
      if (!region.untilDone(
          transfer ->
              reserved.getRegion() == transfer.region().region()
                  && writer.tryFill(transfer, write))) {
        throw new FsException(Errno.EAGAIN, "the region has moved, or has just got replicas");
      }
    }

    @Override
    public long commit(long offset, long end, long id) {
      HomeCall.Builder call =
          RemoteAppender.commit(reserved.getToken(), end - reserved.getOffset());
      call.getCommitAppendBuilder().setId(id);
      HomeClient.granted(region.replyTo(call)); // EAGAIN: the turn is over, or the region was cut
      ended = true;
      return offset;
    }

    @Override
    public boolean renew() {
      return renewTurn(reserved);
    }

    @Override
    public void end(boolean settled) {
      if (!ended) {
        giveBack(reserved, settled);
      }
    }
  }
}
