package io.regionfs.metadata.state;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.EventLoop;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A replica's copy of the namespace, with its lock. The log applies commands to it one after the
 * other, as events of the service. So those events need no lock to read it, and the namespace is
 * replaced only while the replica does not lead. Other threads read it for snapshots and metrics.
 * Nothing that runs under the lock waits for anything else.
 */
public final class MetaReplicaState {
  private static final int SLICE = 512;

  private final ReadWriteLock lock = new ReentrantReadWriteLock();

  @GuardedBy("lock")
  private Namespace namespace = new Namespace();

  private volatile @Nullable Listening listening;

  private record Listening(EventLoop loop, ChangeListener listener) {}

  public MetaReplicaState() {
    // Loads the classes that a snapshot needs. During the first snapshot, this would hold commands
    // up for too long.
    snapshot().close();
  }

  /**
   * Is called after each command with what it changed, before anyone can read the change. Must not
   * wait.
   */
  public interface ChangeListener {
    /**
     * @param changed the inodes whose attributes, extended attributes or names changed; valid only
     *     during this call
     */
    void changed(Command command, Reply reply, ChangedInodes changed);
  }

  /** Sets the only listener. From now on, each change of the state is an event of its loop. */
  public void listen(EventLoop loop, ChangeListener listener) {
    listening = new Listening(loop, listener);
  }

  /** Applies the next command of the log. */
  public Reply apply(Command command) {
    Listening now = listening;
    return now == null
        ? apply(command, (applied, reply, changed) -> {})
        : now.loop.call(() -> apply(command, now.listener));
  }

  private Reply apply(Command command, ChangeListener listener) {
    lock.writeLock().lock();
    try {
      Reply reply = namespace.apply(command);
      listener.changed(command, reply, namespace.changes());
      return reply;
    } finally {
      lock.writeLock().unlock();
    }
  }

  /** Reads the state as it is between two commands. */
  public <T> T read(Function<Namespace, T> question) {
    lock.readLock().lock();
    try {
      return question.apply(namespace);
    } finally {
      lock.readLock().unlock();
    }
  }

  /**
   * Begins a snapshot of the present state. Commands go on while it is written. Only one snapshot
   * can be in progress.
   *
   * @throws IllegalStateException if another one is in progress
   */
  public Snapshot snapshot() {
    return snapshot(SLICE);
  }

  /**
   * @param slice how many inodes and names are read at a time under the lock
   */
  Snapshot snapshot(int slice) {
    lock.writeLock().lock();
    try {
      if (namespace.mutations().isSaving()) {
        throw new IllegalStateException("a snapshot is being written");
      }
      return new SnapshotWriter(lock, namespace, slice);
    } finally {
      lock.writeLock().unlock();
    }
  }

  /**
   * Replaces the whole state by that of a snapshot. If this throws, the state is unchanged. The old
   * state stays in memory until the new one is complete. The listener is not called.
   *
   * @throws IOException if the snapshot cannot be used; the message says why
   */
  public void restore(InputStream snapshot) throws IOException {
    replace(SnapshotReader.read(snapshot));
  }

  /**
   * Checks the checksum of a snapshot, without the memory that its state would take.
   *
   * @throws IOException if the snapshot is incomplete or damaged
   */
  public static void checkSnapshot(InputStream snapshot) throws IOException {
    SnapshotReader.skim(snapshot);
  }

  /** Replaces the state by the one with which every log begins. The listener is not called. */
  public void reset() {
    replace(new Namespace());
  }

  private void replace(Namespace other) {
    Listening now = listening;
    if (now == null) {
      set(other);
    } else {
      now.loop.run(() -> set(other));
    }
  }

  private void set(Namespace other) {
    lock.writeLock().lock();
    try {
      namespace = other;
    } finally {
      lock.writeLock().unlock();
    }
  }

  /** A snapshot in progress. */
  public interface Snapshot extends AutoCloseable {
    /** Writes the snapshot. Called once, from any thread. */
    void writeTo(OutputStream out) throws IOException;

    /** Stops saving the old versions of what commands change. A write in progress fails. */
    @Override
    void close();
  }
}
