package io.regionfs.cache;

import io.regionfs.data.Origins.Range;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.CacheOutcome;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.WantRange;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Answers what other hosts and commands ask about cached replicas. */
public final class CacheCalls {
  /** Well within the deadline of a call. */
  private static final Duration LONGEST_WAIT = Duration.ofSeconds(1);

  private final SealedFiles files;
  private final CachedReplicas cached;
  private final ReplicaAudit audit;
  private final Prefetches prefetches;

  CacheCalls(SealedFiles files, CachedReplicas cached, ReplicaAudit audit, Prefetches prefetches) {
    this.files = files;
    this.cached = cached;
    this.audit = audit;
    this.prefetches = prefetches;
  }

  /** Whether a read-only host may make the call. */
  public static boolean isReading(CacheCall call) {
    return call.hasWant()
        || call.hasRestore()
        || (call.hasJoin() && call.getJoin().getNumber() == 0)
        || (call.hasLoad() && call.getLoad().getReplica().getNumber() == 0);
  }

  /** Whether {@link #answer} returns at once, so that the transport's thread can call it. */
  public static boolean isQuick(CacheCall call) {
    return call.hasWant() || call.hasJoin() || call.hasLoad();
  }

  /** Never waits for another host. Fails with an {@link FsException}, here or in the result. */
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
      case LOAD -> {
        return CompletableFuture.supplyAsync(
            () -> reply.addAllHolders(files.origins().load(call.getLoad())).build(),
            files.demanded());
      }
      case JOIN -> reply.addAllHolders(join(call.getJoin()));
      case WATCH -> audit.departures().watchedBy(new NodeId(call.getWatch()));
      case LEAVE -> audit.departures().left(new NodeId(call.getLeave()));
      case ANNOUNCE -> reply.setSameSession(files.peers().tracker().announce(call.getAnnounce()));
      case EVICT ->
          call.getEvict().getInodesList().forEach(inode -> reply.addOutcomes(evict(inode)));
      case RESTORE ->
          call.getRestore().getInodesList().stream()
              .filter(inode -> audit.promiseRestore(new InodeId(inode)))
              .forEach(reply::addInodes);
      // Hosts up to 0.7.0 join file by file when JOIN_ALL fails.
      case JOIN_ALL, CALL_NOT_SET ->
          throw new FsException(Errno.EOPNOTSUPP, "an unknown call to the cache");
    }
    return CompletableFuture.completedFuture(reply.build());
  }

  /** As {@code CacheCall.join}. Does not wait. */
  public List<CachedAt> join(CachedAt replica) {
    audit.onUse();
    if (replica.getNumber() != 0) {
      audit.departures().watchedBy(new NodeId(replica.getNode()));
    }
    return files.peers().tracker().join(replica);
  }

  private CompletableFuture<CacheReply> want(WantRange range) {
    CachedReplica replica = cached.find(new InodeId(range.getReplica().getInode()));
    if (replica == null || replica.number() != range.getReplica().getNumber()) {
      throw new FsException(Errno.EIO, "the cached copy was evicted");
    }
    long offset = range.getOffset();
    if (offset < 0
        || range.getLength() <= 0
        || offset > replica.file().size() - range.getLength()) {
      throw new FsException(Errno.EINVAL, "a range beyond the file");
    }
    if (replica.isWhole()) {
      return CompletableFuture.completedFuture(answer(replica, range, null));
    }
    return CompletableFuture.completedFuture(range)
        .thenComposeAsync(asked -> fetch(replica, asked), files.demanded());
  }

  private CompletableFuture<CacheReply> fetch(CachedReplica replica, WantRange range) {
    if (!replica.awaits(
        CachedReplica.pieceAt(range.getOffset()))) { // or the call may be a repetition
      files
          .admission()
          .onWanted(
              replica.file(),
              new Range(range.getOffset(), range.getLength(), range.getUntil()),
              range.getTicket());
    }
    // Hosts that disagree on a span's keeper must not wait for each other.
    boolean waits =
        replica.awaitsAny()
            && (!files.peers().isSpread(replica.file())
                || files.origins().keeps(replica.file(), CachedReplica.pieceAt(range.getOffset())));
    Fetch fetch = waits ? files.fetchOf(replica) : null;
    CompletableFuture<Void> fetched =
        fetch != null
            ? fetch.need(range.getOffset(), range.getLength())
            : CompletableFuture.completedFuture(null);
    return files
        .environment()
        .completeAfter(
            fetched.thenApply(done -> true),
            range.getAtOnce() ? Duration.ZERO : LONGEST_WAIT,
            false)
        .handle(
            (done, failure) ->
                failure != null || done || fetch == null
                    ? answer(replica, range, failure)
                    : notYet(fetch));
  }

  private static CacheReply notYet(Fetch fetch) {
    CacheReply.Builder reply = CacheReply.newBuilder();
    fetch.originIdleNanos().ifPresent(reply::setOriginIdleNanos);
    return reply.build();
  }

  /** Fails only with EIO: the caller would take another errno for a failure of this host itself. */
  private CacheReply answer(CachedReplica replica, WantRange range, @Nullable Throwable failure) {
    boolean ready = replica.hasRange(range.getOffset(), range.getLength());
    if (failure != null || replica.isEvicted() || !(ready || range.getKnowsAbsent())) {
      throw new FsException(
          Errno.EIO, failure == null ? "the cached copy was evicted" : failure.toString());
    }
    if (ready) {
      cached.onReadByPeer(replica, CachedReplica.pieceAt(range.getOffset()), range.getLength());
    }
    CacheReply.Builder reply = CacheReply.newBuilder();
    if (range.getOffset() == 0) {
      files
          .origins()
          .versions()
          .lastNanos(replica.inode())
          .ifPresent(last -> reply.setConfirmedNanos(files.environment().nanos() - last));
    }
    return reply
        .setReady(ready)
        .setAbsent(!ready)
        .setWhole(replica.isWhole())
        .setEvictedPieces(replica.evictedPieces())
        .build();
  }

  private CacheOutcome evict(long inode) {
    CacheOutcome.Builder outcome = CacheOutcome.newBuilder().setFinished(true);
    CachedReplica replica = cached.find(new InodeId(inode));
    if (replica == null) {
      return outcome.build();
    }
    audit.holdIfHostsAway(replica);
    long bytes = replica.presentBytes();
    if (cached.evict(replica)) {
      outcome.setBytes(bytes);
    } else if (replica.isLastCopy()) {
      outcome.setError("its home is away, so this may be its last copy");
    } else if (!replica.isEvicted()) {
      outcome.setError("programs have it open or mapped: try again when they have ended");
    }
    return outcome.build();
  }
}
