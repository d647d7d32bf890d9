package io.regionfs.cli.up;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.Reporter;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Turns SIGINT, SIGTERM and SIGHUP into an interrupt of the thread of {@code up} or {@code down}.
 * The process ends when the command has cleaned up, with the command's exit code.
 */
final class Interruptible {
  private static final int FAILED = 1;

  /** A command's work, which returns the exit code. */
  interface Work {
    int run() throws IOException, InterruptedException;
  }

  private Interruptible() {}

  static int run(Reporter reporter, Work work) throws IOException {
    Thread thread = Thread.currentThread();
    CompletableFuture<Integer> exitCode = new CompletableFuture<>();
    AtomicBoolean signalled = new AtomicBoolean();
    Runnable onSignal =
        () -> {
          if (!exitCode.isDone()) {
            signalled.set(true);
            thread.interrupt();
            Runtime.getRuntime().halt(exitCode.join());
          }
        };
    Runtime.getRuntime().addShutdownHook(new Thread(onSignal, "signal"));
    try {
      exitCode.complete(work.run());
    } catch (InterruptedException e) {
      reporter.say("interrupted");
    } catch (IOException | CommandException e) {
      if (!signalled.get()) {
        throw e;
      }
      // The process ends before the caller could print it.
      reporter.say(
          e instanceof IOException io ? DefaultDirectories.explain(io) : "" + e.getMessage());
    } finally {
      exitCode.complete(FAILED);
    }
    return exitCode.join();
  }
}
