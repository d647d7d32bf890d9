package io.regionfs.memory.remote;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.MustBeClosed;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.AppendOutcomeQuery;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.ExtendingWrite;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.PartWrite;
import io.regionfs.memory.RangeWrite;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.Region.Turn;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordWatch;
import io.regionfs.memory.WrittenRanges;
import io.regionfs.memory.homes.HomeClient;
import io.regionfs.memory.homes.HomeConnection;
import io.regionfs.memory.homes.HomeRetryExecutor;
import io.regionfs.memory.words.WordMessages;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.proto.Allocate;
import io.regionfs.proto.AllocateMode;
import io.regionfs.proto.Attach;
import io.regionfs.proto.CopyFrom;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.MirrorWord;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Seek;
import io.regionfs.proto.SetTimes;
import io.regionfs.proto.Time;
import io.regionfs.proto.Truncate;
import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * A region whose home is another host. This host reads and writes the bytes, size and times
 * one-sided. It calls the home for everything that changes how much memory the region holds.
 */
final class RemoteRegion implements Region {
  /** Up to this length, a hole adds too little to a deadline to be worth a look at the slot. */
  private static final long SHORT_HOLE_BYTES = 64 << 20;

  /** For so long at most, a wait does not notice its deadline or a signal. */
  private static final Duration SHORT_ATTEMPT = Duration.ofMillis(100);

  private final CallTarget target;
  private final NodeId home;
  private final RemoteAccess access;
  private final HomeRetryExecutor homes;
  private final HomeClient caller;
  private final Transfer.Source transfers;
  private final RemoteWriter writer;
  private final RemotePageWriter overwriter;
  private final StripeWriter stripes;
  private final RemoteAppender appender;

  /** Null: the home carries out all writes if other hosts have copies. */
  private final @Nullable LeasedWrites leased;

  /** Held while attaching. */
  private final Lock attaching;

  private volatile @Nullable RemoteRegionState state;

  @GuardedBy("attaching")
  private boolean mayBeNew;

  /**
   * @param home the host that has the region, or a copy of it
   */
  RemoteRegion(CallTarget target, NodeId home, boolean mayBeNew, RemoteAccess access) {
    this(
        target,
        home,
        mayBeNew,
        access,
        new RemoteWriter(access.homes().environment(), target.bufferLease() == BufferLease.NONE));
  }

  private RemoteRegion(
      CallTarget target, NodeId home, boolean mayBeNew, RemoteAccess access, RemoteWriter writer) {
    this.target = target;
    this.home = home;
    this.mayBeNew = mayBeNew;
    this.access = access;
    this.homes = access.homes();
    this.attaching = homes.environment().newLock();
    this.caller = access.caller();
    this.writer = writer;
    this.overwriter = new RemotePageWriter(writer);
    this.stripes = new StripeWriter(writer);
    this.appender = new RemoteAppender(homes, target.inode(), this, stripes);
    this.transfers =
        new Transfer.Source(
            home,
            target,
            caller,
            homes.options(),
            access.workspaces(),
            homes.traffic().with(home),
            homes.pace(home));
    WriteLeases leases = target.bufferLease() == BufferLease.NONE ? access.leases() : null;
    this.leased = leases == null ? null : new LeasedWrites(homes.environment(), this, leases);
  }

  /**
   * This region for writes under a lease. The caller closes it.
   *
   * @param way that no calls use which wait for the end of the lease
   */
  @MustBeClosed
  RemoteRegion underLease(long number, RemoteAccess way) {
    return new RemoteRegion(
        new CallTarget(target.inode(), 0, number), home, false, way, new RemoteWriter(writer));
  }

  /** A copy of this region, for writes under a lease. The caller closes it. */
  @MustBeClosed
  RemoteRegion copyAt(NodeId host, long number, Duration giveUpAfter) {
    return new RemoteRegion(
        new CallTarget(target.inode(), number, 0),
        host,
        false,
        access.givingUpAfter(giveUpAfter),
        new RemoteWriter(writer));
  }

  NodeId home() {
    return home;
  }

  InodeId inode() {
    return target.inode();
  }

  /**
   * Attaches to the region. The home creates the region if it does not have it and it may be new.
   */
  void attach() {
    homes.untilDone(home, access.giveUpAfter(), this::ensureAttached);
  }

