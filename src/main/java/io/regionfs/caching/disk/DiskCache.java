package io.regionfs.caching.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.caching.disk.DiskTroubles.Kind;
import io.regionfs.caching.disk.PieceStore.Found;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Uses a {@link PieceStore} in threads of its own, so that it can only cost speed. A write is
 * queued, or dropped if the disk is behind. A read is given up after {@link #PATIENCE}, and not
 * begun while the disk {@linkplain DiskPace lags} behind the origin. Each second, the store gets
 * the chance to give way to other files. Safe for use by many threads.
 */
public final class DiskCache implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofSeconds(2);
  private static final Duration CLOSING = Duration.ofSeconds(5);
  private static final Duration WATCH = Duration.ofSeconds(1);
  private static final int READERS = 32;
  private static final int WRITERS = 4;
  private static final long MOST_QUEUED_BYTES = 64 << 20;
  private static final long REFUSING_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long HUNG_NANOS = Duration.ofSeconds(10).toNanos();

  /** What became of a read. */
  public enum Outcome {
    READ,
    /** It was read, but is not on the disk yet. */
    QUEUED,
    ABSENT,
    /** The disk was not asked, or has failed. */
    UNKNOWN
  }

  /** A range of a piece of this size. */
  public record Part(int pieceBytes, int offset, int length) {}

  private record Queued(PieceBuffer piece, long sinceNanos, CompletableFuture<Void> left) {}

  private final Environment environment;
  private final PieceStore store;
  private final DiskTroubles troubles;
  private final Workers readers;
  private final Workers writers;
  private final DiskPace pace;
  private volatile long refusingUntil;

  /** The oldest first. Reads find them here. */
  @GuardedBy("this")
  private final Map<PieceKey, Queued> queued = new LinkedHashMap<>();

  @GuardedBy("this")
  private long queuedBytes;

  @GuardedBy("this")
  private CompletableFuture<?> written = CompletableFuture.completedFuture(null);

  public DiskCache(Environment environment, PieceStore store) {
    this.environment = environment;
    this.store = store;
    this.troubles = new DiskTroubles(environment, store.directory());
    this.readers = new Workers(environment, "disk-read", READERS);
    this.writers = new Workers(environment, "disk-write", WRITERS);
    this.pace = new DiskPace(environment, troubles);
    this.refusingUntil = environment.nanos();
    writers.execute(this::prepare);
  }

  private void prepare() {
    try {
      store.prepare();
    } catch (IOException e) {
      onFailure(e);
    }
    watch();
  }

  private void watch() {
    try {
      Shortage shortage = store.giveWay();
      if (shortage != Shortage.NONE) {
        troubles.on(Kind.of(shortage), "");
      }
    } catch (IOException e) {
      onFailure(e);
    } finally {
      writers.schedule(WATCH, this::watch);
    }
  }

  /**
   * Nothing writes to the address after this call.
   *
   * @param expected whether the piece was there before
   * @param originNanos how long a load from its origin takes; 0: that is not known yet
   */
  public Outcome read(PieceKey key, Part part, long address, boolean expected, long originNanos)
      throws InterruptedException {
    if (readQueued(key, part, address)) {
      return Outcome.QUEUED;
    }
    long start = environment.nanos();
    if (!pace.isWorthAsking(expected, originNanos)) {
      return Outcome.UNKNOWN;
    }
    PieceBuffer buffer = new PieceBuffer(part.pieceBytes, part.offset, part.length);
    CompletableFuture<Outcome> reading = begin(key, buffer);
    try {
      if (!environment.await(reading, PATIENCE)) {
        pace.onOverdue(reading, start);
        return Outcome.UNKNOWN;
      }
      Outcome outcome = reading.getNow(Outcome.UNKNOWN);
      if (outcome == Outcome.READ) {
        RawMemory.copy(buffer.addressOf(part.offset), address, part.length);
      }
      return outcome;
    } finally {
      var _ = reading.whenComplete((done, failure) -> buffer.close());
    }
  }

  private synchronized boolean readQueued(PieceKey key, Part part, long address) {
    Queued waiting = queued.get(key);
    if (waiting != null) {
      RawMemory.copy(waiting.piece.addressOf(part.offset), address, part.length);
    }
    return waiting != null;
  }

  public synchronized boolean isQueued(PieceKey key) {
    return queued.containsKey(key);
  }

  private CompletableFuture<Outcome> begin(PieceKey key, PieceBuffer buffer) {
    try {
      return CompletableFuture.supplyAsync(() -> readNow(key, buffer), readers);
    } catch (RejectedExecutionException | OutOfMemoryError e) { // closed, or no thread can start
      return CompletableFuture.completedFuture(Outcome.UNKNOWN);
    }
  }

  private Outcome readNow(PieceKey key, PieceBuffer buffer) {
    DiskPace.Read read = pace.begin(buffer.bytes());
    Found found = null;
    try {
      found = store.read(key, buffer);
    } catch (IOException e) {
      onFailure(e);
    } finally {
      pace.end(read, found == Found.PIECE);
    }
    if (found == Found.DAMAGE) {
      troubles.on(Kind.DAMAGED, "");
    }
    return found == Found.PIECE
        ? Outcome.READ
        : found == Found.NOTHING ? Outcome.ABSENT : Outcome.UNKNOWN;
  }

  private void onFailure(IOException e) {
    troubles.on(Kind.FAILED, String.valueOf(e.getMessage()));
  }

  /** A piece that was there is absent. */
  public void onLost() {
    if (!troubles.isGivingWay()) {
      troubles.on(Kind.CLEANED, "");
    }
  }

  /** Whether it is so much slower than such an origin that its pieces are loaded from there. */
  public boolean lagsBehind(long originNanos) {
    return pace.lagsBehind(originNanos);
  }

  /** Whether a further piece would probably be kept, and could be read again. */
  public synchronized boolean isTaking(long originNanos) {
    return queuedBytes < MOST_QUEUED_BYTES / 2 && isWorking(originNanos);
  }

  /** As {@link #isTaking}, but waits while the queue is too long and moves. */
  public boolean awaitTaking(long originNanos) throws InterruptedException {
    for (CompletableFuture<Void> next; (next = oldestOfLongQueue()) != null; ) {
      if (!environment.await(next, Duration.ofNanos(HUNG_NANOS))) {
        return false;
      }
    }
    return isWorking(originNanos);
  }

  private synchronized @Nullable CompletableFuture<Void> oldestOfLongQueue() {
    return queuedBytes < MOST_QUEUED_BYTES / 2 ? null : queued.values().iterator().next().left;
  }

  /** Waits until the piece is not queued any more, or the disk seems to hang. */
  public void awaitWrite(PieceKey key) throws InterruptedException {
    Queued waiting;
    synchronized (this) {
      waiting = queued.get(key);
    }
    if (waiting != null) {
      var _ = environment.await(waiting.left, Duration.ofNanos(HUNG_NANOS));
    }
  }

  private boolean isWorking(long originNanos) {
    return environment.nanos() - refusingUntil >= 0
        && pace.isAnswering()
        && (originNanos == 0 || !pace.lagsBehind(originNanos));
  }

  /** Copies a whole piece, and has it written later. Completes with whether it is on the disk. */
  public CompletableFuture<Boolean> write(PieceKey key, long address, int length, Claim claim) {
    PieceBuffer piece = new PieceBuffer(length, 0, length);
    RawMemory.copy(address, piece.addressOf(0), length);
    if (!enqueue(key, piece)) {
      piece.close();
      return CompletableFuture.completedFuture(false);
    }
    CompletableFuture<Boolean> stored;
    try {
      stored = CompletableFuture.supplyAsync(() -> writeNow(key, piece, claim), writers);
    } catch (RejectedExecutionException | OutOfMemoryError e) { // closed, or no thread can start
      stored = CompletableFuture.completedFuture(false);
    }
    return stored.whenComplete((done, failure) -> dequeue(key, piece));
  }

  private synchronized boolean enqueue(PieceKey key, PieceBuffer piece) {
    if (queuedBytes + piece.bytes() > MOST_QUEUED_BYTES) {
      troubles.on(Kind.SLOW, "");
      return false;
    }
    if (queued.putIfAbsent(key, new Queued(piece, environment.nanos(), new CompletableFuture<>()))
        != null) {
      return false;
    }
    written = queuedBytes == 0 ? new CompletableFuture<>() : written;
    queuedBytes += piece.bytes();
    return true;
  }

  private synchronized void dequeue(PieceKey key, PieceBuffer piece) {
    Objects.requireNonNull(queued.remove(key)).left.complete(null);
    queuedBytes -= piece.bytes();
    piece.close();
    if (queuedBytes == 0) {
      written.complete(null);
    }
  }

  private boolean writeNow(PieceKey key, PieceBuffer piece, Claim claim) {
    boolean stored = false;
    try {
      Shortage shortage = store.write(key, piece, claim);
      stored = shortage == Shortage.NONE;
      if (!stored) {
        troubles.on(Kind.of(shortage), "");
      }
    } catch (IOException e) {
      onFailure(e);
    }
    refusingUntil = environment.nanos() + (stored ? 0 : REFUSING_NANOS);
    return stored;
  }

  /** For {@code status}; empty: there is none. */
  public synchronized String trouble() {
    long now = environment.nanos();
    if (pace.hasOverdue()
        || queued.values().stream().limit(1).anyMatch(one -> now - one.sinceNanos > HUNG_NANOS)) {
      troubles.on(Kind.SLOW, "");
    }
    return troubles.text();
  }

  private synchronized CompletableFuture<?> written() {
    return written;
  }

  /** Waits a little for the queued pieces, which the next job wants. */
  @Override
  public void close() {
    var _ = environment.awaitUninterruptibly(written(), CLOSING.toNanos());
    readers.close();
    writers.close();
  }
}
