package io.regionfs.cli.persist;

import io.regionfs.daemon.state.Directories;
import io.regionfs.persist.Copier;
import io.regionfs.persist.Generation;
import io.regionfs.persist.Target;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jline.utils.Signals;

/**
 * Runs the copier of {@code persist --assist}. It outlasts failures of the mount, and reports each
 * once.
 */
record Assistance(PrintWriter out, Consumer<String> warnings) {
  private static final long POLL_MILLIS = 100;

  /**
   * @param untilEndOfInput signals are then for the job, whose last pass needs this process
   */
  void run(Path directory, Target target, boolean untilEndOfInput)
      throws IOException, InterruptedException {
    CountDownLatch end = new CountDownLatch(1);
    List.of("INT", "TERM", "HUP")
        .forEach(name -> Signals.register(name, untilEndOfInput ? () -> {} : () -> onSignal(end)));
    Signals.register("USR1", () -> {});
    if (untilEndOfInput) {
      DaemonThreads.start(() -> awaitEndOfInput(end), "input");
    }
    var unused = Generation.numbers(target);
    try (Copier copier = new Copier(directory, target)) {
      copier.poll();
      out.println("Assisting with %s and %s".formatted(directory, target));
      out.flush();
      for (boolean hasFailed = false; !end.await(POLL_MILLIS, TimeUnit.MILLISECONDS); ) {
        try {
          copier.poll();
          hasFailed = false;
        } catch (IOException e) {
          if (!hasFailed) {
            warnings.accept("warning: cannot take orders for now: " + Directories.explain(e));
          }
          hasFailed = true;
        }
      }
    }
  }

  /** A second signal ends a process whose mount hangs. */
  private static void onSignal(CountDownLatch end) {
    if (end.getCount() == 0) {
      Runtime.getRuntime().halt(1);
    }
    end.countDown();
  }

  private void awaitEndOfInput(CountDownLatch end) {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      warnings.accept("stdin: " + e.getMessage());
    } finally {
      end.countDown();
    }
  }
}
