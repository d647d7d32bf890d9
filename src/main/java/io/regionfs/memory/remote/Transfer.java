package io.regionfs.memory.remote;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.AttemptGuard;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.BufferTurn;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.WrittenRanges;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.memory.homes.HomeClient;
import io.regionfs.memory.homes.KnownRound;
import io.regionfs.memory.homes.Pace;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.ExposureMap.Entry;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import io.regionfs.proto.CardsPlace;
import io.regionfs.proto.Expose;
import io.regionfs.proto.Exposures;
import io.regionfs.proto.FurtherStripes;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Settle;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to read or write a region one-sided. It has what this host knows of the region, a
 * batch of operations, and the steps that reads and writes consist of. A step that fails throws an
 * exception, which ends the attempt. Used by one thread.
 *
 * <p>No write escapes the home's log of changes. A batch that stores bytes also marks their {@link
 * CardTableLayout}. While this host knows of none, the batch reads the slot after the bytes
 * instead. Either that shows a follower, and a call reports the bytes, or the first follower comes
 * after the bytes and compares all its pages. A batch that fails ends the connection, which the
 * home notices.
 */
final class Transfer implements AutoCloseable {
  /**
   * Positions in the {@link Workspace}:
   *
   * <pre>
   *   0  slot (64)        receives the region's slot
   *  64  mtime, ctime     written to the slot from here
   *  80  old size word    receives the old value of a compare-and-swap
   *  88  written range    written to the slot from here
   *  96  round            receives the number of the home's round of keys
   * 104  spare (24)
   * </pre>
   */
  private static final int TIMES = SlotLayout.BYTES;

  private static final int OLD_WORD = TIMES + 2 * Long.BYTES;
  private static final int RANGE = OLD_WORD + Long.BYTES;
  private static final int ROUND = RANGE + Long.BYTES;

  /** Operations of a batch that are kept free for the cards, the times, the size and the slot. */
  private static final int RESERVED_OPERATIONS = 4;

  /** The slot shows another host's buffer lease, so the attempt may have missed its writes. */
  static final class BufferedException extends FsException {
    BufferedException(InodeId inode) {
      super(Errno.EAGAIN, "another host has buffered writes to file " + inode);
    }
  }

  /** Begins the transfers of one region. Safe for use by many threads. */
  record Source(
      NodeId home,
      CallTarget target,
      HomeClient caller,
      RemoteOptions options,
      ScratchPool<Workspace> workspaces,
      RemoteTraffic.Peer traffic,
      Pace pace) {
    /** The caller closes the transfer at the end of the attempt. */
    @MustBeClosed
    Transfer begin(RemoteRegionState region) {
      return new Transfer(this, region);
    }
  }

  private final Source source;
  private final RemoteRegionState region;
  private final Workspace work;
  private final Batch batch;
  private final long scratch;

  /** The size of the batch after its last write of data. */
  private int storedTo;

  /** The bytes of data in the batch. */
  private long batchBytes;

  /** Not 0: the home has lent keys to this transfer alone. */
  private long loan;

  private long oldestRound = Long.MAX_VALUE;
  private boolean seenCopies;

  /** Spans the bytes that the batch stores and does not mark yet; null if there are none. */
  private @Nullable Range unmarked;

  /** Whether the batch reads the slot after its last store. */
  private boolean readsSlot;

  /** Of the buffer that the batch uses; null if that is always registered. */
  private @Nullable BufferTurn turn;

  @MustBeClosed
  private Transfer(Source source, RemoteRegionState region) {
    this.source = source;
    this.region = region;
    this.work = source.workspaces().take(region.link().connection());
    this.batch = work.batch();
    this.scratch = work.address();
  }

  private InodeId inode() {
    return source.target().inode();
  }

  RemoteTraffic.Peer traffic() {
    return source.traffic();
  }

  /** What this host knows of the region. */
  RemoteRegionState region() {
    return region;
  }

  /** Begins a new batch. */
  void clear() {
    batch.clear();
    endTurn();
    storedTo = 0;
    batchBytes = 0;
    unmarked = null;
  }

