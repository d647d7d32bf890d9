package io.regionfs.base.posix;

/** Helpers for threads. */
public final class Threads {

  private Threads() {}

  /**
   * Waits for the end of a thread that is sure to end. An interrupt does not stop the wait, but is
   * set again afterwards.
   */
  public static void joinUninterruptibly(Thread thread) {
    boolean interrupted = false;
    while (thread.isAlive()) {
      try {
        thread.join();
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
