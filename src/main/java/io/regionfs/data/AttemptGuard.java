package io.regionfs.data;

import org.jspecify.annotations.Nullable;

/**
 * Lets a caller decide before each attempt of an operation whether the operation may still be made.
 * An attempt may come long after the caller has begun, when the network is back.
 */
public final class AttemptGuard {
  private static final ThreadLocal<@Nullable Runnable> CHECK = new ThreadLocal<>();

  private AttemptGuard() {}

  /**
   * @param check called by the same thread before each attempt. It throws FsException: EAGAIN if
   *     the operation has to wait, anything else to end it
   */
  public static void run(Runnable check, Runnable operation) {
    CHECK.set(check);
    try {
      operation.run();
    } finally {
      CHECK.remove();
    }
  }

  /** As {@link #run}, but a check that this thread has already is made too. */
  public static void runAlso(Runnable check, Runnable operation) {
    Runnable outer = CHECK.get();
    CHECK.set(() -> {
      check.run();
      if (outer != null) {
        outer.run();
      }
    });
    try {
      operation.run();
    } finally {
      CHECK.set(outer);
    }
  }

  /** The same operation for another thread, which then has the check of this one. */
  static Runnable inherited(Runnable operation) {
    Runnable check = CHECK.get();
    return check == null ? operation : () -> run(check, operation);
  }

  /** Whether this thread's operation depends on a right, such as a lock. */
  public static boolean isSet() {
    return CHECK.get() != null;
  }

  /** To be called before each attempt. */
  public static void check() {
    Runnable check = CHECK.get();
    if (check != null) {
      check.run();
    }
  }
}
