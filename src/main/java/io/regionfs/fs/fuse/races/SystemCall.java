package io.regionfs.fs.fuse.races;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.posix.processes.ProcessInspector;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/**
 * The system call that a thread waits in. It shows what a request of the kernel is for, if the
 * request itself does not. Source: proc(5), /proc/PID/syscall.
 *
 * @param first the first argument; 0 if there is none
 * @param second the second argument; 0 if there is none
 * @param third the third argument; 0 if there is none
 * @param fourth the fourth argument of a rename; 0 for other calls
 * @param renameFlags of renameat2(2); 0 for other calls
 */
public record SystemCall(
    long number, long first, long second, long third, long fourth, int renameFlags) {
  /** The thread is in no system call: it waits for memory that it has touched. */
  public static final SystemCall FAULT = new SystemCall(-1, 0, 0, 0, 0, 0);

  /** The thread is running. */
  public static final SystemCall UNKNOWN = new SystemCall(-2, 0, 0, 0, 0, 0);

  /** The thread has ended, or this process may not examine it, or not in time. */
  public static final SystemCall HIDDEN = new SystemCall(-3, 0, 0, 0, 0, 0);

  static final int RENAME_NOREPLACE = 1;
  public static final int RENAME_EXCHANGE = 2;

  private static final Set<Long> RENAMES =
      numbers(Syscalls.RENAME, Syscalls.RENAMEAT, Syscalls.RENAMEAT2);

  private static final Set<Long> MAKE_OR_REMOVE =
      numbers(
          Syscalls.MKDIR,
          Syscalls.MKDIRAT,
          Syscalls.MKNOD,
          Syscalls.MKNODAT,
          Syscalls.UNLINK,
          Syscalls.RMDIR,
          Syscalls.UNLINKAT,
          Syscalls.SYMLINK,
          Syscalls.SYMLINKAT,
          Syscalls.LINK,
          Syscalls.LINKAT);

  private static final Set<Long> OPEN_OR_CHANGE_XATTRS =
      numbers(
          Syscalls.OPEN,
          Syscalls.CREAT,
          Syscalls.OPENAT,
          Syscalls.OPENAT2,
          Syscalls.SETXATTR,
          Syscalls.LSETXATTR,
          Syscalls.REMOVEXATTR,
          Syscalls.LREMOVEXATTR);

  private static final int MOST_LOOKS = 1000;
  private static final long LOOK_NANOS = 100_000;
  private static final int BYTES = 192;
  private static final ThreadLocal<ByteBuffer> TEXT =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(BYTES));

  /** The system call of a thread, or one of the constants above. */
  public static SystemCall of(int thread) {
    return inspect(thread, 1);
  }

  /** As {@link #of}. A request may be here before its thread has begun to wait for the answer. */
  public static SystemCall onceAsleep(int thread) {
    return inspect(thread, MOST_LOOKS);
  }

  private static SystemCall inspect(int thread, int mostLooks) {
    return HostFeatures.ofThisProcess().has(HostFeature.TRACING)
        ? ProcessInspector.BRIEF.of(thread, () -> read(thread, mostLooks), HIDDEN)
        : HIDDEN;
  }

  private static SystemCall read(int thread, int mostLooks) {
    SystemCall call = parse(text(thread));
    for (int looks = 1; call.equals(UNKNOWN) && looks < mostLooks; looks++) {
      LockSupport.parkNanos(LOOK_NANOS);
      call = parse(text(thread));
    }
    return call;
  }

  private static Set<Long> numbers(Long... calls) {
    return Set.copyOf(List.of(calls)); // several are Syscalls.NONE
  }

  /** What the kernel says of the thread; empty if it is {@link #HIDDEN}. */
  private static String text(int thread) {
    String path = "/proc/" + thread + "/syscall";
    int fd = LibC.INSTANCE.open(path, LibC.O_RDONLY | LibC.O_CLOEXEC, 0);
    if (fd < 0) {
      return "";
    }
    ByteBuffer text = TEXT.get();
    long bytes = LibC.INSTANCE.read(fd, RawMemory.addressOf(text), BYTES);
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
    String[] words = text.split(" ", 7);
    if (words.length < 4 || !Character.isDigit(text.charAt(0))) {
      return UNKNOWN;
    }
    long number = Long.parseLong(words[0]);
    return new SystemCall(
        number,
        argument(words[1]),
        argument(words[2]),
        words.length > 4 ? argument(words[3]) : 0,
        RENAMES.contains(number) && words.length > 5 ? argument(words[4]) : 0,
        number == Syscalls.RENAMEAT2 && words.length > 6 ? (int) argument(words[5]) : 0);
  }

  private static long argument(String word) {
    return Long.parseUnsignedLong(word.substring("0x".length()), 16);
  }

  /** Whether both calls are known, and are not the same. */
  boolean differsFrom(SystemCall other) {
    return number >= 0 && other.number >= 0 && !equals(other);
  }

  /** Whether the call says what the thread does. A worker of io_uring shows its creator's. */
  public boolean isKnown() {
    return number >= 0 && number != Syscalls.IO_URING_ENTER;
  }

  boolean isRename() {
    return RENAMES.contains(number);
  }

  boolean isRenameWith(int flag) {
    return (renameFlags & flag) != 0;
  }

  /** Whether the call makes, removes or moves a name, and opens nothing. */
  boolean changesNames() {
    return isRename() || MAKE_OR_REMOVE.contains(number) || number == Syscalls.BIND;
  }

  /**
   * Whether the call checks permissions while it holds the lock of a directory, and the kernel
   * repeats it if that gives ESTALE. Source: retry_estale() in fs/namei.c and fs/xattr.c.
   */
  boolean isRestartable() {
    return isRename() || MAKE_OR_REMOVE.contains(number) || OPEN_OR_CHANGE_XATTRS.contains(number);
  }

  /** Whether the call is write(2) or one of its variants. */
  public static boolean isWrite(long number) {
    return number == Syscalls.WRITE
        || number == Syscalls.PWRITE64
        || number == Syscalls.WRITEV
        || number == Syscalls.PWRITEV
        || number == Syscalls.PWRITEV2;
  }

  /** The descriptor from which the call moves bytes without giving them to the program, or −1. */
  public int splicedFrom() {
    if (number == Syscalls.SENDFILE) {
      return (int) second;
    }
    return number == Syscalls.SPLICE || number == Syscalls.COPY_FILE_RANGE ? (int) first : -1;
  }
}
