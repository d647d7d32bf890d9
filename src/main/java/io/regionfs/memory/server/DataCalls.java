package io.regionfs.memory.server;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Block;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.AppendOutcomeQuery;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.ExtendingWrite;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.PageDigest;
import io.regionfs.memory.PageRuns;
import io.regionfs.memory.Regions;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.WrittenRanges;
import io.regionfs.memory.replication.Backup;
import io.regionfs.memory.replication.PrimaryReplica;
import io.regionfs.memory.replication.WriteLeaseHolder;
import io.regionfs.memory.store.AppendLock;
import io.regionfs.memory.store.AppendLock.Waiter;
import io.regionfs.memory.store.AppendLog;
import io.regionfs.memory.store.BackupReplicas;
import io.regionfs.memory.store.BounceBuffers;
import io.regionfs.memory.store.LayoutFence;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.LocalRegion;
import io.regionfs.memory.store.MemoryBytes;
import io.regionfs.memory.store.MemorySource;
import io.regionfs.memory.store.SmallFileReplies;
import io.regionfs.memory.store.keys.KeyRequest;
import io.regionfs.memory.store.keys.MappedChunk;
import io.regionfs.memory.store.keys.Wanted;
import io.regionfs.memory.store.slots.SlotTable;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.verbs.Access;
import io.regionfs.proto.Allocate;
import io.regionfs.proto.AllocateMode;
import io.regionfs.proto.Append;
import io.regionfs.proto.AskDigests;
import io.regionfs.proto.CommitAppend;
import io.regionfs.proto.Expose;
import io.regionfs.proto.Exposures;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.FurtherStripes;
import io.regionfs.proto.Grow;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.ReadFiles;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Store;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Carries out the calls that read and change one region. Failures are {@link FsException}. */
final class DataCalls {
  /** A reservation of this length is only a turn to append: such appends are part of a call. */
  private static final long TURN_BYTES = 1;

  private static final long MOST_EXPOSED_BYTES = 64 * MappedChunk.BYTES;

  /** A call drops no further file after this time, so that it keeps its deadline. */
  private static final long DROPPING_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final LentMemory memory;
  private final RangeCopies copies;

  /** Null: this host keeps no cached copies. */
  private volatile @Nullable CacheHandler cache;

  /**
   * @param others the regions of other homes; the caller closes them
   */
  DataCalls(LentMemory memory, Regions others) {
    this.memory = memory;
    this.copies = new RangeCopies(memory, others);
  }

  Reply introduction() {
    return HomeReplies.introduced(memory.appends().mark());
  }

  /**
   * Whether the transport's thread can carry out the call, because it makes no slow system call and
   * holds no lock for long.
   */
  boolean isQuick(HomeCall call) {
    return switch (call.getCallCase()) {
      case STAT -> !call.getMaybeUnwritten();
      case DESCRIBE, RENEW_TURN -> true;
      case SET_TIMES -> call.getCopy() != 0 || !memory.hasCopies(new InodeId(call.getInode()));
      case ATTACH ->
          !memory.sharesSizesByDevice()
              && call.getCopy() == 0
              && memory.findOrNull(new InodeId(call.getInode())) != null;
      case APPEND -> !memory.sharesSizesByDevice() && canAppendAtOnce(call);
      case RESERVE_APPEND, COMMIT_APPEND ->
          !memory.sharesSizesByDevice() && call.getCopy() == 0 && !hasCopies(call);
      case READ_FILES -> canReadAtOnce(call.getReadFiles());
      case GROW -> call.getWriteLease() == 0 && !memory.sharesSizesByDevice();
      default -> false;
    };
  }

  private boolean canReadAtOnce(ReadFiles ask) {
    if (ask.getInodesCount() != 1) {
      return false;
    }
    InodeId inode = new InodeId(ask.getInodes(0));
    CacheHandler known = cache;
    LentRegion region =
        ask.getCached() && known != null ? known.findWhole(inode) : memory.findOrNull(inode);
    return region != null
        && !region.isBusy()
        && (ask.getWithoutBytes() || region.slot().size() <= Attributes.SMALL_BYTES);
  }

