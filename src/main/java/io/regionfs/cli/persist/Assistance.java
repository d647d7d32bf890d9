package io.regionfs.cli.persist;

import io.regionfs.cli.options.BucketWriteOptions;
import io.regionfs.cli.options.ValueSyntax;
import io.regionfs.copy.persist.Copier;
import io.regionfs.copy.persist.Generation;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jline.utils.Signals;
import picocli.CommandLine;

/**
 * Runs a copier, for {@code persist --assist} or in an agent. It outlasts failures of the mount,
 * and reports each once.
 *
 * @param onReady runs when the copier takes orders
 */
public record Assistance(Runnable onReady, Consumer<String> warnings, CountDownLatch end) {
  private static final long POLL_MILLIS = 100;

  /** Takes over the signals that end a process. */
  static CountDownLatch endBySignal() {
    CountDownLatch end = new CountDownLatch(1);
    List.of("INT", "TERM", "HUP").forEach(name -> Signals.register(name, () -> onSignal(end)));
    Signals.register("USR1", () -> {});
    return end;
  }

  /** A second signal ends a process whose mount hangs. */
  private static void onSignal(CountDownLatch end) {
    if (end.getCount() == 0) {
      Runtime.getRuntime().halt(1);
    }
    end.countDown();
  }

  /**
   * Opens the target itself. Its warnings are dropped, because the sender of the orders has them
   * too.
   *
   * @param bucketOptions as on the command line
   */
  public void run(Path directory, String target, List<String> bucketOptions)
      throws IOException, InterruptedException {
    BucketWriteOptions buckets = new BucketWriteOptions();
    CommandLine command = ValueSyntax.applyTo(new CommandLine(buckets));
    command.setErr(new PrintWriter(Writer.nullWriter()));
    command.parseArgs(bucketOptions.toArray(String[]::new));
    try (PersistTarget opened = PersistTargets.open(target, buckets, command.getCommandSpec())) {
      run(directory, opened);
    }
  }

  void run(Path directory, PersistTarget target) throws IOException, InterruptedException {
    var _ = Generation.numbers(target);
    try (Copier copier = new Copier(directory, target)) {
      try {
        copier.poll();
      } catch (NoSuchFileException e) {
        copier.poll(); // a pass has removed the mailbox, as no copier was in it yet
      }
      onReady.run();
      for (boolean hasFailed = false; !end.await(POLL_MILLIS, TimeUnit.MILLISECONDS); ) {
        try {
          copier.poll();
          hasFailed = false;
        } catch (IOException e) {
          if (!hasFailed) {
            warnings.accept(
                "warning: cannot take orders for now: " + DefaultDirectories.explain(e));
          }
          hasFailed = true;
        }
      }
    }
  }
}
