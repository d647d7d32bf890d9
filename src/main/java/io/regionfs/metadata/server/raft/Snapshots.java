package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import io.regionfs.metadata.state.MetaReplicaState;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.FileOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the state to snapshots and loads it from them. Commands stop only for a moment. Another
 * thread then writes the snapshot while they continue.
 */
final class Snapshots {
  private static final Logger LOG = LoggerFactory.getLogger(Snapshots.class);
  private static final int BUFFER_BYTES = 256 << 10;

  /**
   * The code for every failure of a snapshot. It must not be EIO, which the engine takes for a
   * failure of its own.
   */
  private static final RaftError FAILED = RaftError.ECANCELED;

  private final MetaReplicaState replicaState;
  private final DiskSpace space;
  private final ExecutorService writerThread;
  private volatile LatestSnapshot last = LatestSnapshot.NONE;
  private volatile @Nullable IOException unreadable;
  private volatile String trouble = "";

  Snapshots(MetaReplicaState replicaState, DiskSpace space, ExecutorService writerThread) {
    this.space = space;
    this.replicaState = replicaState;
    this.writerThread = writerThread;
  }

  LatestSnapshot last() {
    return last;
  }

  /** Why the last snapshot could not be written; empty if it was. */
  String trouble() {
    return trouble;
  }

  /** Returns why {@link #load} failed and forgets it, because the files may be restored. */
  @Nullable IOException takeUnreadable() {
    IOException failure = unreadable;
    unreadable = null;
    return failure;
  }

  /** Takes a snapshot. Runs in the thread that applies commands. */
  void save(SnapshotWriter writer, Closure done) {
    long started = System.nanoTime();
    MetaReplicaState.Snapshot snapshot;
    try {
      snapshot = replicaState.snapshot();
    } catch (RuntimeException e) {
      LOG.error("Could not take a snapshot", e);
      done.run(new Status(FAILED, "could not take a snapshot: %s", e));
      return;
    }
    Duration pause = Duration.ofNanos(System.nanoTime() - started);
    try {
      writerThread.execute(() -> done.run(write(snapshot, writer, pause)));
    } catch (RejectedExecutionException e) {
      snapshot.close();
      done.run(new Status(FAILED, "the log is closed"));
    }
  }

  private Status write(MetaReplicaState.Snapshot snapshot, SnapshotWriter writer, Duration pause) {
    long started = System.nanoTime();
    Path file = Path.of(writer.getPath(), ChecksummedSnapshots.STATE);
    try (snapshot;
        FileOutputStream out = new FileOutputStream(file.toFile());
        OutputStream buffered = new BufferedOutputStream(whileThereIsRoom(out), BUFFER_BYTES)) {
      snapshot.writeTo(buffered);
      buffered.flush();
      out.getFD().sync();
    } catch (IOException | RuntimeException e) {
      LOG.error("Could not write a snapshot to {}", file, e);
      trouble = "cannot write a snapshot: " + e;
      return new Status(FAILED, "%s", trouble);
    }
    if (!writer.addFile(ChecksummedSnapshots.STATE)) {
      return new Status(FAILED, "the engine refused %s", file);
    }
    trouble = "";
    Duration writing = Duration.ofNanos(System.nanoTime() - started);
    last = new LatestSnapshot(last.count() + 1, pause, writing, file.toFile().length());
    return Status.OK();
  }

  private OutputStream whileThereIsRoom(OutputStream file) {
    return new FilterOutputStream(file) {
      private long written;

      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        if (!space.hasRoomForSnapshot(written)) {
          throw new IOException(
              "the disk is full after " + (written >> 20) + " MiB: make room on it, or enlarge it");
        }
        out.write(bytes, offset, length);
        written += length;
      }
    };
  }

  /**
   * Replaces the state by that of a snapshot.
   *
   * @return the index of the last entry in the snapshot
   * @throws CorruptLogException if the snapshot is damaged; the state is then unchanged
   */
  long load(SnapshotReader reader) throws IOException {
    try {
      @Nullable SnapshotMeta meta = reader.load();
      Path state = Path.of(reader.getPath(), ChecksummedSnapshots.STATE);
      if (meta == null) {
        throw new CorruptLogException(
            Path.of(reader.getPath()), "its list of files cannot be read");
      }
      ChecksummedSnapshots.checkSeal(Path.of(reader.getPath()), meta);
      restore(state);
      unreadable = null;
      trouble = "";
      return meta.getLastIncludedIndex();
    } catch (IOException e) {
      unreadable = e;
      throw e;
    }
  }

  private void restore(Path state) throws IOException {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(state), BUFFER_BYTES)) {
      replicaState.restore(in);
    } catch (NoSuchFileException e) {
      throw new CorruptLogException(state, "it is missing");
    } catch (IOException e) {
      throw new CorruptLogException(state, String.valueOf(e.getMessage()));
    }
  }
}