  void readCachedBy(CacheHandler now) {
    cache = now;
  }

  Reply readFiles(ReadFiles ask, RpcResponder responder) {
    if (!ask.getCached()) {
      return HomeReplies.files(SmallFileReplies.answer(ask, responder, memory::findOrNull));
    }
    CacheHandler known = cache;
    return HomeReplies.files(
        known == null ? FileBytesList.newBuilder() : known.readFiles(ask, responder));
  }

  private boolean canAppendAtOnce(HomeCall call) {
    LentRegion region =
        call.getCopy() == 0 ? memory.findOrNull(new InodeId(call.getInode())) : null;
    return region != null && region.canAppendAtOnce(call.getAppend().getData().size());
  }

  /** Whether a {@linkplain #isQuick quick} call would wait for its region now. */
  boolean isRegionBusy(HomeCall call) {
    if (call.hasRenewTurn()) {
      return false;
    }
    InodeId inode = new InodeId(call.getInode());
    LentRegion region =
        call.getCopy() == 0 ? memory.findOrNull(inode) : findCopyOrNull(inode, call.getCopy());
    return region != null && region.isBusy();
  }

  private @Nullable LentRegion findCopyOrNull(InodeId inode, long number) {
    LentRegion cached = memory.spare().find(inode, number);
    BackupReplicas.Held held = memory.heldCopies().all().get(inode);
    return cached != null || held == null ? cached : held.region();
  }

  /** Whether other hosts have copies of the region, so that a change of it waits for them. */
  boolean hasCopies(HomeCall call) {
    return memory.hasCopies(new InodeId(call.getInode()));
  }

  /**
   * @param caller the calling host, if it says who it is
   * @param access the most that its keys may permit
   * @param hasEnded as {@link RpcResponder#connectionEnd}
   */
  Reply answer(HomeCall call, NodeId caller, Access access, BooleanSupplier hasEnded) {
    return underLayout(call, () -> answerUnfenced(call, caller, access, hasEnded));
  }

  Reply readWords(HomeCall call, RpcResponder responder) {
    return underLayout(call, () -> WordReplies.answer(find(call), call.getReadWords(), responder));
  }

  private Reply underLayout(HomeCall call, Supplier<Reply> answer) {
    boolean meetsBuffer = LeaseCalls.dependsOnBuffer(call) && !call.hasFence(); // checks itself
    LentRegion region =
        dependsOnLayout(call) || meetsBuffer
            ? memory.findOrNull(new InodeId(call.getInode()))
            : null;
    if (region == null) {
      return answer.get();
    }
    long lease = meetsBuffer ? call.getBufferLease() : LayoutFence.ANY_LEASE;
    return region.layoutFence().pass(LeaseCalls.layoutOf(call), lease, answer);
  }

  private Reply drop(InodeId first, List<Long> further) {
    long start = memory.environment().nanos();
    memory.drop(first);
    int dropped = 0;
    while (dropped < further.size() && memory.environment().nanos() - start < DROPPING_NANOS) {
      memory.drop(new InodeId(further.get(dropped++)));
    }
    return Reply.newBuilder().setHome(HomeReply.newBuilder().setDroppedFurther(dropped)).build();
  }

  /** A host can always give back what it holds. A fence changes the epoch, which fails a commit. */
  private static boolean dependsOnLayout(HomeCall call) {
    return call.hasLayoutVersion() && !call.hasCommitAppend();
  }

