package io.regionfs.base.posix;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntSupplier;

/**
 * Takes a file that is read or written once, from its start, out of the page cache again. The
 * kernel starts to write dirty pages back, and drops them at a later step. This is only advice, so
 * nothing fails. Source: posix_fadvise(2). Many threads may pass bytes at once.
 */
public final class DropBehind implements AutoCloseable {
  private static final int POSIX_FADV_DONTNEED = 4;
  private static final int FLAGS =
      LibC.O_RDONLY | LibC.O_NONBLOCK | LibC.O_CLOEXEC | AtSyscalls.O_NOFOLLOW;
  private static final long STEP_BYTES = 16 << 20;

  /** How far behind write-back may be. Pages that are slower stay until the file is closed. */
  private static final long WINDOW_BYTES = 64 * STEP_BYTES;

  /** Smaller files are not worth a further open, which may be a call to a server. */
  private static final long LEAST_BYTES = 256 << 10;

  private final IntSupplier opener;

  private final long lagBytes;
  private final AtomicLong passed = new AtomicLong();

  @GuardedBy("this")
  private int descriptor = -1;

  /** The file need not exist yet. A writer syncs it before it closes this object. */
  public DropBehind(Path file) {
    this(file, 0);
  }

  /**
   * @param lagBytes so far behind the passed bytes, other threads may still be reading
   */
  public DropBehind(Path file, long lagBytes) {
    this(() -> LibC.INSTANCE.open(file.toString(), FLAGS, 0), lagBytes);
  }

  /** For a file in an open directory. */
  public DropBehind(int directory, String name) {
    this(() -> openOrNegative(directory, name), 0);
  }

  private DropBehind(IntSupplier opener, long lagBytes) {
    this.opener = opener;
    this.lagBytes = lagBytes;
  }

  private static int openOrNegative(int directory, String name) {
    try {
      return AtSyscalls.open(directory, name, FLAGS, 0);
    } catch (SystemCallException e) {
      return -1; // the pages stay
    }
  }

  /** As {@link Files#newInputStream}, without following a link. */
  public static InputStream newInputStream(Path file) throws IOException {
    DropBehind pages = new DropBehind(file);
    return new FilterInputStream(Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
      @Override
      public int read(byte[] into, int offset, int length) throws IOException {
        int read = in.read(into, offset, length);
        pages.onPassed(Math.max(0, read));
        return read;
      }

      @Override
      public void close() throws IOException {
        try (pages) {
          in.close();
        }
      }
    };
  }

  /** So many further bytes have been read or written. */
  public void onPassed(long bytes) {
    long end = passed.addAndGet(bytes) - lagBytes;
    if (end > 0 && end / STEP_BYTES > (end - bytes) / STEP_BYTES) {
      long from = Math.max(0, end - WINDOW_BYTES);
      drop(from, end - from);
    }
  }

  /** A length of 0 reaches to the end of the file. */
  private void drop(long offset, long length) {
    int open = descriptor();
    if (open >= 0) {
      var _ = LibC.INSTANCE.posix_fadvise(open, offset, length, POSIX_FADV_DONTNEED);
    }
  }

  private synchronized int descriptor() {
    if (descriptor < 0) {
      descriptor = opener.getAsInt();
    }
    return descriptor;
  }

  @Override
  public synchronized void close() {
    if (passed.getAndSet(0) >= LEAST_BYTES) {
      drop(0, 0);
    }
    if (descriptor >= 0) {
      LibC.INSTANCE.close(descriptor);
    }
    descriptor = -1;
  }
}