  /** Adds the marks of the stores so far to the batch, if this host knows the cards. */
  private void mark() {
    if (unmarked != null && !region.mayNeedCards()) {
      CardTableLayout cards = region.cards();
      if (cards != null) {
        work.mark(cards, unmarked.from(), unmarked.to(), false);
      }
      unmarked = null;
    }
  }

  private void beforeBatch() {
    mark();
    if (unmarked != null && !readsSlot) {
      readSlot();
    }
  }

  private void afterBatch() throws TransferException, InterruptedException {
    Range stored = unmarked;
    unmarked = null;
    if (stored == null || slot(SlotLayout.COPY) == 0) {
      return;
    }
    boolean reported = false;
    try {
      askForCards(List.of(stored));
      reported = true;
    } catch (RpcException e) {
      throw new TransferException(
          Reason.DISCONNECTED, "a write is not reported: " + e.getMessage());
    } finally {
      if (!reported) {
        region.link().abandon();
      }
    }
  }

  /**
   * @param stored what this host has written without marking it
   */
  void askForCards(List<Range> stored) throws RpcException, InterruptedException {
    HomeReply reply = call(HomeCall.newBuilder().setCards(WrittenRanges.message(stored)), 0);
    CardsPlace place = reply.getCards();
    region.onCards(
        reply.hasCards() ? new CardTableLayout(place.getAddress(), place.getKey()) : null);
  }

  /** Adds a read of the slot to the batch. Afterwards, {@link #slotRead} evaluates it. */
  void readSlot() {
    mark();
    readsSlot = true;
    batch.read(scratch, work.key(), region.slotAddress(), region.slotKey(), SlotLayout.BYTES);
  }

  /** A field of the slot that was read. */
  long slot(int field) {
    return RawMemory.getLong(scratch + field);
  }

  /** Adds a write of mtime and ctime to the batch. */
  void writeTimes(long nanos) {
    mark(); // first, because new times make followers ask
    region.onStamping(nanos);
    RawMemory.putLong(scratch + TIMES, nanos);
    RawMemory.putLong(scratch + TIMES + Long.BYTES, nanos);
    batch.write(
        scratch + TIMES,
        work.key(),
        region.slotAddress() + SlotLayout.MTIME,
        region.slotKey(),
        2 * Long.BYTES);
  }

  /** Adds a write of {@link SlotLayout#WANTS_COPIES} to the batch. */
  void writeWrittenRange(long word) {
    RawMemory.putLong(scratch + RANGE, word);
    batch.write(
        scratch + RANGE,
        work.key(),
        region.slotAddress() + SlotLayout.WANTS_COPIES,
        region.slotKey(),
        Long.BYTES);
  }

  /**
   * Adds a compare-and-swap of the size word to the batch. Afterwards, {@link #oldSizeWord} has the
   * old value.
   */
  void swapSize(long expected, long value) {
    batch.compareAndSwap(
        scratch + OLD_WORD,
        work.key(),
        region.slotAddress() + SlotLayout.SIZE,
        region.slotKey(),
        expected,
        value);
  }

  /** What the size word was before the swap. */
  long oldSizeWord() {
    return RawMemory.getLong(scratch + OLD_WORD);
  }

  /** As {@link #store}, to an address at the home. */
  void write(Local local, long address, int key, int length)
      throws TransferException, InterruptedException {
    store(
        ExposureMap.EMPTY.with(new Entry(0, length, address, key, true)), 0, length, local, false);
  }

  /**
   * Calls the home once.
   *
   * @param call complete except for the inode
   * @param bytes number of bytes that the home has to process; the deadline depends on it
   */
  HomeReply call(HomeCall.Builder call, long bytes) throws RpcException, InterruptedException {
    return call(call, bytes, null);
  }

  /** The same, with memory for a payload. */
  HomeReply call(HomeCall.Builder call, long bytes, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    return source
        .caller()
        .once(
            region.link(),
            source.target().complete(call).build(),
            source.options().attemptFor(bytes),
            payload);
  }

