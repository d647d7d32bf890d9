package io.regionfs.caching;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.server.CacheHandler;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.SmallFileReplies;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.CacheOutcome;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.ReadFiles;
import io.regionfs.proto.WantRange;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Answers what other hosts and commands ask about cached copies. */
final class CacheCalls implements CacheHandler {

  private final FetchContext context;
  private final CachedCopies cached;
  private final CopyAudit audit;
  private final Prefetches prefetches;
  private final Fetches fetches;
  private final PieceAdmission admission;
  private final KeeperCalls keeper;

  /** As {@link FileBytesList#getCacheEpoch}. It begins beyond those of earlier processes. */
  private final AtomicLong epoch;

  CacheCalls(
      FetchContext context,
      Fetches fetches,
      PieceAdmission admission,
      CopyAudit audit,
      Prefetches prefetches) {
    this.context = context;
    this.cached = context.cached();
    this.fetches = fetches;
    this.admission = admission;
    this.keeper = new KeeperCalls(context, fetches, admission);
    this.epoch = new AtomicLong(context.environment().timeOfDay().toEpochMilli() << 20);
    cached.whenEvicted(copy -> epoch.incrementAndGet());
    this.audit = audit;
    this.prefetches = prefetches;
  }

  @Override
  public CompletableFuture<CacheReply> answer(CacheCall call) {
    audit.onUse();
    CacheReply.Builder reply = CacheReply.newBuilder();
    switch (call.getCallCase()) {
      case WANT -> {
        return want(call.getWant());
      }
      case PREFETCH -> {
        return prefetches.ask(call.getPrefetch());
      }
      case STORE -> {
        return prefetches.disks().answer(call.getStore());
      }
      case LOAD -> {
        return CompletableFuture.supplyAsync(
            () -> reply.addAllHolders(keeper.load(call.getLoad())).build(),
            context.pool().demanded());
      }
      case CENSUS -> {
        return context
            .environment()
            .completeAfter(
                audit.announceAll().thenApply(done -> reply.build()),
                RangeWaits.LONGEST_WAIT,
                reply.build());
      }
      case JOIN -> reply.addAllHolders(join(call.getJoin()));
      case WATCH -> audit.departures().watchedBy(new NodeId(call.getWatch()));
      case LEAVE -> audit.departures().left(new NodeId(call.getLeave()));
      case ANNOUNCE -> reply.setSameSession(context.peers().tracker().announce(call.getAnnounce()));
      case EVICT ->
          call.getEvict().getInodesList().forEach(inode -> reply.addOutcomes(evict(inode)));
      case RESTORE ->
          call.getRestore().getInodesList().stream()
              .filter(inode -> audit.promiseRestore(new InodeId(inode)))
              .forEach(reply::addInodes);
      case JOIN_ALL, CALL_NOT_SET ->
          throw new FsException(Errno.EOPNOTSUPP, "an unknown call to the cache");
    }
    return CompletableFuture.completedFuture(reply.build());
  }

  @Override
  public @Nullable CompletableFuture<?> loadFor(ReadFiles ask) {
    boolean lacks =
        ask.getCached()
            && ask.getInodesCount() == 1
            && findWhole(new InodeId(ask.getInodes(0))) == null;
    return lacks ? keeper.loadSmall(ask) : null;
  }

  @Override
  public @Nullable LentRegion findWhole(InodeId file) {
    return cached.findWhole(file);
  }

  @Override
  public FileBytesList.Builder readFiles(ReadFiles ask, RpcResponder responder) {
    long before = epoch.get(); // the copies are found afterwards
    FileBytesList.Builder reply =
        SmallFileReplies.answer(ask, responder, inode -> cached.useWhole(inode, ask.getHasHome()));
    if (ask.getWithoutBytes()
        && ask.getInodesCount() == 1
        && reply.getFilesCount() == 0
        && context.origins().isOnDisk(new InodeId(ask.getInodes(0)))) {
      reply.addFilesBuilder().setInode(ask.getInodes(0));
    }
    return reply.setCacheEpoch(before);
  }

