package io.regionfs.kubernetes;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Repeats a step until the process ends. A failure is logged when it differs from the last one. */
final class Chore {
  private static final Logger LOG = LoggerFactory.getLogger(Chore.class);

  interface Step {
    void run() throws IOException;
  }

  private Chore() {}

  static void start(String name, Duration pause, Step step) {
    DaemonThreads.start(() -> repeat(pause, step), name);
  }

  private static void repeat(Duration pause, Step step) {
    String last = "";
    while (!Thread.currentThread().isInterrupted()) {
      try {
        step.run();
        last = "";
      } catch (IOException | RuntimeException e) {
        String failure =
            e instanceof CommandException ? String.valueOf(e.getMessage()) : e.toString();
        if (!failure.equals(last)) {
          LOG.warn("{} will be tried again: {}", Thread.currentThread().getName(), failure);
        }
        last = failure;
      }
      LockSupport.parkNanos(pause.toNanos());
    }
  }
}
