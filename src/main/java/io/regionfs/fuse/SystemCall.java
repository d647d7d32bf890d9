package io.regionfs.fuse;

import io.regionfs.posix.Architecture;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The system call that a thread waits in. It shows what a request of the kernel is for, if the
 * request itself does not. Reading it takes a few microseconds. Source: proc(5), /proc/PID/syscall.
 *
 * @param first the first argument; 0 if there is none
 * @param second the second argument; 0 if there is none
 * @param third the third argument; 0 if there is none
 */
record SystemCall(long number, long first, long second, long third) {
  /** The thread is in no system call: it waits for memory that it has touched. */
  static final SystemCall FAULT = new SystemCall(-1, 0, 0, 0);

  /** The thread is running. */
  static final SystemCall UNKNOWN = new SystemCall(-2, 0, 0, 0);

  /** The thread has ended, or this process may not examine it. */
  static final SystemCall HIDDEN = new SystemCall(-3, 0, 0, 0);

  static final long IO_URING_ENTER = 426;

  static final long IO_SUBMIT = Architecture.choose(209, 2);
  static final long SENDFILE = Architecture.choose(40, 71);
  static final long SPLICE = Architecture.choose(275, 76);
  static final long COPY_FILE_RANGE = Architecture.choose(326, 285);

  private static final int BYTES = 192;
  private static final ThreadLocal<ByteBuffer> TEXT =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(BYTES));

  /** The system call of a thread, or one of the constants above. */
  static SystemCall of(int thread) {
    return parse(text(thread));
  }

  /** What the kernel says of the thread; empty if it is {@link #HIDDEN}. */
  private static String text(int thread) {
    if (thread == 0) {
      return "";
    }
    String path = "/proc/" + thread + "/syscall";
    int fd = LibC.INSTANCE.open(path, LibC.O_RDONLY | LibC.O_CLOEXEC, 0);
    if (fd < 0) {
      return "";
    }
    ByteBuffer text = TEXT.get();
    long bytes = LibC.INSTANCE.read(fd, Memory.addressOf(text), BYTES);
    LibC.INSTANCE.close(fd);
    byte[] read = new byte[(int) Math.max(0, bytes)];
    text.get(0, read);
    return new String(read, StandardCharsets.ISO_8859_1);
  }

  /** Parses a decimal number and arguments in hexadecimal, or a word. */
  static SystemCall parse(String text) {
    if (text.isEmpty()) {
      return HIDDEN;
    }
    if (text.startsWith("-")) {
      return FAULT;
    }
    String[] words = text.split(" ", 5);
    if (words.length < 4 || !Character.isDigit(text.charAt(0))) {
      return UNKNOWN;
    }
    return new SystemCall(
        Long.parseLong(words[0]),
        argument(words[1]),
        argument(words[2]),
        words.length > 4 ? argument(words[3]) : 0);
  }

  private static long argument(String word) {
    return Long.parseUnsignedLong(word.substring("0x".length()), 16);
  }

  /** Whether both calls are known, and are not the same. */
  boolean differsFrom(SystemCall other) {
    return number >= 0 && other.number >= 0 && !equals(other);
  }

  /** Whether the call is write(2) or one of its variants. */
  static boolean isWrite(long number) {
    return number == Architecture.choose(1, 64)
        || number == Architecture.choose(18, 68)
        || number == Architecture.choose(20, 66)
        || number == Architecture.choose(296, 70)
        || number == Architecture.choose(328, 287);
  }

  /** The descriptor from which the call moves bytes without giving them to the program, or −1. */
  int splicedFrom() {
    if (number == SENDFILE) {
      return (int) second;
    }
    return number == SPLICE || number == COPY_FILE_RANGE ? (int) first : -1;
  }
}