  @Override
  public List<CachedAt> join(CachedAt copy) {
    audit.onUse();
    if (copy.getNumber() != 0) {
      audit.departures().watchedBy(new NodeId(copy.getNode()));
    }
    return context.peers().tracker().join(copy);
  }

  private CompletableFuture<CacheReply> want(WantRange range) {
    CachedCopy copy = cached.find(new InodeId(range.getReplica().getInode()));
    if (copy == null
        || copy.number() != range.getReplica().getNumber()
        || (range.getHasHome() && copy.file().hasOrigin())) {
      throw new FsException(Errno.EIO, "the cached copy was evicted");
    }
    long offset = range.getOffset();
    if (offset < 0 || range.getLength() <= 0 || offset > copy.file().size() - range.getLength()) {
      throw new FsException(Errno.EINVAL, "a range beyond the file");
    }
    if (copy.isWhole()) {
      return CompletableFuture.completedFuture(answer(copy, range, null));
    }
    Duration wait = range.getAtOnce() ? Duration.ZERO : RangeWaits.LONGEST_WAIT;
    return fetches
        .load(() -> admit(copy, range), CachedCopy.pieceAt(offset), wait)
        .handle((done, failure) ->
            failure != null || done ? answer(copy, range, failure) : notYet(copy));
  }

  /** As {@link Fetches#load} needs it. */
  private @Nullable CachedCopy admit(CachedCopy copy, WantRange range) {
    int piece = CachedCopy.pieceAt(range.getOffset());
    if (!copy.awaits(piece)) { // or the call may be a repetition
      admission.onWanted(
          copy.file(),
          new Range(range.getOffset(), range.getLength(), range.getUntil()),
          range.getTicket());
    }
    // Hosts that disagree on a span's keeper must not wait for each other.
    Peers peers = context.peers();
    return !peers.isSpread(copy.file()) || peers.keeps(copy.file(), piece) ? copy : null;
  }

  private CacheReply notYet(CachedCopy copy) {
    CacheReply.Builder reply = CacheReply.newBuilder();
    fetches.originIdleNanos(copy).ifPresent(reply::setOriginIdleNanos);
    return reply.build();
  }

  /** Fails only with EIO: the caller would take another errno for a failure of this host itself. */
  private CacheReply answer(CachedCopy copy, WantRange range, @Nullable Throwable failure) {
    boolean ready = copy.hasRange(range.getOffset(), range.getLength());
    if (failure != null || copy.isEvicted()) {
      throw new FsException(
          Errno.EIO, failure == null ? "the cached copy was evicted" : failure.toString());
    }
    if (ready) {
      cached.onReadByPeer(copy, CachedCopy.pieceAt(range.getOffset()), range.getLength());
    }
    CacheReply.Builder reply = CacheReply.newBuilder();
    if (range.getOffset() == 0) {
      context
          .origins()
          .versions()
          .lastNanos(copy.inode())
          .ifPresent(last -> reply.setConfirmedNanos(context.environment().nanos() - last));
    }
    return reply
        .setReady(ready)
        .setAbsent(!ready)
        .setWhole(copy.isWhole())
        .setEvictedPieces(copy.evictedPieces())
        .build();
  }

  private CacheOutcome evict(long inode) {
    CacheOutcome.Builder outcome = CacheOutcome.newBuilder().setFinished(true);
    CachedCopy copy = cached.find(new InodeId(inode));
    if (copy == null) {
      return outcome.build();
    }
    audit.holdIfHostsAway(copy);
    long bytes = copy.storedBytes();
    if (cached.evict(copy)) {
      outcome.setBytes(bytes);
    } else if (copy.isLastCopy()) {
      outcome.setError("its home is away, so this may be its last copy");
    } else if (!copy.isEvicted()) {
      outcome.setError("programs have it open or mapped: try again when they have ended");
    }
    return outcome.build();
  }
}