  /** What this host knows of the region over this connection. Attaches first if necessary. */
  private RemoteRegionState ensureAttached(HomeConnection link)
      throws RpcException, InterruptedException {
    RemoteRegionState known = state;
    if (known != null && known.link().equals(link)) {
      return known;
    }
    attaching.lockInterruptibly();
    try {
      known = state;
      if (known != null && known.link().equals(link)) {
        return known;
      }
      HomeCall call =
          target
              .call()
              .setAttach(
                  Attach.newBuilder()
                      .setMayBeNew(mayBeNew)
                      .setHasAtomics(homes.hasAtomics())
                      .setStampsWrites(true))
              .build();
      long askedAt = homes.environment().nanos();
      RemoteRegionState made =
          new RemoteRegionState(link, caller.once(link, call, deadline(0)).getAttached(), askedAt);
      state = made;
      mayBeNew = false;
      return made;
    } finally {
      attaching.unlock();
    }
  }

  Transfer.Source transfers() {
    return transfers;
  }

  HomeReply untilAnswered(HomeCall.Builder call) {
    return untilAnswered(call, 0);
  }

  /**
   * @param bytes number of bytes that the home has to process; the deadline depends on it
   */
  HomeReply untilAnswered(HomeCall.Builder call, long bytes) {
    return caller.untilAnswered(home, target.complete(call).build(), deadline(bytes));
  }

  /** As {@link HomeRetryExecutor#appendRecordsSince}. */
  long appendRecordsSince(long nanos) {
    return homes.appendRecordsSince(home, nanos);
  }

  /** As {@link HomeClient#replyOf}. */
  Reply replyTo(HomeCall.Builder call) {
    return caller.replyOf(home, target.complete(call).build(), deadline(0));
  }

  /** As {@link HomeClient#tell}. */
  @CanIgnoreReturnValue
  boolean tell(HomeCall.Builder call) {
    return caller.tell(home, target.complete(call).build());
  }

  /** As {@link RemoteWriter#prepare}. */
  boolean prepareWrite(long offset, int length) {
    RemoteRegionState known = state;
    if (known != null
        && offset <= SlotLayout.sizeOf(known.sizeWord())
        && known.exposures().covers(offset, offset + length, true)) {
      return true;
    }
    return untilDone(transfer -> writer.prepare(transfer, offset, length));
  }

  /** Something that is done with one transfer. It may be repeated with another one. */
  interface Attempt<T> {
    T with(Transfer transfer) throws TransferException, RpcException, InterruptedException;
  }

  /** Repeats the attempt until the home can be reached and it succeeds. */
  <T> T untilDone(Attempt<T> attempt) {
    return homes.untilDone(
        home,
        access.giveUpAfter(),
        link -> {
          try {
            return once(link, attempt);
          } catch (Transfer.BufferedException e) {
            return once(
                link,
                transfer -> {
                  transfer.awaitRecall();
                  return attempt.with(transfer);
                });
          }
        });
  }

  private <T> T once(HomeConnection link, Attempt<T> attempt)
      throws TransferException, RpcException, InterruptedException {
    try (Transfer transfer = transfers.begin(ensureAttached(link))) {
      return attempt.with(transfer);
    }
  }

  /**
   * As {@link #untilDone}, for an attempt that only reads, and reads the slot or calls. A card goes
   * on serving a stopped process that a backup has replaced. So the result counts only if the home
   * has lately answered a call.
   */
  private <T> T untilRead(Attempt<T> attempt) {
    return untilDone(transfer -> {
      T result = attempt.with(transfer);
      if (transfer.hasSeenCopies() && target.copy() == 0) {
        long now = homes.environment().nanos();
        if (transfer.region().mayBeReplacedAt(now)) {
          var _ = transfer.askStat();
          transfer.region().onConfirmed(now);
        }
      }
      return result;
    });
  }