  @Override
  public void close() {
    endTurn();
    source.workspaces().giveBack(work);
    if (loan != 0) {
      HomeCall call = HomeCall.newBuilder().setReturnLoan(loan).build();
      source.caller().tell(source.home(), region.link(), call);
    }
  }

  /** Of the keys that the home has given to this transfer. */
  long oldestRound() {
    return oldestRound;
  }

  boolean hasLoan() {
    return loan != 0;
  }

  /** The keys that this host has and may use now. Clears the batch, if it has to ask. */
  ExposureMap exposures() throws TransferException, InterruptedException {
    if (region.exposures().next(0) == null) {
      return ExposureMap.EMPTY;
    }
    confirmRound();
    return region.exposures();
  }

  /** Reads the number of the home's round, unless this host has lately seen it. */
  void confirmRound() throws TransferException, InterruptedException {
    KnownRound round = region.link().round();
    if (round.isStale()) {
      long askedAt = round.now();
      clear();
      batch.read(scratch + ROUND, work.key(), round.address(), round.key(), Long.BYTES);
      execute(0);
      round.onSeen(RawMemory.getLong(scratch + ROUND), askedAt);
    }
  }

  /** Reads only the slot, and returns its size word. */
  long refresh() throws TransferException, InterruptedException {
    clear();
    readSlot();
    execute(0);
    long word = slotRead();
    if (SlotLayout.stateOf(slot(SlotLayout.STATE)) == SlotLayout.MOVING
        && source.target().copy() == 0) {
      throw new FsException(Errno.EAGAIN, "another host may be the home of region " + inode());
    }
    return word;
  }

  /**
   * Returns a new size word that tells whether the file reaches {@code end}. In a direct region,
   * the size in the slot may be too small. Then this method asks the home, which updates the slot.
   */
  long refreshTo(long end) throws TransferException, RpcException, InterruptedException {
    if (!SlotLayout.mayGoOn(region.sizeWord(), end)) {
      long word = refresh();
      if (!SlotLayout.mayGoOn(word, end)) {
        return word;
      }
    }
    return sizeWordOf(askStat());
  }

  /** The region's size and times. Those of a direct region are known only to its home. */
  RegionStat stat() throws TransferException, RpcException, InterruptedException {
    if (!region.isDirect()) {
      long word = refresh();
      if (!SlotLayout.isDirect(word)) {
        return new RegionStat(
            SlotLayout.sizeOf(word),
            slot(SlotLayout.ALLOCATED),
            SlotLayout.instant(slot(SlotLayout.MTIME)),
            SlotLayout.instant(slot(SlotLayout.CTIME)));
      }
    }
    HomeReply reply = askStat();
    var _ = sizeWordOf(reply); // shows when the region has ceased to be direct
    return ProtoConversions.regionStat(reply.getStat());
  }

  /** Returns when the home has recalled another host's buffer lease. */
  void awaitRecall() throws TransferException, RpcException, InterruptedException {
    var _ = sizeWordOf(askStat());
  }

  /** Asks the home for the region's size and times. */
  HomeReply askStat() throws RpcException, InterruptedException {
    return call(HomeCall.newBuilder().setStat(Ping.getDefaultInstance()), 0);
  }

  /** As {@link #slotRead}, for an answer to {@link #askStat}. */
  private long sizeWordOf(HomeReply reply) throws TransferException, InterruptedException {
    if (!reply.hasStatSizeWord()) {
      return refresh();
    }
    Settle stat = reply.getStat();
    region.sizeWord(reply.getStatSizeWord());
    region.times(ProtoConversions.nanos(stat.getMtime()), ProtoConversions.nanos(stat.getCtime()));
    return reply.getStatSizeWord();
  }

  /** Whether the slot that this attempt has read last was that of a region with other copies. */
  boolean hasSeenCopies() {
    return seenCopies;
  }

  /** Executes the batch, if the operation may still be made ({@link AttemptGuard}). */
  void execute(long bytes) throws TransferException, InterruptedException {
    Pace pace = source.pace();
    beforeBatch();
    region.link().beginTransfer(batchBytes);
    try {
      AttemptGuard.check();
      long start = pace.start();
      region.link().connection().execute(batch, source.options().attemptFor(bytes));
      pace.onDone(start, batchBytes);
    } catch (TransferException e) {
      pace.onFailure(e);
      throw e;
    } finally {
      endTurn();
      region.link().endTransfer(batchBytes);
    }
    afterBatch();
  }

