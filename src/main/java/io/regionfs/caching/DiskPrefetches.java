package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.Holes;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.CacheOutcome;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.StoreFile;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Brings the files of a prefetch onto their keepers' disks. The prefetching host repeats its
 * question until each keeper has finished its pieces of a file. No bytes pass between hosts, and
 * none take lent memory. Safe for use by many threads.
 */
final class DiskPrefetches {
  /** Of one file. Each holds a piece, and waits for its write. */
  private static final int MOST_STREAMS = 8;

  private static final Duration SHORTEST_PAUSE = Duration.ofMillis(2);
  private static final Duration LONGEST_PAUSE = Duration.ofMillis(500);

  private final FetchContext context;
  private final Environment environment;
  private final Peers peers;
  private final Map<Key, Task> tasks = new ConcurrentHashMap<>();
  private final AtomicInteger running = new AtomicInteger();

  private record Key(long ticket, InodeId file) {}

  DiskPrefetches(FetchContext context) {
    this.context = context;
    this.environment = context.environment();
    this.peers = context.peers();
  }

  /**
   * Returns when the disks have all of a cache's file, and fails if they do not get it.
   *
   * @param stored grows by the bytes that they have
   * @param requireAsked throws if the command has ended
   */
  void store(Attributes file, long ticket, AtomicLong stored, Runnable requireAsked) {
    List<NodeId> keepers =
        IntStream.range(0, CachedCopy.piecesOf(file))
            .mapToObj(piece -> peers.keeperOf(file, piece))
            .distinct()
            .toList();
    StoreFile call =
        StoreFile.newBuilder().setTicket(ticket).setInode(file.inode().value()).build();
    FetchPool pool = context.pool();
    pool.await(
        file.inode(),
        FetchPool.forEach(
            keepers, keeper -> follow(keeper, call, stored, requireAsked), pool.demanded()));
    if (stored.get() != file.size()) {
      throw new FsException(Errno.EAGAIN, "hosts have joined or left: run the command again");
    }
  }

  private void follow(NodeId keeper, StoreFile call, AtomicLong stored, Runnable requireAsked) {
    CacheOutcome last = CacheOutcome.getDefaultInstance();
    for (Duration pause = SHORTEST_PAUSE; ; pause = doubled(pause)) {
      requireAsked.run();
      CacheOutcome now = ask(keeper, call);
      stored.addAndGet(now.getBytes() - last.getBytes());
      last = now;
      if (!now.getError().isEmpty()) {
        throw new FsException(Errno.EIO, now.getError());
      } else if (now.getFinished()) {
        return;
      }
      try {
        environment.sleep(pause);
      } catch (InterruptedException e) {
        throw FetchPool.interrupted(new InodeId(call.getInode()), e);
      }
    }
  }

  private static Duration doubled(Duration pause) {
    return Duration.ofNanos(Math.min(2 * pause.toNanos(), LONGEST_PAUSE.toNanos()));
  }

  private CacheOutcome ask(NodeId keeper, StoreFile call) {
    if (keeper.equals(peers.self())) {
      CompletableFuture<CacheReply> own = answer(call);
      context.pool().await(new InodeId(call.getInode()), own);
      return Objects.requireNonNull(own.getNow(null)).getOutcomes(0);
    }
    AtomicReference<@Nullable CacheReply> reply = new AtomicReference<>();
    try {
      boolean _ =
          peers
              .waits()
              .withPlaceIfFree(
                  keeper,
                  mayWait -> {
                    StoreFile.Builder sent = call.toBuilder().setAtOnce(!mayWait);
                    reply.set(peers.ask(keeper, CacheCall.newBuilder().setStore(sent)));
                    return true;
                  });
    } catch (FsException e) {
      peers.failed(keeper, e);
      throw e;
    }
    return Objects.requireNonNull(reply.get()).getOutcomes(0);
  }

