package io.regionfs.cli.process;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.processes.PrivateFiles;
import io.regionfs.base.posix.processes.ServiceNotification;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.FailureText;
import io.regionfs.daemon.ServingProcess;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.LongWork;
import java.io.IOException;
import java.io.PrintWriter;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a serving process until it gets SIGTERM or SIGINT, or until it has nothing to serve any
 * more. In both cases it closes cleanly and the exit code is 0.
 */
public final class DaemonRunner {
  /** Starts the service. */
  public interface Start {
    /**
     * @throws CommandException or FsException or IOException with a message for the user
     */
    ServingProcess start() throws IOException, InterruptedException;
  }

  private static final String INTERRUPTED =
      "interrupted before it was ready: nothing is left of it";
  private static final long START_SECONDS = 20;

  /** Whether the start has succeeded. */
  private final CompletableFuture<Boolean> started = new CompletableFuture<>();

  @GuardedBy("this")
  private @Nullable ServingProcess service;

  @GuardedBy("this")
  private boolean leftWork;

  private final Path stateDirectory;

  private DaemonRunner(Path stateDirectory) {
    this.stateDirectory = stateDirectory;
  }

  /**
   * Starts the service and waits until it ends.
   *
   * @param inBackground whether a command waits until the service is ready
   * @param stateDirectory the directory for the log, if the service runs in the background
   */
  public static int run(Start start, boolean inBackground, Path stateDirectory)
      throws InterruptedException {
    PrivateFiles.byDefault(); // also for the JVM's report of a crash, which quotes memory
    if (inBackground) {
      BackgroundProcess.makeLogsPrivate(stateDirectory);
    }
    Logging.to(inBackground ? stateDirectory.resolve(BackgroundProcess.LOG_FILE) : null);
    loadRuntimeLibraries();
    DaemonRunner daemon = new DaemonRunner(stateDirectory);
    Thread starter = Thread.currentThread();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> daemon.endOnSignal(starter), "end"));
    ServingProcess service = daemon.start(start, inBackground, stateDirectory);
    SystemEnvironment.keepSpareThreads();
    if (inBackground) {
      BackgroundProcess.ready(service.remark());
    } else {
      PageAnnouncement.print(
          stateDirectory, new PrintWriter(System.out, true, StandardCharsets.UTF_8));
      ServiceNotification.ready();
    }
    try {
      service.awaitEnd();
    } finally {
      daemon.close();
    }
    return daemon.exitCode();
  }

  /**
   * An upgrade may replace the package's runtime by another major version, or remove it. Only the
   * native libraries for management would be loaded that late.
   */
  private static void loadRuntimeLibraries() {
    if (Path.of(System.getProperty("java.home")).endsWith("lib/runtime")) {
      var _ = ManagementFactory.getGarbageCollectorMXBeans();
    }
  }

  private ServingProcess start(Start start, boolean inBackground, Path stateDirectory) {
    Logger log = LoggerFactory.getLogger(DaemonRunner.class);
    try {
      ServingProcess opened = start.start();
      synchronized (this) {
        service = opened;
      }
      started.complete(true);
      return opened;
    } catch (IOException | CommandException | FsException | InterruptedException e) {
      log.debug("not started", e);
      String reason = e instanceof InterruptedException ? INTERRUPTED : FailureText.reason(e);
      if (inBackground) {
        log.error("Not started: {}", reason);
        BackgroundProcess.failed(reason);
      }
      throw new CommandException(reason, e);
    } catch (RuntimeException | Error e) {
      log.error("Not started", e);
      if (inBackground) {
        BackgroundProcess.failed("internal error: " + e + "; see the log in " + stateDirectory);
      }
      throw e;
    } finally {
      started.complete(false);
    }
  }

  /**
   * Closes the service once. A second caller waits until the first has finished. Returns whether
   * this call has closed the service.
   */
  private synchronized boolean close() {
    ServingProcess closing = service;
    service = null;
    if (closing != null) {
      closing.close();
      leftWork = closing.hasLeftWork();
    }
    return closing != null;
  }

  private synchronized int exitCode() {
    return leftWork ? ExitCodes.FAILED : ExitCodes.DONE;
  }

  /**
   * Ends the service after a signal. If it is still starting, the start is interrupted and cleans
   * up. After a clean end, this sets exit code 0; Java itself would exit with 143 after SIGTERM.
   */
  private void endOnSignal(Thread starter) {
    // A process that could not take over a mount is not the end of the service.
    if (!started.isDone() || started.join()) {
      ServiceNotification.stopping();
    }
    if (!started.isDone()) {
      starter.interrupt();
      awaitStart();
    }
    if (close()) {
      Runtime.getRuntime().halt(exitCode());
    }
  }

  /** A start that was interrupted may have to write the memory back to a disk first. */
  private void awaitStart() {
    boolean waits = true;
    while (waits) {
      boolean done =
          started
              .thenApply(well -> true)
              .completeOnTimeout(false, START_SECONDS, TimeUnit.SECONDS)
              .join();
      waits = !done && LongWork.in(stateDirectory).isGoingOn();
    }
  }
}
