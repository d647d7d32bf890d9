package io.regionfs.client.nio;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;

/**
 * Moves the bytes of an open file through registered buffers. Reads and writes make no objects.
 * Safe for use by many threads.
 */
final class FileBytes {
  private final FileSystem fileSystem;
  private final ChannelBuffers buffers;
  private final ClusterPath path;
  private final OpenFile file;
  private final InodeId inode;
  private final OpenMode mode;
  private final Kill killed;
  private final Caller caller;
  private final ChannelUse use;

  /** Whether an interrupt ends an operation. If not, it stays pending until the operation ends. */
  private final boolean interruptible;

  /**
   * @param use counts what uses the file; who has it closes the file
   */
  FileBytes(
      ClusterFileSystem fileSystem,
      ClusterPath path,
      OpenMode mode,
      FileOpening.Opened opened,
      boolean interruptible,
      ChannelUse use) {
    this.fileSystem = fileSystem.requests().fileSystem();
    this.buffers = fileSystem.buffers();
    this.killed = fileSystem.requests().identity().killedByWrites();
    this.caller = fileSystem.requests().identity().caller();
    this.path = path;
    this.mode = mode;
    this.file = opened.file();
    this.inode = opened.inode();
    this.interruptible = interruptible;
    this.use = use;
  }

  private IOException failure(FsException e) {
    return Failures.of(e, path, null);
  }

  private void begin() throws ClosedChannelException {
    if (!use.begin()) {
      throw new ClosedChannelException();
    }
  }

  private void end(ChannelBuffer buffer) {
    boolean interrupted = buffer.wasInterrupted();
    buffers.release(buffer);
    use.end();
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** Whether to repeat an operation that an interrupt has ended. */
  private boolean goesOn(FsException e, ChannelBuffer buffer) {
    if (e.errno() != Errno.EINTR || interruptible) {
      return false;
    }
    buffer.interrupted();
    return true;
  }

  /** Fills the buffer as far as the file goes. Returns the number of bytes. */
  int read(ByteBuffer target, long from) throws IOException {
    begin();
    ChannelBuffer buffer = buffers.borrow(target.remaining());
    int total = 0;
    try {
      int count;
      int wanted;
      do {
        wanted = Math.min(target.remaining(), buffer.memory.capacity());
        count = read(buffer, target, from + total, wanted);
        total += count;
      } while (count == wanted && target.hasRemaining());
    } catch (FsException e) {
      if (total == 0) {
        throw failure(e);
      }
    } finally {
      end(buffer);
    }
    return total;
  }

  private int read(ChannelBuffer buffer, ByteBuffer target, long from, int wanted) {
    while (true) {
      try {
        buffer.readInto(target);
        file.read(from, wanted, buffer.memory, buffer);
        return buffer.accepted();
      } catch (FsException e) {
        if (!goesOn(e, buffer)) {
          throw e;
        }
      }
    }
  }

  /** Writes what remains in the buffer. */
  void write(ByteBuffer source, long to) throws IOException {
    begin();
    ChannelBuffer buffer = buffers.borrow(source.remaining());
    try {
      file.kill(killed, caller);
      long written = 0;
      while (source.hasRemaining()) {
        int length = Math.min(source.remaining(), buffer.memory.capacity());
        buffer.take(source, 0, length);
        write(buffer, to + written, length);
        written += length;
      }
      storeIfSync();
    } catch (FsException e) {
      throw failure(e);
    } finally {
      end(buffer);
    }
  }

  /**
   * Writes what remains in the buffers from the first on. Gathers their bytes, so that other hosts
   * see them arrive together.
   *
   * @param bytes the number of all these bytes
   */
  void write(ByteBuffer[] sources, int first, long bytes, long to) throws IOException {
    begin();
    ChannelBuffer buffer = buffers.borrow(bytes);
    try {
      file.kill(killed, caller);
      int source = first;
      long written = 0;
      while (written < bytes) {
        int filled = 0;
        int room = (int) Math.min(bytes - written, buffer.memory.capacity());
        while (filled < room) {
          int taken = Math.min(sources[source].remaining(), room - filled);
          buffer.take(sources[source], filled, taken);
          filled += taken;
          source += sources[source].hasRemaining() ? 0 : 1;
        }
        write(buffer, to + written, filled);
        written += filled;
      }
      storeIfSync();
    } catch (FsException e) {
      throw failure(e);
    } finally {
      end(buffer);
    }
  }

  private void storeIfSync() {
    if (mode.isSync()) {
      synchronize(false);
    }
  }

  /** An interrupted append is not repeated, because the bytes may have arrived. */
  private void write(ChannelBuffer buffer, long to, int length) {
    while (true) {
      try {
        file.write(to, buffer.memory, 0, length, mode.appends());
        return;
      } catch (FsException e) {
        if (mode.appends() || !goesOn(e, buffer)) {
          throw e;
        }
      }
    }
  }

  /**
   * Has the homes copy bytes, so that they do not come here.
   *
   * @return the number of bytes; -1 if the caller has to read and write them
   */
  long copyFrom(FileBytes source, long from, long to, long count) throws IOException {
    if (mode.appends()) {
      return -1;
    }
    begin();
    ChannelBuffer buffer = buffers.borrow(ChannelBuffers.MOST_BYTES);
    try {
      source.begin();
      try {
        file.kill(killed, caller);
        return copyFrom(source.file, from, to, count, buffer);
      } finally {
        source.use.end();
      }
    } finally {
      end(buffer);
    }
  }

  private long copyFrom(OpenFile source, long from, long to, long count, ChannelBuffer buffer)
      throws IOException {
    long total = 0;
    try {
      long copied;
      do {
        copied = file.copyFrom(source, from + total, to + total, count - total, buffer.memory);
        total += copied;
      } while (copied > 0 && total < count);
      return total;
    } catch (FsException e) {
      if (total > 0) {
        return total;
      }
      return switch (e.errno()) {
        case EOPNOTSUPP, EXDEV, EINVAL -> -1; // EINVAL: the ranges overlap
        default -> throw failure(e);
      };
    }
  }

  long size() {
    long size = fileSystem.attributes(inode).size();
    return fileSystem.isSizeOutdated(inode) ? file.stat().size() : size;
  }

  void truncate(long size) {
    AttributeChange change = new AttributeChange(null, null, null, size, null, null, killed);
    file.changeUnderLocks(() -> fileSystem.setAttributes(inode, change, caller));
  }

  /** What is written is at the home already, but names may still be on their way. */
  void synchronize(boolean dataOnly) {
    file.fsync(dataOnly);
    fileSystem.sync();
  }
}