  private Reply answerUnfenced(
      HomeCall call, NodeId caller, Access access, BooleanSupplier hasEnded) {
    boolean readOnly = access != Access.REMOTE_WRITE;

    InodeId inode = new InodeId(call.getInode());
    return switch (call.getCallCase()) {
      case ATTACH -> {
        boolean mayBeNew =
            call.getAttach().getMayBeNew() && !memory.lostUnreported().contains(inode);
        long version = call.hasLayoutVersion() ? call.getLayoutVersion() : Regions.ANY_LAYOUT;
        LentRegion region = mayBeNew ? memory.findOrMake(inode, version) : find(call);
        region.changes().requireHome(); // a process that was stopped has not marked its slots yet
        if (!readOnly) {
          region.slot().tracker().onAttached(hasEnded);
        }
        boolean swaps = !readOnly && region.lentSlot().attach(call.getAttach().getHasAtomics());
        yield HomeReplies.attached(
            region, inode, memory.slotPlace(region, access), swaps, memory.generation());
      }
      case FENCE -> {
        if (call.getFencesTurns()) {
          memory.find(inode).layoutFence().ensure(call.getFence());
          yield HomeReplies.DONE;
        }
        yield HomeReplies.fenced(memory.fence(inode, NodeId.NONE, call.getFence()));
      }
      case RETURN_LOAN -> {
        memory.endLoan(call.getReturnLoan());
        yield HomeReplies.DONE;
      }
      case DROP -> drop(inode, call.getDropFurtherList());
      case STAT ->
          call.getMaybeUnwritten() && memory.wasNeverWritten(inode)
              ? HomeReplies.UNWRITTEN
              : HomeReplies.stat(findAsHome(call), inode, call.getChangesSince());
      case EXPOSE -> expose(find(call), call, caller, access);
      case EQUAL_BACKUPS -> {
        PrimaryReplica primary = PrimaryReplica.of(find(call));
        List<Backup> equal = primary == null ? List.of() : primary.equalBackups();
        yield HomeReplies.writeLease(new WriteLeaseHolder.Grant(equal, false));
      }
      default -> answer(call, caller, inode, find(call));
    };
  }

  /** The region, or the backup or cached copy of it that the call names. */
  private LentRegion find(HomeCall call) {
    InodeId inode = new InodeId(call.getInode());
    if (call.getCopy() == 0) {
      return findOnArrival(inode);
    }
    LentRegion cached = memory.spare().find(inode, call.getCopy());
    return cached != null ? cached : memory.heldCopies().find(inode, call.getCopy());
  }

  private LentRegion findOnArrival(InodeId inode) {
    try {
      return memory.find(inode);
    } catch (NotPrimaryException e) {
      throw e.onArrival(true);
    }
  }

  /** EAGAIN while another host may have replaced this one. */
  private LentRegion findAsHome(HomeCall call) {
    LentRegion region = find(call);
    region.changes().requireHome();
    return region;
  }

  private Reply answer(HomeCall call, NodeId caller, InodeId inode, LentRegion region) {
    switch (call.getCallCase()) {
      case TRUNCATE -> {
        OffsetChecks.checkSize(call.getTruncate().getSize());
        if (call.getTruncate().getExtend()) {
          region.changes().extend(call.getTruncate().getSize());
        } else {
          region.changes().truncate(call.getTruncate().getSize());
        }
      }
      case ALLOCATE -> allocate(region, call.getAllocate());
      case SET_TIMES ->
          region.changes().setModified(ProtoConversions.instant(call.getSetTimes().getMtime()));
      case TRIM -> region.shape().trim();
      case GROW -> {
        OffsetChecks.checkSize(call.getGrow().getSize());
        if (call.getGrow().getRegion() != 0 && call.getGrow().getRegion() != region.id()) {
          throw new FsException(Errno.EAGAIN, "the region has moved since it was written");
        }
        return HomeReplies.sizeWord(grow(region, call.getGrow(), call.getWriteLease()));
      }
      case DIGESTS -> {
        return digests(region, call.getDigests());
      }
      case CARDS -> {
        for (WrittenRanges.Range written : WrittenRanges.rangesOf(call.getCards())) {
          OffsetChecks.checkAllocation(written.from(), written.to() - written.from());
          region.lentSlot().onWritten(written.from(), written.to());
        }
        return HomeReplies.cards(memory.cardsOf(region));
      }
      case SEEK -> {
        long offset = call.getSeek().getOffset();
        OffsetChecks.checkOffset(offset);
        region.changes().requireHome();
        return HomeReplies.offset(region.seek(offset, call.getSeek().getHole()));
      }

      case APPEND -> {
        requireKnownOutcome(call, region, call.getAppend().getId());
        return append(region, waiter(caller, call), call.getAppend(), logFor(call));
      }
      case FIND_APPEND -> {
        return findAppend(region, waiter(caller, call), call);
      }
      case RESERVE_APPEND -> {
        return reserve(region, waiter(caller, call), call.getReserveAppend());
      }
      case RENEW_TURN -> {
        region.appendTurn().renew(call.getRenewTurn());
        return HomeReplies.DONE;
      }
      case STAGE -> {
        return HomeReplies.staged(memory.bounceBuffers().take(call.getStage()));
      }
      case STORE -> {
        requireKnownOutcome(call, region, call.getStore().getId());
        return store(region, waiter(caller, call), call);
      }
      case COPY_FROM -> {
        return HomeReplies.offset(copies.copy(region, call.getCopyFrom()));
      }
      case COPY_FROM_HOME -> {
        return HomeReplies.offset(copies.copyFromHome(region, call.getCopyFromHome()));
      }
      case COMMIT_APPEND -> commit(region, call.getCommitAppend());
      default -> throw new FsException(Errno.EOPNOTSUPP, "a call that this home does not know");
    }
    return HomeReplies.stat(region, inode, 0);
  }

