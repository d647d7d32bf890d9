package io.regionfs.client.nio;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.FileLockInterruptionException;
import java.nio.channels.NonReadableChannelException;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An open file. When a write returns, its bytes are at the home, and all hosts see them. {@link
 * FileBytes} moves them.
 */
final class ClusterFileChannel extends FileChannel {
  private final ClusterFileSystem fileSystem;
  private final ClusterPath path;
  private final OpenMode mode;
  private final FileOpening.Opened opened;
  private final ChannelUse use;
  private final FileBytes bytes;
  private final ChannelLocks locks;
  private final boolean interruptible;

  /** Held during reads and writes at the position, so that each gets bytes of its own. */
  private final Object positionLock = new Object();

  @GuardedBy("positionLock")
  private long position;

  /**
   * This channel closes the opened file.
   *
   * @param interruptible whether an interrupt closes the channel. That of a stream it does not.
   */
  ClusterFileChannel(
      ClusterFileSystem fileSystem,
      ClusterPath path,
      OpenMode mode,
      FileOpening.Opened opened,
      boolean interruptible) {
    this.fileSystem = fileSystem;
    this.path = path;
    this.mode = mode;
    this.opened = opened;
    this.interruptible = interruptible;
    this.use = new ChannelUse(this::closeFile);
    this.bytes = new FileBytes(fileSystem, path, mode, opened, interruptible, use);
    int process = fileSystem.requests().identity().caller().pid();
    this.locks = new ChannelLocks(fileSystem.locks(), opened, process);
  }

  ClusterPath path() {
    return path;
  }

  private void requireOpen() throws ClosedChannelException {
    if (!isOpen()) {
      throw new ClosedChannelException();
    }
  }

  private void requireReadable() throws ClosedChannelException {
    requireOpen();
    if (!mode.reads()) {
      throw new NonReadableChannelException();
    }
  }

  private void requireWritable() throws ClosedChannelException {
    requireOpen();
    if (!mode.writes()) {
      throw new NonWritableChannelException();
    }
  }

  /** What a read checks before it begins. Does not fail if the channel is closed. */
  void checkRead(ByteBuffer target, long from) {
    requireNotNegative(from);
    if (target.isReadOnly()) {
      throw new IllegalArgumentException("Read-only buffer");
    }
    if (!mode.reads()) {
      throw new NonReadableChannelException();
    }
  }

  /** As {@link #checkRead}, for a write. */
  void checkWrite(long to) {
    requireNotNegative(to);
    if (!mode.writes()) {
      throw new NonWritableChannelException();
    }
  }

  private static void requireNotNegative(long value) {
    if (value < 0) {
      throw new IllegalArgumentException("Negative position or size: " + value);
    }
  }

  private void enter() {
    if (interruptible) {
      begin();
    }
  }

  private void leave(boolean completed) throws AsynchronousCloseException {
    if (interruptible) {
      try {
        end(completed);
      } catch (ClosedByInterruptException e) {
        Thread.currentThread().interrupt(); // the operation may have cleared it
        throw e;
      }
    } else if (!completed && !isOpen()) {
      throw new AsynchronousCloseException();
    }
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    requireReadable();
    synchronized (positionLock) {
      int count = readAt(target, position);
      position += Math.max(0, count);
      return count;
    }
  }

  @Override
  public int read(ByteBuffer target, long from) throws IOException {
    requireNotNegative(from);
    requireReadable();
    return readAt(target, from);
  }

  @Override
  public long read(ByteBuffer[] targets, int offset, int length) throws IOException {
    Objects.checkFromIndexSize(offset, length, targets.length);
    requireReadable();
    synchronized (positionLock) {
      long total = 0;
      for (int i = offset; i < offset + length; i++) {
        int wanted = targets[i].remaining();
        int count = readAt(targets[i], position);
        position += Math.max(0, count);
        total += Math.max(0, count);
        if (count < wanted) {
          return count < 0 && total == 0 ? -1 : total;
        }
      }
      return total;
    }
  }

