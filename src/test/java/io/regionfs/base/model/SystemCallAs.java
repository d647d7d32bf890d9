package io.regionfs.base.model;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Threads;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Makes one system call as another user, from a thread of this process, which is root. The numbers
 * are those of x86-64.
 */
final class SystemCallAs {
  static final int RENAMEAT2 = 316;
  static final int SETXATTR = 188;
  static final int MKNOD = 133;
  static final int CHOWN = 92;
  static final int CHMOD = 90;
  static final int LINK = 86;
  static final int UNLINK = 87;
  static final int RMDIR = 84;
  static final int MKDIR = 83;
  static final int TRUNCATE = 76;
  static final int UTIMENSAT = 280;

  private static final int SETGROUPS = 116;
  private static final int SETFSUID = 122;
  private static final int SETFSGID = 123;
  private static final int CAPGET = 125;
  private static final int CAPSET = 126;
  private static final int CAPABILITY_VERSION = 0x20080522;
  private static final int CAPABILITY_BYTES = 8 + 2 * 12;

  private SystemCallAs() {}

  /**
   * Makes the call as this process itself.
   *
   * @param arguments numbers, strings and byte arrays
   * @return the error number; 0 if the call succeeded
   */
  static int errnoOf(int number, Object... arguments) {
    List<Long> allocated = new ArrayList<>();
    long[] words = words(arguments, allocated);
    int errno = call(number, words) == -1 ? LibC.errno() : 0;
    allocated.forEach(RawMemory::free);
    return errno;
  }

  /** As {@link #errnoOf(int, Object...)}, for somebody else. */
  static int errnoOf(Credentials who, int number, Object... arguments) {
    AtomicInteger errno = new AtomicInteger(-1);
    List<Long> allocated = new ArrayList<>();
    long[] words = words(arguments, allocated);
    long groups = copy(groups(who), allocated);
    long capabilities = copy(new byte[CAPABILITY_BYTES], allocated);
    Thread thread =
        new Thread(() -> {
          become(who, groups, capabilities);
          errno.set(call(number, words) == -1 ? LibC.errno() : 0);
        });
    thread.start();
    Threads.joinUninterruptibly(thread);
    allocated.forEach(RawMemory::free);
    return errno.get();
  }

  private static long[] words(Object[] arguments, List<Long> allocated) {
    long[] words = new long[arguments.length];
    for (int i = 0; i < arguments.length; i++) {
      words[i] = arguments[i] instanceof Number n ? n.longValue() : copy(arguments[i], allocated);
    }
    return words;
  }

  private static long copy(Object value, List<Long> allocated) {
    byte[] bytes =
        value instanceof String text
            ? (text + '\0').getBytes(StandardCharsets.UTF_8)
            : (byte[]) value;
    long address = RawMemory.allocate(bytes.length + 1L);
    allocated.add(address);
    RawMemory.put(address, bytes, 0, bytes.length);
    return address;
  }

  private static byte[] groups(Credentials who) {
    ByteBuffer bytes = ByteBuffer.allocate(who.groups().size() * Integer.BYTES);
    bytes.order(ByteOrder.nativeOrder());
    who.groups().forEach(bytes::putInt);
    return bytes.array();
  }

  /** These calls change only this thread. */
  private static void become(Credentials who, long groups, long capabilities) {
    call(SETGROUPS, who.groups().size(), groups);
    call(SETFSGID, who.gid());
    call(SETFSUID, who.uid());
    RawMemory.putInt(capabilities, CAPABILITY_VERSION);
    call(CAPGET, capabilities, capabilities + 8);
    RawMemory.putInt(capabilities + 8, (int) who.capabilities());
    RawMemory.putInt(capabilities + 8 + 12, (int) (who.capabilities() >>> 32));
    if (call(CAPSET, capabilities, capabilities + 8) != 0) {
      throw new AssertionError("capset: " + LibC.errno());
    }
  }

  private static long call(int number, long... arguments) {
    long[] all = Arrays.copyOf(arguments, 6);
    return LibC.INSTANCE.syscall(number, all[0], all[1], all[2], all[3], all[4], all[5]);
  }
}
