package io.regionfs.fs.fuse.cache.own;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.IsolatedCalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.fs.fuse.transport.RequestGate;
import io.regionfs.memory.WrittenRanges.Range;
import java.nio.charset.Charset;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;

/**
 * The node's descriptors of its own mount, and all system calls with them. Any of these may wait
 * for a lock or a page of a program that itself waits for this node. The next process could then
 * not take over. So a planned restart waits for the calls, and if crashes are expected they are
 * {@link IsolatedCalls}.
 *
 * <p>Methods return the negated errno if they fail. Thread-safe.
 */
public final class SelfMountDescriptors implements AutoCloseable {
  private static final int SYNC_FILE_RANGE_WAIT_BEFORE = 1;
  private static final int SYNC_FILE_RANGE_WRITE = 2;

  private static final int SYNC_FILE_RANGE_WRITE_AND_WAIT = 7;
  private static final int F_DUPFD_CLOEXEC = 1030;
  private static final int AT_STATX_FORCE_SYNC = 0x2000;
  private static final int STATX_BASIC_STATS = 0x7ff;

  /** Offsets in struct statx of linux/stat.h. */
  private static final int UID = 20;

  private static final int GID = 24;
  private static final int MODE = 28;
  private static final int INODE = 32;
  private static final int SIZE = 40;
  private static final int DEVICE = 136;
  private static final int STATX_BYTES = 256;
  private static final int PERMISSION_BITS = 07777;

  private final IsolatedCalls calls = new IsolatedCalls("fuse-call");
  private final RequestGate gate;

  /** By the id of a thread: how many calls and pieces of work it is in. */
  private final Map<Integer, Integer> users = new ConcurrentHashMap<>();

  /**
   * @param device the major number in the low half, the minor one in the high half
   */
  public record Stat(long device, long inode, long size, int mode, int uid, int gid) {
    /** The result of a call that has failed. */
    private static final Stat NOTHING = new Stat(0, 0, 0, 0, 0, 0);

    public boolean hasRightsOf(Stat other) {
      return mode == other.mode && uid == other.uid && gid == other.gid;
    }
  }

  public SelfMountDescriptors(RequestGate gate) {
    this.gate = gate;
  }

  /** From now on this process may end at any moment. Called before the first call. */
  public void isolate() {
    calls.isolate(Descriptors.NONE);
  }

  /** Makes any system call. */
  public long call(long number, long a, long b, long c, long d) {
    return call(number, a, b, c, d, 0);
  }

  private long call(long number, long a, long b, long c, long d, long e) {
    return run(() -> IsolatedCalls.make(number, a, b, c, d, e));
  }

  private long run(LongSupplier work) {
    int self = enter();
    try {
      return calls.run(work);
    } finally {
      leave(self);
    }
  }

  /** Runs work that keeps a file open without O_PATH. The end of the process would flush it. */
  public void whileOpen(Runnable work) {
    int self = enter();
    try {
      work.run();
    } finally {
      leave(self);
    }
  }

  private int enter() {
    gate.enterNeeded();
    int self = LibC.INSTANCE.gettid();
    users.merge(self, 1, Integer::sum);
    return self;
  }

  private void leave(int self) {
    users.compute(self, (thread, depth) -> depth == 1 ? null : depth - 1);
    gate.leave();
  }

  /** Whether a request of this thread comes from a call or work of this object. */
  public boolean isUsedBy(int sender) {
    return users.containsKey(callerOf(sender));
  }

  /** The caller closes the descriptor. */
  public int open(String path, int flags) {
    return open(AtSyscalls.AT_FDCWD, path.getBytes(Charset.defaultCharset()), flags);
  }

  int open(int directory, byte[] path, int flags) {
    return (int)
        withText(path, text -> call(Syscalls.OPENAT, directory, text, flags | LibC.O_CLOEXEC, 0));
  }

  public int duplicate(int descriptor) {
    return fcntl(descriptor, F_DUPFD_CLOEXEC, Descriptors.FIRST_OWN);
  }

  @CanIgnoreReturnValue
  public int fcntl(int descriptor, int command, int argument) {
    return (int) call(Syscalls.FCNTL, descriptor, command, argument, 0);
  }