  /** -1 at the end of the file. */
  private int readAt(ByteBuffer target, long from) throws IOException {
    if (target.isReadOnly()) {
      throw new IllegalArgumentException("Read-only buffer");
    }
    if (!target.hasRemaining()) {
      return 0;
    }
    int count = 0;
    boolean completed = false;
    enter();
    try {
      count = bytes.read(target, from);
      completed = true;
    } finally {
      leave(completed);
    }
    return count == 0 ? -1 : count;
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    requireWritable();
    synchronized (positionLock) {
      int count = writeAt(source, position);
      position += count;
      return count;
    }
  }

  /** In a channel that appends, the position does not matter, as on Linux. */
  @Override
  public int write(ByteBuffer source, long to) throws IOException {
    requireNotNegative(to);
    requireWritable();
    return writeAt(source, to);
  }

  private int writeAt(ByteBuffer source, long to) throws IOException {
    int wanted = source.remaining();
    boolean completed = false;
    enter();
    try {
      if (wanted > 0) {
        bytes.write(source, to);
      }
      completed = true;
    } finally {
      leave(completed);
    }
    return wanted;
  }

  @Override
  public long write(ByteBuffer[] sources, int offset, int length) throws IOException {
    Objects.checkFromIndexSize(offset, length, sources.length);
    requireWritable();
    synchronized (positionLock) {
      long count = writeAt(sources, offset, length, position);
      position += count;
      return count;
    }
  }

  private long writeAt(ByteBuffer[] sources, int offset, int length, long to) throws IOException {
    long wanted = 0;
    for (int i = offset; i < offset + length; i++) {
      wanted += sources[i].remaining();
    }
    if (wanted == 0) {
      return 0;
    }
    boolean completed = false;
    enter();
    try {
      bytes.write(sources, offset, wanted, to);
      completed = true;
    } finally {
      leave(completed);
    }
    return wanted;
  }

  @Override
  public long position() throws IOException {
    requireOpen();
    synchronized (positionLock) {
      return mode.appends() ? size() : position;
    }
  }

  @Override
  public FileChannel position(long newPosition) throws IOException {
    requireOpen();
    requireNotNegative(newPosition);
    synchronized (positionLock) {
      position = newPosition;
    }
    return this;
  }

  @Override
  public long size() throws IOException {
    requireOpen();
    return fileSystem.requests().ask(path, bytes::size);
  }

  InodeId inode() {
    return opened.inode();
  }

  @Override
  public FileChannel truncate(long size) throws IOException {
    requireNotNegative(size);
    requireWritable();
    synchronized (positionLock) {
      if (size < size()) {
        change(() -> bytes.truncate(size));
      }
      position = Math.min(position, size);
    }
    return this;
  }

  @Override
  public void force(boolean metaData) throws IOException {
    requireOpen();
    change(() -> bytes.synchronize(!metaData));
  }

  /** Makes a change that can be repeated after an interrupt. */
  private void change(Runnable change) throws IOException {
    ClusterPath _ =
        fileSystem
            .requests()
            .ask(
                path,
                () -> {
                  change.run();
                  return path;
                });
  }

  @Override
  public long transferTo(long from, long count, WritableByteChannel target) throws IOException {
    requireReadable();
    if (!target.isOpen()) {
      throw new ClosedChannelException();
    }
    requireNotNegative(from);
    requireNotNegative(count);
    if (target instanceof ClusterFileChannel other) {
      other.requireWritable();
      if (other.fileSystem == fileSystem && !other.mode.appends()) {
        synchronized (other.positionLock) {
          long copied = other.bytes.copyFrom(bytes, from, other.position, count);
          if (copied >= 0) {
            other.position += copied;
            return copied;
          }
        }
      }
    }
    return ChannelCopy.send(this, from, count, target);
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long to, long count) throws IOException {
    requireWritable();
    if (!source.isOpen()) {
      throw new ClosedChannelException();
    }
    requireNotNegative(to);
    requireNotNegative(count);
    if (source instanceof ClusterFileChannel other) {
      other.requireReadable();
      if (other.fileSystem == fileSystem) {
        synchronized (other.positionLock) {
          long copied = bytes.copyFrom(other.bytes, other.position, to, count);
          if (copied >= 0) {
            other.position += copied;
            return copied;
          }
        }
      }
    }
    return ChannelCopy.receive(source, this, to, count);
  }