  /** As a keeper. Completes when the file is finished, or with its progress. Does not wait. */
  CompletableFuture<CacheReply> answer(StoreFile call) {
    Key key = new Key(call.getTicket(), new InodeId(call.getInode()));
    Task fresh = new Task(key);
    Task known = tasks.putIfAbsent(key, fresh);
    Task task = known != null ? known : fresh.start();
    task.askedNanos = environment.nanos();
    Duration wait = call.getAtOnce() ? Duration.ZERO : RangeWaits.LONGEST_WAIT;
    return environment
        .completeAfter(task.outcome.thenApply(done -> true), wait, false)
        .thenApply(done -> CacheReply.newBuilder().addOutcomes(task.progress()).build());
  }

  /** Returns whether files remain. */
  boolean forgetAbandoned() {
    tasks.values().removeIf(Task::isAbandoned);
    return !tasks.isEmpty();
  }

  /** This host's pieces of one file. */
  private final class Task {
    private final Key key;
    private final CompletableFuture<CacheOutcome> outcome = new CompletableFuture<>();
    private final AtomicLong stored = new AtomicLong();
    private final AtomicInteger nextPiece = new AtomicInteger();
    private volatile long askedNanos = environment.nanos();
    private volatile @Nullable String failure;

    Task(Key key) {
      this.key = key;
    }

    Task start() {
      var _ = outcome.completeAsync(this::finish, context.pool().demanded());
      return this;
    }

    boolean isAbandoned() {
      return environment.nanos() - askedNanos > Prefetches.ABANDONED_NANOS;
    }

    CacheOutcome progress() {
      return outcome.getNow(CacheOutcome.newBuilder().setBytes(stored.get()).build());
    }

    private CacheOutcome finish() {
      int files = running.incrementAndGet();
      try {
        storeAll(Math.max(1, Math.min(MOST_STREAMS, FetchQueue.ORIGIN_STREAMS / files)));
      } catch (FsException e) {
        failure = Prefetches.causeOf(e);
      } finally {
        running.decrementAndGet();
      }
      CacheOutcome.Builder finished = CacheOutcome.newBuilder().setFinished(true);
      String cause = failure;
      return finished.setBytes(stored.get()).setError(cause == null ? "" : cause).build();
    }

    private void storeAll(int mostStreams) {
      Attributes file = context.host().origins().attributesOf(key.file);
      if (!file.hasOrigin()) {
        throw new FsException(Errno.EINVAL, "it has no bytes at an origin");
      }
      if (context.origins().hasUnknownHoles(file)) {
        context.origins().checkVersion(file, environment.nanos());
      }
      FetchPool pool = context.pool();
      List<Integer> streams =
          IntStream.range(0, Math.min(mostStreams, CachedCopy.piecesOf(file))).boxed().toList();
      pool.await(key.file, FetchPool.forEach(streams, any -> stream(file), pool.demanded()));
    }

    private void stream(Attributes file) {
      OriginSource source = new OriginSource(context, file, key.ticket, false);
      int batch = context.pool().queueOf(file).batchPieces();
      int pieces = CachedCopy.piecesOf(file);
      for (int first; failure == null && (first = nextPiece.getAndAdd(batch)) < pieces; ) {
        if (peers.keeps(file, first)) {
          storeBatch(file, source, first, Math.min(pieces, first + batch));
        }
      }
    }

    private void storeBatch(Attributes file, OriginSource source, int first, int end) {
      Holes holes = context.origins().holesOf(file);
      long until = Math.min(file.size(), CachedCopy.startOf(end));
      for (int piece = first; piece < end && failure == null; piece++) {
        long start = CachedCopy.startOf(piece);
        int length = CachedCopy.lengthOf(file, piece);
        if (isAbandoned()) {
          failure = Prefetches.PAUSED;
        } else if (holes.nextData(start) >= start + length || source.storeOnDisk(piece, until)) {
          stored.addAndGet(length);
        } else {
          failure = refusal();
        }
      }
    }

    private String refusal() {
      String host = context.host().metadata().node(peers.self()).name();
      return context.origins().disk() == null
          ? host + " has no disk cache: give --disk-cache to all hosts"
          : "the disk cache of " + host + " does not take it: 'regionfs status' says why";
    }
  }
}
