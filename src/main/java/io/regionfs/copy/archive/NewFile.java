package io.regionfs.copy.archive;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * A regular file that a copy has made and is writing.
 *
 * <p>A file that is written by passthrough cannot move, so it gets ENOSPC when its home is full
 * although other hosts have room. Once it is closed and opened again, the node serves it and moves
 * it. The kernel tells the node of a close asynchronously, so this may take several attempts.
 *
 * <p>Many threads may write at once. The file is closed when they have ended.
 */
final class NewFile implements AutoCloseable {
  private static final int MODE = 0600;
  private static final int FLAGS = AtSyscalls.O_WRONLY | AtSyscalls.O_NOFOLLOW;
  private static final int CLOSED = -1;

  /** Between closing and opening. A filesystem that is really full fails after their sum. */
  private static final long[] PAUSES_MILLIS = {10, 100, 500, 2000};

  private final int directory;
  private final String name;
  private final boolean awaitsRoom;

  /** Writes share it. It is exclusive while the descriptor is replaced. */
  private final ReadWriteLock lock = new ReentrantReadWriteLock();

  private int descriptor;
  private int reopens;

  /**
   * The name must be free. The caller closes the directory, after this.
   *
   * @param awaitsRoom false: the first ENOSPC is final
   */
  NewFile(int directory, String name, boolean awaitsRoom) throws SystemCallException {
    this.directory = directory;
    this.name = name;
    this.awaitsRoom = awaitsRoom;
    this.descriptor =
        AtSyscalls.open(directory, name, FLAGS | LibC.O_CREAT | AtSyscalls.O_EXCL, MODE);
  }

  /** Takes over the descriptor of an empty file. */
  NewFile(int directory, String name, int descriptor) {
    this.directory = directory;
    this.name = name;
    this.awaitsRoom = true;
    this.descriptor = descriptor;
  }

  /**
   * @param onWritten gets the length of each write
   */
  void fill(ArchivedFile.Contents contents, LongConsumer onWritten) throws IOException {
    contents.copyTo(
        new ArchivedFile.Sink() {
          @Override
          public void write(ByteBuffer bytes, long offset) throws IOException {
            NewFile.this.write(RawMemory.addressOf(bytes), bytes.limit(), offset);
            onWritten.accept(bytes.limit());
          }

          @Override
          public void extend(long size) throws IOException {
            withRoom(() -> LibC.INSTANCE.ftruncate(descriptor, size));
          }
        });
  }

  void write(long address, int length, long offset) throws IOException {
    long written = 0;
    while (written < length) {
      long done = written;
      written +=
          withRoom(
              () -> LibC.INSTANCE.pwrite(descriptor, address + done, length - done, offset + done));
    }
  }

  /** Returns the result of a system call, unless that is negative. */
  @CanIgnoreReturnValue
  private long withRoom(LongSupplier call) throws IOException {
    for (int attempt = 0; ; attempt++) {
      SystemCallException failure;
      int reopensBefore;
      lock.readLock().lock();
      try {
        long result = call.getAsLong();
        if (result >= 0) {
          return result;
        }
        failure = AtSyscalls.failure();
        reopensBefore = reopens;
      } finally {
        lock.readLock().unlock();
      }
      if (failure.errno() != Errno.ENOSPC.code()
          || !awaitsRoom
          || attempt == PAUSES_MILLIS.length
          || !reopenOnce(reopensBefore, PAUSES_MILLIS[attempt])) {
        throw failure;
      }
    }
  }

  /** As {@link #reopen}, unless another thread has done that meanwhile. */
  private boolean reopenOnce(int reopensBefore, long pauseMillis) throws IOException {
    lock.writeLock().lock();
    boolean isOpen = false;
    try {
      if (reopens == reopensBefore) {
        reopens++;
        isOpen = reopen(pauseMillis);
      } else {
        isOpen = descriptor != CLOSED;
      }
      return isOpen;
    } finally {
      try {
        if (!isOpen) {
          close(); // no other thread may write to what has the name now
        }
      } finally {
        lock.writeLock().unlock();
      }
    }
  }

  /** False if the name no longer leads to this file. */
  private boolean reopen(long pauseMillis) throws IOException {
    FileStat before = AtSyscalls.stat(descriptor, "");
    close();
    try {
      Thread.sleep(pauseMillis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting for room");
    }
    try {
      descriptor = AtSyscalls.open(directory, name, FLAGS | LibC.O_NONBLOCK, 0);
    } catch (SystemCallException e) {
      return false;
    }
    FileStat now = AtSyscalls.stat(descriptor, "");
    return now.isFile() && now.inode() == before.inode() && now.filesystem() == before.filesystem();
  }

  @Override
  public void close() throws SystemCallException {
    int open = descriptor;
    descriptor = CLOSED;
    if (open != CLOSED && LibC.INSTANCE.close(open) < 0) {
      throw AtSyscalls.failure();
    }
  }
}
