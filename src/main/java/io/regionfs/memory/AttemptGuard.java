package io.regionfs.memory;

/**
 * Lets a caller decide before each attempt of an operation whether the operation may still be made.
 * An attempt may come long after the caller has begun, when the network is back.
 */
public final class AttemptGuard {
  private static final ScopedValue<Runnable> CHECK = ScopedValue.newInstance();

  private AttemptGuard() {}

  /**
   * @param check called by the same thread before each attempt. It throws FsException: EAGAIN if
   *     the operation has to wait, anything else to end it
   */
  public static void run(Runnable check, Runnable operation) {
    ScopedValue.where(CHECK, check).run(operation);
  }

  /** As {@link #run}, but a check that this thread has already is made too. */
  public static void runAlso(Runnable check, Runnable operation) {
    if (!isSet()) {
      run(check, operation);
      return;
    }
    Runnable outer = CHECK.get();
    Runnable both =
        () -> {
          check.run();
          outer.run();
        };
    run(both, operation);
  }

  /** The same operation for another thread, which then has the check of this one. */
  static Runnable inherited(Runnable operation) {
    if (!isSet()) {
      return operation;
    }
    Runnable check = CHECK.get();
    return () -> run(check, operation);
  }

  /** Whether this thread's operation depends on a right, such as a lock. */
  public static boolean isSet() {
    return CHECK.isBound();
  }

  /** To be called before each attempt. */
  public static void check() {
    if (isSet()) {
      CHECK.get().run();
    }
  }
}
