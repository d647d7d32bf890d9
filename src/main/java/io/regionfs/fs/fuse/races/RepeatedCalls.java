package io.regionfs.fs.fuse.races;

import io.regionfs.fs.fuse.protocol.Opcode;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;

/**
 * Knows which threads are in a system call that the kernel repeats after ESTALE. It does so once: a
 * second ESTALE would reach the program.
 *
 * <p>Time does not show that such a call has ended, because it may wait long for the lock of a
 * directory. It has ended when its last request is answered, or when the thread is in another call.
 * In doubt a call counts as repeated. Safe for use by many threads.
 */
public final class RepeatedCalls {
  /** Threads that have ended are forgotten after this time. */
  static final Duration LONGEST = Duration.ofSeconds(30);

  private record Call(SystemCall call, long number, long end) {}

  private final IntFunction<SystemCall> callOfThread;
  private final LongSupplier clock;
  private final AtomicLong begun = new AtomicLong();
  private final Map<Integer, Call> calls = new ConcurrentHashMap<>();

  public RepeatedCalls(IntFunction<SystemCall> callOfThread) {
    this(callOfThread, System::nanoTime);
  }

  RepeatedCalls(IntFunction<SystemCall> callOfThread, LongSupplier clock) {
    this.callOfThread = callOfThread;
    this.clock = clock;
  }

  /** A call that takes the lock of a directory may wait for any time. */
  private boolean isOver(int thread, Call refused) {
    return refused.end - clock.getAsLong() < 0
        && !(refused.call.isRestartable() && refused.call.equals(callOfThread.apply(thread)));
  }

  /** To be called before the thread gets ESTALE. */
  void begin(int thread) {
    calls.entrySet().removeIf(old -> isOver(old.getKey(), old.getValue()));
    calls.put(
        thread,
        new Call(
            callOfThread.apply(thread),
            begun.incrementAndGet(),
            clock.getAsLong() + LONGEST.toNanos()));
  }

  /** How many calls have got ESTALE so far. */
  long count() {
    return begun.get();
  }

  boolean hasBegunAfter(int thread, long count) {
    Call refused = calls.isEmpty() ? null : calls.get(thread);
    return refused != null && refused.number > count;
  }

  /** For a thread that waits for an answer. */
  boolean isRepeating(int thread) {
    Call refused = calls.isEmpty() ? null : calls.get(thread);
    if (refused == null) {
      return false;
    }
    if (isOver(thread, refused) || refused.call.differsFrom(callOfThread.apply(thread))) {
      calls.remove(thread, refused);
      return false;
    }
    return true;
  }

  /** Whether the thread's last ESTALE was in a rename that is not known to have ended. */
  boolean isRepeatingRename(int thread) {
    Call refused = calls.isEmpty() ? null : calls.get(thread);
    return refused != null && refused.call.isRename();
  }

  /** A request of the thread has got another answer than ESTALE. */
  void answered(int thread, int opcode) {
    if (!calls.isEmpty() && endsCall(opcode)) {
      end(thread);
    }
  }

  void end(int thread) {
    calls.remove(thread);
  }

  /** Whether such a request is the last one that resolves the path of its call. */
  static boolean endsCall(int opcode) {
    return switch (opcode) {
      case Opcode.OPEN, Opcode.OPENDIR, Opcode.CREATE, Opcode.TMPFILE -> true;
      case Opcode.MKNOD, Opcode.MKDIR, Opcode.SYMLINK, Opcode.LINK -> true;
      case Opcode.UNLINK, Opcode.RMDIR, Opcode.RENAME, Opcode.RENAME2 -> true;
      case Opcode.SETXATTR, Opcode.REMOVEXATTR -> true;
      default -> false;
    };
  }
}