  private static Reply digests(LentRegion region, AskDigests ask) {
    BitSet pages = BitSet.valueOf(ask.getPages().asReadOnlyByteBuffer());
    int pageBytes = ask.getPageBytes();
    OffsetChecks.checkSize(ask.getOffset());
    if (pageBytes < Block.BYTES
        || pageBytes > KernelPage.MOST_BYTES
        || pages.length() > PageDigest.WINDOW_BYTES / pageBytes) {
      throw new FsException(Errno.EINVAL, pages.length() + " pages of " + pageBytes + " bytes");
    }
    return HomeReplies.digests(
        pages, new LocalRegion(region).digests(ask.getOffset(), pageBytes, pages).orElseThrow());
  }

  private static long grow(LentRegion region, Grow ask, long writeLease) {
    Supplier<Long> grow = () -> region.lentSlot().grow(ask.getEpoch(), ask.getSize());
    return writeLease == 0 ? grow.get() : underLease(region, writeLease, grow);
  }

  /** Carries out a call that is a part of a write under a lease. ESTALE if the lease has ended. */
  private static <T> T underLease(LentRegion region, long lease, Supplier<T> call) {
    PrimaryReplica primary = PrimaryReplica.of(region);
    if (primary == null) {
      throw new FsException(Errno.ESTALE, "the region has no replicas any more");
    }
    return primary.writer().call(lease, call);
  }

  private Reply expose(LentRegion region, HomeCall call, NodeId caller, Access access) {
    Expose ask = call.getExpose();
    OffsetChecks.checkAllocation(ask.getOffset(), ask.getLength());
    region.changes().requireHome();
    if (call.getWriteLease() != 0) {
      return underLease(region, call.getWriteLease(), () -> exposed(region, ask, access));
    }
    if (caller.equals(NodeId.NONE)) {
      region.words().onExposingToProgram();
    }
    PrimaryReplica primary = PrimaryReplica.of(region);
    if (ask.getWrite() && primary != null) {
      if (primary.isOnlyMoving() && caller.equals(NodeId.NONE) && !ask.getForwards()) {
        throw new FsException(Errno.EAGAIN, "the region is moving"); // the program would give up
      }
      return HomeReplies.writtenHere(region);
    }
    Reply reply = exposed(region, ask, access);
    if (!ask.getWrite()) {
      region.changes().exposedTo(caller);
    }
    return reply;
  }

  private Reply exposed(LentRegion region, Expose ask, Access access) {
    KeyRequest request = requestOf(ask, access);
    Exposures.Builder answer = Exposures.newBuilder().setRegion(region.id());
    if (request.followsRounds()) { // first, so that no key is of an earlier round
      SlotTable.Place place = memory.keyRounds().place(access);
      answer
          .setRound(memory.keyRounds().current())
          .setRoundAddress(place.address())
          .setRoundKey(place.key());
    }
    LentRegion.Exposed exposed =
        region.expose(request, stripesAfter(request.to(), ask.getFurther()));
    // A reader may get the key of a write lease. It must not write past the backups with it.
    return HomeReplies.exposed(answer, exposed, ask.getWrite() || region.changes().order() == null);
  }