  public void close(int descriptor) {
    var _ = call(Syscalls.CLOSE, descriptor, 0, 0, 0);
  }

  /** Closes a duplicate. On every kernel that writes the changed pages back, and waits for them. */
  int flush(int file) {
    return (int)
        run(() -> {
          long duplicate = IsolatedCalls.make(Syscalls.FCNTL, file, F_DUPFD_CLOEXEC, 0, 0, 0);
          return IsolatedCalls.make(Syscalls.CLOSE, duplicate, 0, 0, 0, 0);
        });
  }

  /** Writes the changed pages of a range back. Unlike a flush, it takes no lock of the inode. */
  int sync(int file, Range range) {
    long length = range.to() == Long.MAX_VALUE ? 0 : range.length();
    return (int)
        call(Syscalls.SYNC_FILE_RANGE, file, range.from(), length, SYNC_FILE_RANGE_WRITE_AND_WAIT);
  }

  /** Waits for the write-backs that have begun in a range. */
  int awaitWriting(int file, Range range) {
    return (int)
        call(
            Syscalls.SYNC_FILE_RANGE,
            file,
            range.from(),
            range.length(),
            SYNC_FILE_RANGE_WAIT_BEFORE);
  }

  /** Begins to write the changed pages back. A file without any causes no request. */
  void startWriting(int[] files) {
    long _ =
        run(() -> {
          for (int file : files) {
            IsolatedCalls.make(Syscalls.SYNC_FILE_RANGE, file, 0, 0, SYNC_FILE_RANGE_WRITE, 0);
          }
          return 0;
        });
  }

  /** The attributes that the kernel has, without a request. */
  public Stat known(int descriptor) {
    return stat(descriptor, new byte[0], LibC.AT_EMPTY_PATH | LibC.AT_STATX_DONT_SYNC);
  }

  public Stat known(String path) {
    return stat(
        AtSyscalls.AT_FDCWD, path.getBytes(Charset.defaultCharset()), LibC.AT_STATX_DONT_SYNC);
  }

  /**
   * Makes the kernel send GETATTR until it has taken an answer, and returns that. Empty if this
   * fails.
   *
   * @param taken compares an answer with what the kernel has afterwards
   */
  public Optional<Stat> refresh(int file, int attempts, BiPredicate<Stat, Stat> taken) {
    for (int attempt = 0; attempt < attempts; attempt++) {
      Stat answer = stat(file, new byte[0], LibC.AT_EMPTY_PATH | AT_STATX_FORCE_SYNC);
      if (answer.equals(Stat.NOTHING)) {
        break;
      }
      if (taken.test(answer, known(file))) {
        return Optional.of(answer);
      }
    }
    return Optional.empty();
  }

  private Stat stat(int directory, byte[] path, int flags) {
    long answer = RawMemory.allocate(STATX_BYTES);
    try {
      long result =
          withText(
              path,
              text -> call(Syscalls.STATX, directory, text, flags, STATX_BASIC_STATS, answer));
      return result != 0
          ? Stat.NOTHING
          : new Stat(
              RawMemory.getLong(answer + DEVICE),
              RawMemory.getLong(answer + INODE),
              RawMemory.getLong(answer + SIZE),
              RawMemory.getInt(answer + MODE) & PERMISSION_BITS,
              RawMemory.getInt(answer + UID),
              RawMemory.getInt(answer + GID));
    } finally {
      RawMemory.free(answer);
    }
  }

  /** Runs a call with the address of a C string. */
  static long withText(byte[] text, LongUnaryOperator call) {
    long address = RawMemory.allocate(text.length + 1);
    try {
      RawMemory.put(address, text, 0, text.length);
      RawMemory.putByte(address + text.length, (byte) 0);
      return call.applyAsLong(address);
    } finally {
      RawMemory.free(address);
    }
  }

  /** A path by which any thread reaches the descriptor. */
  public String pathOf(int descriptor) {
    return calls.pathOf(descriptor);
  }

  /** The thread on whose behalf this one has sent a request. */
  public int callerOf(int sender) {
    return calls.callerOf(sender);
  }

  /** The thread that is in the kernel during this one's call. */
  public int makerOf(int caller) {
    return calls.makerOf(caller);
  }

  @Override
  public void close() {
    calls.close();
  }
}
