package io.regionfs.posix;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;

/**
 * Takes a file that is read or written once, from its start, out of the page cache again. The
 * kernel starts to write dirty pages back, and drops them at a later step. This is only advice, so
 * nothing fails. Source: posix_fadvise(2). For one thread at a time.
 */
public final class DropBehind implements AutoCloseable {
  private static final int POSIX_FADV_DONTNEED = 4;
  private static final int FLAGS =
      LibC.O_RDONLY | LibC.O_NONBLOCK | LibC.O_CLOEXEC | FilesAt.O_NOFOLLOW;
  private static final long STEP_BYTES = 16 << 20;

  /** How far behind write-back may be. Pages that are slower stay until the file is closed. */
  private static final long WINDOW_BYTES = 64 * STEP_BYTES;

  /** Smaller files are not worth a further open, which may be a call to a server. */
  private static final long LEAST_BYTES = 256 << 10;

  private final Path file;
  private int descriptor = -1;
  private long passed;

  /** The file need not exist yet. A writer syncs it before it closes this object. */
  public DropBehind(Path file) {
    this.file = file;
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
    long steps = passed / STEP_BYTES;
    passed += bytes;
    if (passed / STEP_BYTES > steps) {
      long from = Math.max(0, passed - WINDOW_BYTES);
      drop(from, passed - from);
    }
  }

  /** A length of 0 reaches to the end of the file. */
  private void drop(long offset, long length) {
    if (descriptor < 0) {
      descriptor = LibC.INSTANCE.open(file.toString(), FLAGS, 0);
    }
    if (descriptor >= 0) {
      int unused = LibC.INSTANCE.posix_fadvise(descriptor, offset, length, POSIX_FADV_DONTNEED);
    }
  }

  @Override
  public void close() {
    if (passed >= LEAST_BYTES) {
      drop(0, 0);
    }
    if (descriptor >= 0) {
      LibC.INSTANCE.close(descriptor);
    }
    descriptor = -1;
    passed = 0;
  }
}