  /** As {@link #execute}, but does not wait. The caller then calls {@link #await}. */
  void start(long bytes) throws TransferException, InterruptedException {
    beforeBatch();
    region.link().connection().start(batch, source.options().attemptFor(bytes));
  }

  void await() throws TransferException, InterruptedException {
    region.link().connection().await(batch);
    afterBatch();
  }

  /** Notes what the batch has read from the slot, and returns the size word. */
  long slotRead() throws TransferException {
    boolean isCopyNow =
        SlotLayout.stateOf(slot(SlotLayout.STATE)) == SlotLayout.IS_COPY
            && source.target().copy() == 0;
    if (slot(SlotLayout.INODE) != inode().value() || isCopyNow) {
      throw new TransferException(
          Reason.REMOTE_ACCESS, "the slot of region " + inode() + " is gone");
    }
    long least = SlotLayout.leastLayoutOf(slot(SlotLayout.STATE));
    if (source.target().layoutVersion() < least) {
      throw new NotPrimaryException(inode(), least);
    }
    if (SlotLayout.isBuffered(slot(SlotLayout.STATE))
        && source.target().copy() == 0
        && source.target().bufferLease() == BufferLease.NONE) {
      throw new BufferedException(inode());
    }
    seenCopies = SlotLayout.stateOf(slot(SlotLayout.STATE)) != SlotLayout.ALONE;
    long word = slot(SlotLayout.SIZE);
    region.sizeWord(word);
    region.times(slot(SlotLayout.MTIME), slot(SlotLayout.CTIME));
    region.setMayHaveHoles(slot(SlotLayout.ALLOCATED) < SlotLayout.sizeOf(word));
    return word;
  }

  /**
   * Asks the home to expose a range.
   *
   * @param needed the answers cover the range at least up to here
   * @param wanted the end of the range that is asked for, at or after {@code needed}
   * @return what the home exposed now, without what was known before; anything missing in the range
   *     is a hole. Nothing for writing if the home {@link RemoteRegionState#isWrittenByHome writes
   *     itself}
   */
  ExposureMap expose(long from, long needed, long wanted, boolean write)
      throws TransferException, RpcException, InterruptedException {
    return expose(from, from, needed, wanted, write);
  }

  /** The same, if the bytes before {@code first} are not needed now. They may then be missing. */
  ExposureMap expose(long from, long first, long needed, long wanted, boolean write)
      throws TransferException, RpcException, InterruptedException {
    return expose(from, first, needed, wanted, Expose.newBuilder().setWrite(write));
  }

  /** As {@link #expose}, for writing. The home may add the further stripes. */
  ExposureMap exposeToWrite(long from, long needed, long wanted, FurtherStripes further)
      throws TransferException, RpcException, InterruptedException {
    return expose(
        from, from, needed, wanted, Expose.newBuilder().setWrite(true).setFurther(further));
  }

  private ExposureMap expose(long from, long first, long needed, long wanted, Expose.Builder range)
      throws TransferException, RpcException, InterruptedException {
    ExposureMap told = ExposureMap.EMPTY;
    long position = from;
    while (position < needed) {
      Exposures answer = ask(position, Math.max(position, first), needed, wanted, range);
      if (answer.getRegion() != region.region()) {
        throw new TransferException(
            Reason.REMOTE_ACCESS, "region " + inode() + " has moved away and back");
      }
      if (answer.getWrittenByHome()) {
        region.merge(position, answer);
        return ExposureMap.EMPTY;
      }
      if (answer.getCoveredTo() <= position) {
        throw new TransferException(
            Reason.DISCONNECTED, "the home says nothing of region " + inode() + " at " + position);
      }
      region.merge(position, answer);
      told = RemoteRegionState.addTo(told, answer);
      position = answer.getCoveredTo();
    }
    return told;
  }