  private static ExtentSet stripesAfter(long offset, FurtherStripes further) {
    ExtentSet stripes = new ExtentSet();
    if (further.getEnd() == 0) {
      return stripes;
    }
    OffsetChecks.checkAllocation(further.getGap(), further.getBytes());
    OffsetChecks.checkSize(further.getEnd());
    long end = Math.min(further.getEnd(), offset + MOST_EXPOSED_BYTES);
    long at = offset + further.getGap();
    for (int count = 1; count < LentRegion.MAX_EXPOSURES && at < end; count++) {
      stripes.add(at, Math.min(end, at + further.getBytes()));
      at += further.getBytes() + further.getGap();
    }
    return stripes;
  }

  private static KeyRequest requestOf(Expose ask, Access access) {
    long from = ask.getOffset();
    long to = from + Math.min(ask.getLength(), MOST_EXPOSED_BYTES);
    long needed = ask.getNeededOffset();
    if (ask.getNeededLength() != 0
        && (needed < from || needed >= to || ask.getNeededLength() < 0)) {
      throw new FsException(Errno.EINVAL, "the needed part is not within the range");
    }
    long neededTo =
        ask.getNeededLength() == 0 ? needed : needed + Math.min(ask.getNeededLength(), to - needed);
    return new KeyRequest(
        from, to, Wanted.of(ask.getWrite(), access), needed, neededTo, ask.getLoan());
  }

  private static void allocate(LentRegion region, Allocate ask) {
    OffsetChecks.checkAllocation(ask.getOffset(), ask.getLength());
    region.changes().allocate(mode(ask.getMode()), ask.getOffset(), ask.getLength());
  }

  private static FallocateMode mode(AllocateMode mode) {
    return switch (mode) {
      case ALLOCATE_MODE_ALLOCATE -> FallocateMode.ALLOCATE;
      case ALLOCATE_MODE_ALLOCATE_KEEP_SIZE -> FallocateMode.ALLOCATE_KEEP_SIZE;
      case ALLOCATE_MODE_PUNCH_HOLE -> FallocateMode.PUNCH_HOLE;
      case ALLOCATE_MODE_ZERO_RANGE -> FallocateMode.ZERO_RANGE;
      case ALLOCATE_MODE_ZERO_RANGE_KEEP_SIZE -> FallocateMode.ZERO_RANGE_KEEP_SIZE;
      case ALLOCATE_MODE_UNSPECIFIED, UNRECOGNIZED ->
          throw new FsException(Errno.EOPNOTSUPP, "an unknown way to allocate");
    };
  }

  /** A backup knows its appends itself, and may have to make them again. */
  private AppendLog logFor(HomeCall call) {
    return call.getCopy() == 0 ? memory.appends() : AppendLog.NONE;
  }

  /** EIO if an earlier process may have made an append that is repeated, and has left no record. */
  private void requireKnownOutcome(HomeCall call, LentRegion region, long id) {
    if (call.hasAppendAt()
        && call.getAppendAt() != region.slot().size()
        && region.changes().appends().find(id) == null) {
      throw new FsException(Errno.EIO, "the replica has another size");
    }
    if (id != 0 && call.getUnansweredNanos() > 0) {
      long sentAt = memory.environment().nanos() - call.getUnansweredNanos();
      var _ =
          logFor(call)
              .find(
                  region,
                  new AppendOutcomeQuery(id, sentAt, false, false, call.getAppendRecords()));
    }
  }

  /** Takes the turn, so that the append is not in progress any more. */
  private Reply findAppend(LentRegion region, Waiter caller, HomeCall call) {
    region.changes().requireHome();
    takeTurn(region, caller);
    try {
      AppendOutcomeQuery query = AppendOutcomeQuery.of(call, memory.environment().nanos());
      long offset = memory.appends().find(region, query);
      return offset < 0
          ? HomeReplies.noAppend(memory.appends().reachNanos(region, query))
          : HomeReplies.append(offset);
    } finally {
      region.appendTurn().leave();
    }
  }

