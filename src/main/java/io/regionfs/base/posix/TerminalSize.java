package io.regionfs.base.posix;

/** The size of a terminal. Source: ioctl_tty(2), struct winsize. */
public final class TerminalSize {
  private static final long TIOCGWINSZ = 0x5413;
  private static final int STDOUT = 1;

  private TerminalSize() {}

  /** The width of the terminal on standard output; 0 if that is not known. */
  public static int outputColumns() {
    long size = RawMemory.allocate(Long.BYTES);
    try {
      // ws_row and ws_col are the first two shorts, and all supported processors are little-endian.
      return LibC.INSTANCE.ioctl(STDOUT, TIOCGWINSZ, size) == 0 ? RawMemory.getInt(size) >>> 16 : 0;
    } finally {
      RawMemory.free(size);
    }
  }
}