  private Exposures ask(long from, long first, long needed, long to, Expose.Builder range)
      throws RpcException, InterruptedException {
    range
        .setOffset(from)
        .setLength(to - from)
        .setNeededOffset(first)
        .setNeededLength(needed - first)
        .setLoan(loan)
        .setKnowsCopies(true)
        .setForwards(true);
    KnownRound round = region.link().round();
    long askedAt = round.now();
    long bytes = Math.max(to, range.getFurther().getEnd()) - from;
    Exposures answer = call(HomeCall.newBuilder().setExpose(range), bytes).getExposures();
    round.onAnswer(answer, askedAt);
    oldestRound =
        Math.min(oldestRound, answer.getWrittenByHome() ? round.number() : answer.getRound());
    loan = answer.getLoan() != 0 ? answer.getLoan() : loan;
    return answer;
  }

  /**
   * Reads a range of the region into local memory. Parts that the map does not contain are holes
   * and become zeros. The batch may contain reads already, which have no order with these. When
   * this method returns, all operations are complete.
   */
  void fetch(ExposureMap map, long from, long to, Local local)
      throws TransferException, InterruptedException {
    long position = from;
    long holes = 0;
    while (position < to) {
      Entry entry = map.next(position);
      long start = entry == null ? to : Math.min(to, Math.max(entry.offset(), position));
      if (start > position) {
        RawMemory.fill(local.address() + (position - from), start - position, (byte) 0);
        holes += start - position;
        position = start;
      } else if (entry != null) {
        long end = nextPiece(position, Math.min(to, entry.end()), to - from);
        batch.readPart(
            local.address() + (position - from),
            keyOf(local),
            entry.addressOf(position),
            entry.key(),
            (int) (end - position));
        position = end;
      }
    }
    execute(to - from);
    source.traffic().oneSided().read(to - from - holes);
  }

  /**
   * Adds writes of local memory to a range that the map covers completely. They have no order among
   * themselves, nor with those of the call before, unless another operation is in between. If the
   * batch becomes full, this method executes it and begins a new one.
   */
  void store(ExposureMap map, long from, long to, Local local)
      throws TransferException, InterruptedException {
    store(map, from, to, local, source.target().copy() == 0);
  }

  /**
   * @param logged false for memory whose changes nobody follows: a backup, or a staging buffer
   */
  private void store(ExposureMap map, long from, long to, Local local, boolean logged)
      throws TransferException, InterruptedException {
    source.traffic().oneSided().written(to - from);
    long position = from;
    while (position < to) {
      Entry entry = map.at(position);
      long end = nextPiece(position, Math.min(to, entry.end()), to - from);
      long part = local.address() + (position - from);
      int length = (int) (end - position);
      if (batch.size() == storedTo) {
        batch.writePart(part, keyOf(local), entry.addressOf(position), entry.key(), length);
      } else {
        batch.write(part, keyOf(local), entry.addressOf(position), entry.key(), length);
      }
      storedTo = batch.size();
      readsSlot = false;
      if (logged) {
        unmarked = new Range(position, end).spanWith(unmarked);
      }
      position = end;
    }
  }

  /**
   * Makes room in the batch for the first piece of a range. Returns where that piece ends.
   *
   * @param bytes of the whole transfer
   */
  private long nextPiece(long from, long to, long bytes)
      throws TransferException, InterruptedException {
    long end = source.pace().pieceEnd(from, to);
    if (batch.size() >= Batch.MAX_OPERATIONS - RESERVED_OPERATIONS
        || source.pace().exceeds(batchBytes, end - from)) {
      execute(bytes);
      clear();
    }
    batchBytes += end - from;
    return end;
  }

  /** Registers the memory until the batch ends, if it is not always so. */
  private int keyOf(Local local) throws InterruptedException {
    BufferTurn.Unregistered buffer = local.unregistered();
    if (buffer == null) {
      return local.key();
    }
    if (turn == null) {
      turn = buffer.awaitTurn();
    }
    assert turn.isOf(buffer);
    return turn.key();
  }

  private void endTurn() {
    if (turn != null) {
      turn.close();
      turn = null;
    }
  }
}