  private static Reply append(LentRegion region, Waiter caller, Append ask, AppendLog log) {
    byte[] data = ask.getData().toByteArray();
    return HomeReplies.append(
        append(region, caller, data.length, sourceOf(data), ask.getId(), log));
  }

  private static long append(
      LentRegion region,
      Waiter caller,
      long length,
      MemoryBytes.Source source,
      long id,
      AppendLog log) {
    takeTurn(region, caller);
    try {
      return length == 0
          ? region.stat().size()
          : log.once(region, id, length, () -> region.changes().append(length, source, id));
    } finally {
      region.appendTurn().leave();
    }
  }

  private static MemoryBytes.Source sourceOf(byte[] data) {
    return (done, target, length) -> RawMemory.put(target, data, (int) done, (int) length);
  }

  private Reply store(LentRegion region, Waiter caller, HomeCall call) {
    Store ask = call.getStore();
    if (ask.getToken() == 0) {
      byte[] data = ask.getData().toByteArray();
      return stored(region, caller, call, data.length, sourceOf(data));
    }
    BounceBuffers.Stage stage = memory.bounceBuffers().claim(ask.getToken());
    boolean done = false;
    try {
      if (ask.getLength() <= 0 || ask.getLength() > stage.memory().length()) {
        throw new FsException(Errno.EINVAL, ask.getLength() + " bytes were not staged");
      }
      MemorySource source = new MemorySource(stage.memory().address());
      Reply reply = stored(region, caller, call, ask.getLength(), source);
      done = true;
      return reply;
    } finally {
      if (done) {
        memory.bounceBuffers().giveBack(stage);
      } else {
        memory.bounceBuffers().unclaim(stage);
      }
    }
  }

  private Reply stored(
      LentRegion region, Waiter caller, HomeCall call, long length, MemoryBytes.Source source) {
    Store ask = call.getStore();
    AppendLog log = logFor(call);
    long offset = ask.getOffset();
    boolean hadMemory = false;
    if (ask.getEnd() != 0) {
      offset = extend(region, caller, ask, length, source, log);
    } else if (ask.getAppend()) {
      offset = append(region, caller, length, source, ask.getId(), log);
    } else if (ask.getRunsCount() > 0) {
      overwrite(region, call, length, source);
    } else {
      OffsetChecks.checkWrite(offset, length);
      if (length > 0) {
        hadMemory = region.hasMemory(offset, length);
        if (ask.hasNotBefore()) {
          region.lentSlot().noEarlierThan(SlotLayout.instant(ask.getNotBefore()));
        }
        region.changes().write(offset, length, source);
      }
    }
    return HomeReplies.stored(offset, region.slot().sizeWord().get(), hadMemory);
  }

  private static void overwrite(
      LentRegion region, HomeCall call, long length, MemoryBytes.Source source) {
    if (call.getWriteLease() != 0) { // the primary would wait for the end of this very write
      throw new FsException(Errno.ESTALE, "a write under a lease has to be one-sided");
    }
    Store ask = call.getStore();
    ChangedBytes changed = changedBytes(ask, length);
    long _ =
        withAddress(
            length,
            source,
            address -> {
              if (call.getCopy() == 0) {
                region.changes().overwrite(ask.getOffset(), changed, address);
              } else {
                region
                    .overwrites()
                    .overwriteCopy(call.getCopy(), ask.getOffset(), changed, address);
              }
              return 0;
            });
  }

  private static ChangedBytes changedBytes(Store ask, long length) {
    PageRuns runs = runs(ask, length);
    BitSet changed = BitSet.valueOf(ask.getMask().asReadOnlyByteBuffer());
    for (int run = 0; ask.getMask().isEmpty() && run < runs.size(); run++) {
      changed.set(runs.start(run), runs.end(run));
    }
    if (changed.isEmpty() || changed.length() > length) {
      throw new FsException(Errno.EINVAL, "no changed bytes, or some that are not in the data");
    }
    return ask.getWholeWords() ? ChangedBytes.of(changed).asWholeWords() : ChangedBytes.of(changed);
  }

