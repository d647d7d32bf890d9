package io.regionfs.caching;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.Seal;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.copies.PieceClaim;
import io.regionfs.memory.Holes;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.CacheOutcome;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.Prefetch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches files because a command asks for it. The command repeats its question until each file is
 * finished. A file for which it has stopped asking is not begun. Safe for use by many threads.
 *
 * <pre>
 * a file:  unknown -> queued     the command asks for it
 *          queued  -> loading    at this host; for a file of a cache else at its keeper, or any host
 *          loading -> finished   with its size or an error
 *          any     -> unknown    the command has not asked for 15 s
 * </pre>
 *
 * <p>If its cache has disks, a file goes there first. It then needs no memory to count as loaded.
 */
final class Prefetches implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Prefetches.class);

  /** Small files take a few round trips each, so many are fetched at once. */
  private static final int THREADS = 16;

  private static final Duration ANSWER = Duration.ofMillis(500);
  static final long ABANDONED_NANOS = TimeUnit.SECONDS.toNanos(15);
  static final String PAUSED = "the command has paused: run it again";

  private final Environment environment;
  private final Metadata metadata;
  private final CachedCopies cached;
  private final FetchContext context;
  private final Fetches fetches;
  private final DiskPrefetches disks;

  /** By their tickets. */
  @GuardedBy("this")
  private final Map<Long, Run> runs = new HashMap<>();

  @GuardedBy("this")
  private boolean closed;

  /** One command. It has threads of its own, because another one's origin may hang. */
  private final class Run {
    final Workers threads = new Workers(environment, "cache-prefetch", THREADS);
    final Map<InodeId, Task> tasks = new HashMap<>();

    /** The size of the smallest file that a host has had no room for. */
    final Map<NodeId, Long> refused = new ConcurrentHashMap<>();

    /** Whether its files are larger than this host. */
    volatile boolean tooLarge;
  }

  Prefetches(FetchContext context, Fetches fetches) {
    CacheHost host = context.host();
    this.fetches = fetches;
    this.environment = host.environment();
    this.metadata = host.metadata();
    this.cached = host.cached();
    this.context = context;
    this.disks = new DiskPrefetches(context);
  }

  DiskPrefetches disks() {
    return disks;
  }

  /** Completes when all files are finished, or with their progress after a moment. */
  CompletableFuture<CacheReply> ask(Prefetch prefetch) {
    cached.measureRoom();
    List<Task> asked = tasksOf(prefetch, prefetch.getBytesLeft() > cached.roomBytes());
    CompletableFuture<?>[] outcomes =
        asked.stream().map(task -> task.outcome).toArray(CompletableFuture<?>[]::new);
    return environment
        .completeAfter(CompletableFuture.allOf(outcomes).thenApply(all -> true), ANSWER, false)
        .thenApply(done ->
            CacheReply.newBuilder()
                .addAllOutcomes(asked.stream().map(Task::progress).toList())
                .build());
  }

  private synchronized List<Task> tasksOf(Prefetch prefetch, boolean tooLarge) {
    if (closed) {
      throw new FsException(Errno.EIO, "this host is leaving the cluster");
    }
    Run run = runs.computeIfAbsent(prefetch.getTicket(), ticket -> new Run());
    run.tooLarge = run.tooLarge || tooLarge;
    List<Task> asked = new ArrayList<>();
    for (long inode : prefetch.getInodesList()) {
      Task task =
          run.tasks.computeIfAbsent(
              new InodeId(inode), key -> new Task(run, prefetch.getTicket(), key).start());
      task.askedNanos = environment.nanos();
      asked.add(task);
    }
    return asked;
  }

  private static FsException noRoom() {
    return new FsException(
        Errno.ENOSPC,
        "the host has no free memory for it: remove files, give it more --memory, or make room in its memory cgroup and /dev/shm");
  }

  /** For the command's user. */
  static String causeOf(FsException failure) {
    boolean gone = failure.errno() == Errno.ENOENT || failure.errno() == Errno.ESTALE;
    return gone ? "it has changed or is gone: run the command again" : failure.detail();
  }

  /** Returns whether commands remain. One that an origin has outlasted leaves no threads. */
  synchronized boolean forgetAbandoned() {
    for (Run run : runs.values()) {
      run.tasks.values().removeIf(Task::isAbandoned);
      if (run.tasks.isEmpty()) {
        run.threads.close();
      }
    }
    runs.values().removeIf(run -> run.tasks.isEmpty());
    return disks.forgetAbandoned() || !runs.isEmpty();
  }

  @Override
  public void close() {
    List<Run> last;
    synchronized (this) {
      closed = true;
      last = List.copyOf(runs.values());
    }
    last.forEach(run -> run.threads.closeAndAwait(FetchPool.CLOSING));
  }

  private final class Task {
    private final Run run;
    private final long ticket;
    private final InodeId inode;
    private final CompletableFuture<CacheOutcome> outcome = new CompletableFuture<>();
    private volatile long askedNanos = environment.nanos();
    private volatile @Nullable CachedCopy copy;
    private final AtomicLong diskBytes = new AtomicLong();

    Task(Run run, long ticket, InodeId inode) {
      this.ticket = ticket;
      this.run = run;
      this.inode = inode;
    }

    Task start() {
      var _ = outcome.completeAsync(this::finish, run.threads);
      return this;
    }

    CacheOutcome progress() {
      CachedCopy filling = copy;
      return outcome.getNow(
          CacheOutcome.newBuilder()
              .setBytes(filling == null ? 0 : filling.presentBytes())
              .setDiskBytes(diskBytes.get())
              .build());
    }

    private CacheOutcome finish() {
      try {
        return fetch().setFinished(true).build();
      } catch (FsException e) {
        LOG.debug("File {} is not prefetched: {}", inode, e.getMessage());
        return CacheOutcome.newBuilder().setFinished(true).setError(causeOf(e)).build();
      }
    }

    boolean isAbandoned() {
      return environment.nanos() - askedNanos > ABANDONED_NANOS;
    }

    private void requireAsked() {
      if (isAbandoned()) {
        throw new FsException(Errno.ETIMEDOUT, PAUSED);
      }
    }

    private CacheOutcome.Builder fetch() {
      requireAsked();
      Attributes file = metadata.attributes(inode);
      if (!file.isSealed()) {
        throw new FsException(
            Errno.EINVAL,
            file.seal() == Seal.PENDING
                ? "it is still being written: try again after its last close"
                : "it is not sealed: run regionfs seal first");
      }
      if (file.size() == 0 || context.host().needsNoCopy(file)) {
        return CacheOutcome.newBuilder().setBytes(file.size());
      }
      return file.hasOrigin() && context.peers().keepers().followPath(file)
          ? storeAndLoad(file)
          : CacheOutcome.newBuilder().setBytes(load(file));
    }

    /** The disks come first: they set the pace then, and the origin is read once. */
    private CacheOutcome.Builder storeAndLoad(Attributes file) {
      FsException notStored = null;
      try {
        disks.store(file, ticket, diskBytes, this::requireAsked);
      } catch (FsException e) {
        if (e.errno() == Errno.EINTR) {
          throw e;
        }
        notStored = e;
      }
      requireAsked();
      CacheOutcome.Builder loaded = CacheOutcome.newBuilder();
      try {
        loaded.setBytes(load(file));
      } catch (FsException e) {
        if (e.errno() != Errno.ENOSPC) {
          throw e;
        } else if (notStored != null) {
          String cause = "the hosts have no free memory for it, and " + causeOf(notStored);
          throw new FsException(Errno.ENOSPC, cause, e);
        }
        loaded.setOnlyOnDisks(true);
      }
      return loaded.setDiskBytes(notStored == null ? file.size() : 0);
    }

    /** Returns the file's size, or 0 if this host does not have all of it in its memory. */
    private long load(Attributes file) {
      Holes holes = findHoles(file);
      long knownBytes = file.size() - holes.bytes();
      long dataBytes = holes.isEmpty() ? knownBytes : Math.min(knownBytes, file.allocatedBytes());
      long spareBytes = cached.roomBytes() - dataBytes;
      if (!holes.isEmpty() || (context.peers().isSpread(file) && spareBytes < 0)) {
        // A piece under way also takes room for its unknown holes.
        long streams =
            spareBytes >= 0 && dataBytes < knownBytes
                ? 1 + spareBytes / THREADS / CachedCopy.PIECE_BYTES
                : Long.MAX_VALUE;
        return loadPieces(
            file, holes, spareBytes >= 0, (int) Math.min(streams, FetchQueue.ORIGIN_STREAMS));
      }
      boolean anyHost = file.hasOrigin(); // what counts is that it leaves the origin
      // A duplicate would push out files that only this host has.
      boolean leftToKeeper =
          anyHost && run.tooLarge && !context.peers().keeps(file, 0) && cached.find(file) == null;
      if (leftToKeeper && loadAtPeers(file, List.of())) {
        return 0;
      }
      if (loadHere(PieceClaim.prefetch(file, ticket))) {
        return file.size();
      }
      if (anyHost && ((!leftToKeeper && loadAtPeers(file, List.of())) || spillOver(file))) {
        return 0;
      }
      throw noRoom();
    }

    /** A file that some host has completely needs no origin, which may be gone or have changed. */
    private Holes findHoles(Attributes file) {
      if (context.origins().hasUnknownHoles(file) && cached.findWhole(inode) == null) {
        try (Upstream upstream = new Upstream(context, file, 0, 0)) {
          if (!upstream.isWholeAtPeer()) {
            context.origins().checkVersion(file, environment.nanos());
          }
        }
      }
      return context.origins().holesOf(file);
    }

    /** Returns false if this host has no room. */
    private boolean loadHere(PieceClaim claim) {
      CachedCopy filling = fetches.admit(claim);
      if (filling == null) {
        return false;
      }
      copy = filling;
      if (!run.tooLarge) {
        filling.onWholePrefetch();
      }
      for (int piece = claim.first(); piece < claim.end(); piece++) {
        while (filling.awaits(piece)) {
          fetches.fetchOf(filling).fetchNow(piece);
        }
      }
      boolean loaded = IntStream.range(claim.first(), claim.end()).allMatch(filling::has);
      FsException failure = filling.failure();
      if (!loaded && failure != null) {
        throw new FsException(failure.errno(), failure.detail(), failure);
      }
      return loaded;
    }

    /**
     * Loads each piece that is no hole, at this host or at its keeper. Returns as {@link #load}.
     *
     * @param here whether this host is tried first
     */
    private long loadPieces(Attributes file, Holes holes, boolean here, int atOnce) {
      AtomicLong next = new AtomicLong();
      AtomicBoolean elsewhere = new AtomicBoolean(!here);
      try (Upstream upstream = new Upstream(context, file, 0, ticket)) {
        Consumer<Integer> stream =
            _ -> {
              for (int piece; (piece = takePiece(next, file, holes)) >= 0; ) {
                requireAsked();
                PieceClaim claim = PieceClaim.needed(file, piece, ticket);
                if (!here || !loadHere(claim)) {
                  elsewhere.set(true);
                  if (upstream.awaitPeer(piece) == null && !loadHere(claim)) {
                    throw noRoom();
                  }
                }
              }
            };
        List<Integer> streams = IntStream.range(0, atOnce).boxed().toList();
        context
            .pool()
            .await(file.inode(), FetchPool.forEach(streams, stream, context.pool().demanded()));
      }
      return elsewhere.get() ? 0 : file.size();
    }

    /** Takes the first piece with data from an offset on; -1 if there is none. */
    private static int takePiece(AtomicLong next, Attributes file, Holes holes) {
      LongUnaryOperator behind =
          at -> CachedCopy.startOf(CachedCopy.pieceAt(holes.nextData(at)) + 1);
      long offset = holes.nextData(next.getAndUpdate(behind));
      return offset < file.size() ? CachedCopy.pieceAt(offset) : -1;
    }

    /**
     * Waits until other hosts have the whole file. Returns false if they do not get it.
     *
     * @param copies none: those that its keeper names
     */
    private boolean loadAtPeers(Attributes file, List<CachedAt> copies) {
      try (Upstream upstream = new Upstream(context, file, 0, ticket)) {
        upstream.joined(copies);
        return IntStream.range(0, CachedCopy.piecesOf(file))
            .allMatch(piece -> upstream.awaitPeer(piece) != null);
      }
    }

    /** Keepers get their files by their total memory, so one may be full while others are not. */
    private boolean spillOver(Attributes file) {
      for (NodeId host : context.peers().keepers().spares(file)) {
        if (file.size() >= run.refused.getOrDefault(host, Long.MAX_VALUE)) {
          continue;
        }
        List<CachedAt> copies = context.peers().loadAt(host, file.inode(), ticket);
        if (!copies.isEmpty()) {
          return loadAtPeers(file, copies);
        }
        run.refused.merge(host, file.size(), Math::min);
      }
      return false;
    }
  }
}