  @Override
  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    OffsetChecks.checkOffset(offset);
    MappedBuffer buffer = MappedBuffer.of(bounceBuffer);
    int wanted = (int) Math.min(Math.min(length, buffer.capacity()), MAX_SIZE - offset);
    if (wanted <= 0) {
      sink.accept(buffer.address(), 0);
      return;
    }
    Local local = buffer.at(0);
    int count =
        untilRead(transfer ->
            sink.needsWholeWords() && transfer.region().takesMasks()
                ? WordReader.read(transfer, offset, offset + wanted, local)
                : RemoteReader.read(transfer, offset, offset + wanted, local));
    if (access.leases() != null) {
      access.leases().settle(this, offset, offset + count);
    }
    sink.accept(buffer.address(), count);
  }

  @Override
  public void write(long offset, TransferBuffer source, int position, int length) {
    OffsetChecks.checkWrite(offset, length);
    if (length == 0) {
      return;
    }
    Local local = MappedBuffer.local(source, position, length);
    if (tryWriteByLease(offset, length, new Write(offset, source, position, length))) {
      return;
    }
    untilDone(transfer -> {
      writer.write(transfer, offset, length, local);
      return true;
    });
  }

  @Override
  public void writeAll(List<RangeWrite> writes) {
    if (writes.size() == 1 || !untilDone(transfer -> writer.tryWriteAll(transfer, writes))) {
      Region.super.writeAll(writes);
    }
  }

  @Override
  public BufferLease bufferLease() {
    return new RemoteBufferLease(this);
  }

  @Override
  public void mirrorBufferLease(long number) {
    change(HomeCall.newBuilder().setMirrorBufferLease(number), 0);
  }

  @Override
  public void forgetKeys() {
    forget(0, Long.MAX_VALUE);
  }

  @Override
  public void writePieces(PartWrite write) {
    if (isWrittenByHome() || !untilDone(transfer -> stripes.tryWrite(transfer, write))) {
      write.oneByOne(this::write);
    }
  }

  @Override
  public void overwrite(long offset, TransferBuffer source, int position, ChangedBytes changed) {
    OffsetChecks.checkWrite(offset, changed.last());
    Local local = MappedBuffer.local(source, position, changed.last());
    RemoteRegionState known = state;
    // The primary passes a mask on to the backups, so it needs no lease.
    if (known != null
        && known.isWrittenByHome()
        && !RemotePageWriter.needsMask(known, offset, changed)
        && tryWriteByLease(
            offset, 0, place -> place.overwrite(offset, source, position, changed))) {
      return;
    }
    untilDone(transfer -> {
      overwriter.overwrite(transfer, offset, changed, local);
      return true;
    });
  }

  private record Write(long offset, TransferBuffer source, int position, int length)
      implements LeasedWrite {
    @Override
    public void at(RemoteRegion place) {
      place.write(offset, source, position, length);
    }

    @Override
    public @Nullable StartedWrite startAt(RemoteRegion place, boolean announced) {
      RemoteRegionState known = place.state;
      return known == null
          ? null
          : StartedWrite.begin(
              place.transfers,
              known,
              place.writer,
              offset,
              length,
              MappedBuffer.local(source, position, length),
              announced);
    }
  }

  /** Returns false if the home has to carry out the write, or if it has no copies. */
  private boolean tryWriteByLease(long offset, int length, LeasedWrite change) {
    return leased != null && isWrittenByHome() && leased.write(offset, length, change);
  }

  @Override
  public long append(TransferBuffer source, int position, int length) {
    return append(source, position, length, 0);
  }

  @Override
  public long append(TransferBuffer source, int position, int length, long id) {
    return appender.append(
        HomeCall.newBuilder(), length, MappedBuffer.local(source, position, length), id);
  }

  @Override
  public long appendAt(long size, TransferBuffer source, int position, int length, long id) {
    long offset =
        appender.append(
            HomeCall.newBuilder().setAppendAt(size),
            length,
            MappedBuffer.local(source, position, length),
            id);
    writer.noteSequence(offset, length); // the primary reserves memory before each append
    return offset;
  }

  @Override
  public long findAppend(AppendOutcomeQuery query) {
    return appender.find(query);
  }

  @Override
  public boolean isDisconnected() {
    return !homes.isConnectedTo(home);
  }

  @Override
  public boolean isAtAnotherHost() {
    return true;
  }

  @Override
  public long copyFrom(Region source, long from, long to, long length) {
    if (!(source instanceof RemoteRegion other)) {
      return NOT_AT_HOME;
    }
    OffsetChecks.checkOffset(from);
    OffsetChecks.checkWrite(to, length);
    CopyFrom.Builder copy =
        CopyFrom.newBuilder()
            .setInode(other.target.inode().value())
            .setOffset(from)
            .setLength(length)
            .setTarget(to);
    HomeCall.Builder call =
        other.home.equals(home)
            ? HomeCall.newBuilder().setCopyFrom(copy)
            : HomeCall.newBuilder().setCopyFromHome(copy.setHome(other.home.value()));
    try {
      return untilAnswered(call, length).getOffset();
    } catch (FsException e) {
      if (e.errno() == Errno.EOPNOTSUPP) {
        return NOT_AT_HOME; // the homes do not reach each other
      }
      throw e;
    }
  }

  @Override
  public WrittenRanges changesSince(List<Long> version) {
    return RemoteChanges.since(this, WrittenRanges.numberOf(version));
  }

  @Override
  public Optional<long[]> digests(long offset, int pageBytes, BitSet pages) {
    return RemoteChanges.digests(this, offset, pageBytes, pages);
  }

  @Override
  public RegionStat stat() {
    return untilRead(Transfer::stat);
  }

  @Override
  public boolean isPassedThroughAtHome() {
    RemoteRegionState at = state;
    return at != null && at.isDirect();
  }

  @Override
  public void writesInPiecesOf(long bytes) {
    writer.piecesOf(bytes);
  }

  @Override
  public long sizeWordSeen() {
    RemoteRegionState at = state;
    return at == null ? SlotLayout.UNKNOWN : at.sizeWord();
  }

  /**
   * For what a write has seen on another way to the home. {@link
   * io.regionfs.memory.parts.KnownSize} relies on it.
   */
  void noteSizeWord(long word) {
    RemoteRegionState at = state;
    if (at != null) {
      at.sizeWord(word);
    }
  }

  @Override
  public void extend(long size) {
    OffsetChecks.checkSize(size);
    if (stat().size() < size) {
      change(
          HomeCall.newBuilder().setTruncate(Truncate.newBuilder().setSize(size).setExtend(true)),
          0);
    }
  }

  @Override
  public long extend(ExtendingWrite extendingWrite, @Nullable TransferBuffer source, int position) {
    return appender.extend(extendingWrite, source, position, 0);
  }

  /**
   * Like an atomic operation of the device, a change does not yield to an interrupt that is
   * pending. If a later one leaves the outcome unknown, it stays pending too.
   */
  @Override
  public WordCall.Result useWord(WordCall call) {
    boolean changes = call.change() != null;
    boolean interrupted = changes && Thread.interrupted();
    try {
      HomeReply reply = access.wordsAt(home).send(call, this::untilAnswered);
      return WordMessages.result(call, reply);
    } catch (FsException e) {
      throw changes && e.errno() == Errno.EINTR ? RemoteMemory.interruptedAtomic(e) : e;
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  @Override
  public OptionalLong findWordChange(long offset, AppendOutcomeQuery query) {
    return appender.findWordChange(offset, query);
  }

  @Override
  public void mirrorWord(MirrorWord changed) {
    change(HomeCall.newBuilder().setMirrorWord(changed), 0);
  }

  @Override
  public WordCall.@Nullable Result tryLoadWord(WordCall load) {
    Reply reply =
        access
            .wordsAt(home)
            .<@Nullable Reply>send(
                load,
                call -> caller.tryAskAtOnce(home, target.complete(call).build(), SHORT_ATTEMPT));
    return reply != null && reply.getHome().hasWord()
        ? WordMessages.result(load, reply.getHome())
        : null;
  }

  @Override
  public WordWatch watchWord(WordCall load, WordWatch.Listener listener) {
    return access.wordsAt(home).watch(load, listener, this::untilAnswered);
  }

  @Override
  public Turn takeTurn(long most) {
    return appender.takeTurn(most);
  }

  @Override
  public void refuseLayoutsBefore(long version) {
    HomeCall.Builder call = HomeCall.newBuilder().setFence(version).setFencesTurns(true);
    var _ = caller.untilAnswered(home, call.setInode(inode().value()).build(), deadline(0));
  }

  @Override
  public boolean hasMemory(long offset, int length) {
    RemoteRegionState at = state;
    return at != null && at.exposures().covers(offset, offset + length, false);
  }

  @Override
  public void reserve(long offset, long length) {

    long end = offset + length;
    boolean has =
        untilDone(transfer ->
            transfer.region().isWrittenByHome()
                ? transfer.expose(offset, end, end, false).covers(offset, end, false)
                : writer.reserve(transfer, offset, Math.toIntExact(length), target.copy() != 0));
    if (!has) {
      Region.super.reserve(offset, length);
    }
  }

  /** Notes the size word that the home sent in its answer to a store. */
  void noteStored(HomeReply reply) {
    RemoteRegionState at = state;
    if (at != null) {
      ForwardedWriter.note(at, reply);
    }
  }

  private boolean isWrittenByHome() {
    RemoteRegionState at = state;
    return at != null && at.isWrittenByHome();
  }

  @Override
  public RegionStat finalStat() {
    returnLease();
    if (writer.takeAskedAhead()) {
      var _ = untilAnswered(trim());
      forget(stat().size(), Long.MAX_VALUE);
    }
    return stat();
  }

  @Override
  public void truncate(long size) {
    OffsetChecks.checkSize(size);
    change(HomeCall.newBuilder().setTruncate(Truncate.newBuilder().setSize(size)), 0);
    forget(size, Long.MAX_VALUE);
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    OffsetChecks.checkOffset(offset);
    if (length <= 0) {
      throw new FsException(Errno.EINVAL, "length " + length);
    }
    long bytes = length;
    if (mode == FallocateMode.PUNCH_HOLE) {
      bytes = Math.min(length, MAX_SIZE - 1 - offset);
      if (bytes <= 0) {
        return;
      }
    } else {
      OffsetChecks.checkWrite(offset, length);
    }
    change(
        HomeCall.newBuilder()
            .setAllocate(
                Allocate.newBuilder().setMode(modeOf(mode)).setOffset(offset).setLength(bytes)),
        mode == FallocateMode.PUNCH_HOLE ? mostFreedBy(bytes) : bytes);
    if (mode == FallocateMode.PUNCH_HOLE) {
      forget(offset, offset + bytes);
    }
  }

  /** A hole may span terabytes, but the home needs time only for the memory that it frees. */
  private long mostFreedBy(long holeBytes) {
    return holeBytes <= SHORT_HOLE_BYTES ? holeBytes : Math.min(holeBytes, stat().allocatedBytes());
  }

  private static AllocateMode modeOf(FallocateMode mode) {
    return switch (mode) {
      case ALLOCATE -> AllocateMode.ALLOCATE_MODE_ALLOCATE;
      case ALLOCATE_KEEP_SIZE -> AllocateMode.ALLOCATE_MODE_ALLOCATE_KEEP_SIZE;
      case PUNCH_HOLE -> AllocateMode.ALLOCATE_MODE_PUNCH_HOLE;
      case ZERO_RANGE -> AllocateMode.ALLOCATE_MODE_ZERO_RANGE;
      case ZERO_RANGE_KEEP_SIZE -> AllocateMode.ALLOCATE_MODE_ZERO_RANGE_KEEP_SIZE;
    };
  }

  @Override
  public void setModified(Instant mtime) {
    Time time =
        Time.newBuilder().setSeconds(mtime.getEpochSecond()).setNanos(mtime.getNano()).build();
    change(HomeCall.newBuilder().setSetTimes(SetTimes.newBuilder().setMtime(time)), 0);
  }

  @Override
  public void noEarlierThan(Instant time) {
    writer.noEarlierThan(time);
  }

  @Override
  public long seek(long offset, boolean hole) {
    OffsetChecks.checkOffset(offset);
    Seek seek = Seek.newBuilder().setOffset(offset).setHole(hole).build();
    return untilAnswered(HomeCall.newBuilder().setSeek(seek)).getOffset();
  }

  private void change(HomeCall.Builder call, long bytes) {
    var _ = untilAnswered(call, bytes);
  }

  private void forget(long from, long to) {
    RemoteRegionState at = state;
    if (at != null) {
      at.forget(from, to);
    }
  }

  private static HomeCall.Builder trim() {
    return HomeCall.newBuilder().setTrim(Ping.getDefaultInstance());
  }

  private Duration deadline(long bytes) {
    return homes.options().attemptFor(bytes);
  }

  /** The home then frees what was allocated ahead of the writes under the lease. */
  private void returnLease() {
    if (leased != null) {
      leased.giveBack();
    }
  }

  @Override
  public void close() {
    returnLease();
    if (writer.takeAskedAhead()) {
      tell(trim());
    }
    state = null;
  }
}