  private static long extend(
      LentRegion region,
      Waiter caller,
      Store ask,
      long length,
      MemoryBytes.Source source,
      AppendLog log) {
    OffsetChecks.checkSize(ask.getEnd());
    ExtendingWrite extendingWrite =
        new ExtendingWrite(ask.getOffset(), runs(ask, length), ask.getEnd(), ask.getId());
    if (ask.getTurn() == 0) {
      takeTurn(region, caller);
    } else {
      var _ = region.appendTurn().resume(ask.getTurn());
    }
    try {
      return log.record(
          region,
          ask.getId(),
          ask.getEnd(),
          () -> withAddress(length, source, copy -> region.changes().extend(extendingWrite, copy)));
    } finally {
      region.appendTurn().leave();
    }
  }

  private static PageRuns runs(Store ask, long length) {
    OffsetChecks.checkWrite(ask.getOffset(), length);
    PageRuns runs = new PageRuns(ask.getRunsCount() / 2);
    int end = 0;
    for (int i = 0; i + 1 < ask.getRunsCount(); i += 2) {
      int start = ask.getRuns(i);
      if (start < end || ask.getRuns(i + 1) <= start || ask.getRuns(i + 1) > length) {
        throw new FsException(Errno.EINVAL, "runs that are not in order, or not in the data");
      }
      end = ask.getRuns(i + 1);
      runs.add(start, end);
    }
    return runs;
  }

  /** Passes on the address of the bytes. */
  private static long withAddress(long length, MemoryBytes.Source source, LongUnaryOperator use) {
    if (source.addressOrZero() != 0) {
      return use.applyAsLong(source.addressOrZero());
    }
    long copy = RawMemory.allocate(Math.max(1, length));
    try {
      source.copy(0, copy, length);
      return use.applyAsLong(copy);
    } finally {
      RawMemory.free(copy);
    }
  }

  /**
   * Reserves a range at the end. The calling host keeps the turn to append. It writes the range
   * one-sided, then commits.
   */
  private static Reply reserve(LentRegion region, Waiter caller, long length) {
    if (givesNoRange(region, length)) {
      return HomeReplies.reserved(region, 0, 0); // else the caller would wait for the turn twice
    }
    takeTurn(region, caller);
    boolean reserved = false;
    try {
      if (givesNoRange(region, length)) {
        return HomeReplies.reserved(region, 0, 0); // nothing is to be appended one-sided
      }
      int epoch = region.slot().epoch();
      long offset = region.stat().size();
      OffsetChecks.checkWrite(offset, length);
      long token = region.appendTurn().reserve(offset, length, epoch).token();
      reserved = true;
      return HomeReplies.reserved(region, offset, token);
    } finally {
      if (!reserved) {
        region.appendTurn().leave();
      }
    }
  }

  private static boolean givesNoRange(LentRegion region, long length) {
    boolean ordered = region.changes().areOrdered();
    return region.slot().isDirect() || (ordered && length != TURN_BYTES);
  }

  private void commit(LentRegion region, CommitAppend commit) {
    AppendLock.Reservation reserved = region.appendTurn().resume(commit.getToken());
    if (commit.getLength() == 0) {
      region.appendTurn().leave(commit.getSettled());
      return;
    }
    try {
      long length = commit.getLength();
      if (length < 0 || length > reserved.length()) {
        throw new FsException(Errno.EINVAL, "more committed than reserved: " + length);
      }
      long end = reserved.offset() + length;
      memory
          .appends()
          .record(
              region,
              commit.getId(),
              end,
              () -> {
                if (!region.lentSlot().commit(reserved.epoch(), end)) {
                  throw new FsException(
                      Errno.EAGAIN, "a truncation cut the reserved range: append again");
                }
                return reserved.offset();
              });
    } finally {
      region.appendTurn().leave();
    }
  }

  private static Waiter waiter(NodeId caller, HomeCall call) {
    return new Waiter(caller, call.getWaiter(), call.getWaitedNanos());
  }

  private static void takeTurn(LentRegion region, Waiter caller) {
    if (!region.appendTurn().tryEnter(caller)) {
      throw new FsException(Errno.EAGAIN, "another host appends");
    }
  }
}
