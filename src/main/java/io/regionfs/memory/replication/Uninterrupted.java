package io.regionfs.memory.replication;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.util.function.Supplier;

/** Repeats what was interrupted until it has an outcome, and then interrupts the thread again. */
final class Uninterrupted {
  private Uninterrupted() {}

  static void run(Runnable operation) {
    boolean _ =
        get(() -> {
          operation.run();
          return true;
        });
  }

  static <T> T get(Supplier<T> operation) {
    boolean interrupted = Thread.interrupted();
    try {
      while (true) {
        try {
          return operation.get();
        } catch (FsException e) {
          if (e.errno() != Errno.EINTR) {
            throw e;
          }
          interrupted = true;
          var _ = Thread.interrupted(); // or the next attempt would end at once, too
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
