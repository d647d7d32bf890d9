package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when one engine takes a snapshot. The engine then drops the entries up to the snapshot
 * before. If nothing is new, it writes no snapshot and drops the entries up to the last one. A
 * snapshot is due
 *
 * <ul>
 *   <li>when the entries since the last one are as large as that snapshot, so the size of the state
 *       bounds the size of the log;
 *   <li>while the disk is short of space and the log holds some;
 *   <li>after a number of entries or after some time, which keeps restarts short;
 *   <li>when the last one has failed or is damaged.
 * </ul>
 */
final class SnapshotSchedule {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotSchedule.class);

  /**
   * After a snapshot, the next one waits for this many times the duration of writing it, unless the
   * log has outgrown it.
   */
  private static final int SHARE_OF_TIME = 10;

  private static final long PAUSE_AFTER_FAILURE_NANOS = 10_000_000_000L;

  /** The log may grow by this much between two snapshots, however small the state is. */
  private static final long LEAST_GROWTH_BYTES = 8 << 20;

  /** The log has two such steps, unless a burst of entries came or the state has shrunk. */
  private static final int LONGEST_LOG_STEPS = 3;

  private static final long DROPPING_NANOS = 2_000_000_000L;
  private static final long WORTH_FREEING_BYTES = 1 << 20;
  private static final int SNAPSHOT_BYTES_PER_INODE = 100;

  private final RaftOptions options;
  private final Engine engine;
  private final DiskSpace space;
  private final Snapshots snapshots;
  private final AtomicBoolean running = new AtomicBoolean();
  private boolean wasWorthFreeing;
  private volatile boolean failed;
  private volatile long lastAt = System.nanoTime();
  private volatile long notBefore = System.nanoTime();

  SnapshotSchedule(RaftOptions options, Engine engine, Snapshots snapshots, DiskSpace space) {
    this.engine = engine;
    this.space = space;
    this.options = options;
    this.snapshots = snapshots;
  }

  /** An estimate of the free space that the next snapshot needs, or the rest of the current one. */
  long bytesToCome(LogPosition at, long inodes) {
    ChecksummedSnapshots stored = engine.storage().snapshots();
    long last = stored.lastBytes();
    long next = Math.max(last + Math.min(last, growth(at)), inodes * SNAPSHOT_BYTES_PER_INODE);
    return Math.max(0, next - stored.unfinishedBytes());
  }

  private long length(LogPosition at) {
    return engine.storage().entrySizes().bytesBetween(0, at.appliedIndex());
  }

  private long growth(LogPosition at) {
    return engine.storage().entrySizes().bytesBetween(at.snapshotIndex(), at.appliedIndex());
  }

  /** Takes a snapshot if one is due. */
  void look(LogPosition at) {
    if (running.get()
        || engine.storage().snapshots().isFetching()
        || !isDue(at)
        || !space.hasRoomForSnapshot(0)) {
      return;
    }
    if (engine.storage().snapshots().isDamaged()
        && at.lastIndex() == at.snapshotIndex()
        && engine.node().isLeader()) {
      // A new snapshot needs a new entry. This one is a batch without commands.
      engine.node().apply(new Task(ByteBuffer.allocate(0), status -> {}));
      return;
    }
    wasWorthFreeing = length(at) >= WORTH_FREEING_BYTES;
    CompletableFuture<Void> _ =
        take()
            .exceptionally(failure -> {
              LOG.warn("No snapshot: {}", failure.getMessage());
              return null;
            });
  }

  private boolean isDue(LogPosition at) {
    long now = System.nanoTime();
    boolean rested = now - notBefore >= 0;
    if (failed) {
      return rested;
    }
    Storage storage = engine.storage();
    long step = Math.max(LEAST_GROWTH_BYTES, storage.snapshots().lastBytes());
    if (growth(at) >= step || length(at) >= LONGEST_LOG_STEPS * step) {
      return true;
    }
    long entries = at.appliedIndex() - at.snapshotIndex();
    boolean old =
        entries >= options.snapshotEntries()
            || (entries > 0 && now - lastAt >= options.snapshotInterval().toNanos());
    // RocksDB deletes the last file with dropped entries at its next write. One more turn is one.
    boolean lingers = wasWorthFreeing && now - lastAt >= DROPPING_NANOS;
    boolean freesSpace =
        !space.shortage().isEmpty() && (length(at) >= WORTH_FREEING_BYTES || lingers);
    boolean repairs = storage.snapshots().isDamaged() && (entries > 0 || engine.node().isLeader());
    return rested && (old || freesSpace || repairs);
  }

  CompletableFuture<Void> take() {
    CompletableFuture<Void> taken = new CompletableFuture<>();
    running.set(true);
    engine
        .node()
        .snapshot(status -> {
          lastAt = System.nanoTime();
          // A busy engine is writing or fetching another snapshot.
          failed = !status.isOk() && status.getRaftError() != RaftError.EBUSY;
          notBefore =
              lastAt
                  + (failed
                      ? PAUSE_AFTER_FAILURE_NANOS
                      : SHARE_OF_TIME * snapshots.last().writing().toNanos());
          running.set(false);
          if (status.isOk()) {
            taken.complete(null);
          } else {
            taken.completeExceptionally(new IllegalStateException(status.toString()));
          }
        });
    return taken;
  }
}