  @Override
  public MappedByteBuffer map(MapMode mapMode, long from, long size) throws IOException {
    if (size > Integer.MAX_VALUE) {
      throw new IllegalArgumentException("Size exceeds Integer.MAX_VALUE");
    }
    checkMapping(mapMode, from, size);
    return MappedCopy.of(this, from, size, copy -> copy.map(mapMode, 0, size));
  }

  @Override
  public MemorySegment map(MapMode mapMode, long from, long size, Arena arena) throws IOException {
    Objects.requireNonNull(arena);
    checkMapping(mapMode, from, size);
    return MappedCopy.of(this, from, size, copy -> copy.map(mapMode, 0, size, arena));
  }

  private void checkMapping(MapMode mapMode, long from, long size) throws ClosedChannelException {
    requireOpen();
    requireNotNegative(from);
    requireNotNegative(size);
    requireReadable();
    if (!mapMode.equals(MapMode.READ_ONLY)) {
      requireWritable();
    }
    if (!mapMode.equals(MapMode.READ_ONLY) && !mapMode.equals(MapMode.PRIVATE)) {
      throw new UnsupportedOperationException(
          "writes through a mapping of mode "
              + mapMode
              + " would not reach other hosts: write through the channel, or map the file in a"
              + " mount");
    }
  }

  @Override
  public FileLock lock(long from, long size, boolean shared) throws IOException {
    try {
      return Objects.requireNonNull(lock(from, size, shared, true));
    } catch (ClosedByInterruptException e) {
      FileLockInterruptionException interruption = new FileLockInterruptionException();
      interruption.initCause(e);
      throw interruption;
    }
  }

  @Override
  public @Nullable FileLock tryLock(long from, long size, boolean shared) throws IOException {
    return lock(from, size, shared, false);
  }

  private @Nullable FileLock lock(long from, long size, boolean shared, boolean wait)
      throws IOException {
    if (shared) {
      requireReadable();
    } else {
      requireWritable();
    }
    ClusterFileLock wanted = new ClusterFileLock(this, from, size, shared);
    // The wait is outside enter and leave, which would take the interrupt of endWaits for a
    // program's.
    enter();
    leave(true);
    try {
      return takeLock(wanted, wait);
    } catch (FsException e) {
      if (interruptible && e.errno() == Errno.EINTR && isOpen()) {
        Thread.currentThread().interrupt();
        enter();
      }
      leave(false);
      throw Failures.of(e, path, null);
    }
  }

  private @Nullable FileLock takeLock(ClusterFileLock wanted, boolean wait)
      throws ClosedChannelException {
    if (!use.begin()) {
      throw new ClosedChannelException();
    }
    try {
      return locks.take(wanted, wait);
    } finally {
      use.end();
    }
  }

  /** A lock that its channel has given up meanwhile is released already. */
  void release(ClusterFileLock lock) throws IOException {
    if (use.begin()) {
      try {
        change(() -> locks.release(lock));
      } finally {
        use.end();
      }
    }
  }

  /** Threads that wait for a lock stop now. The file is closed after all other operations. */
  @Override
  protected void implCloseChannel() throws IOException {
    locks.endWaits();
    fileSystem.closed(this);
    boolean interrupted = Thread.interrupted();
    try {
      use.close();
    } catch (FsException e) {
      throw Failures.of(e, path, null);
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void closeFile() {
    locks.forgetAll(this);
    try {
      opened.file().flush(locks.owner());
    } finally {
      opened.file().close();
    }
  }
}
