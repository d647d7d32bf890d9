package io.regionfs.cli.sync;

import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Lets the tasks of a batch script meet. */
@Command(
    name = "barrier",
    sortOptions = false,
    description = {
      "Wait until N tasks on any hosts have arrived.",
      "%nThe file can be used for any number of rounds, but always with the same N."
          + " Programs in C and Python can take part by using the barrier at offset 0 of the"
          + " file.",
      "%nA task that times out, is killed or loses its host breaks the barrier. All tasks"
          + " that are waiting or arrive later then exit with code 3. Remove the file to start"
          + " again.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs barrier /mnt/regions/step \"$SLURM_NTASKS\" --timeout 10m"
    })
public final class BarrierCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      index = "0",
      paramLabel = "FILE",
      description = "A file in a RegionFS mount. The first task creates it.")
  private Path path = Path.of("");

  @Parameters(index = "1", paramLabel = "N", description = "The number of tasks.")
  private int parties;

  @Mixin private final TimeoutOption timeout = new TimeoutOption();

  @Override
  public Integer call() {
    if (parties < 1) {
      throw WrongUsage.of(spec, "N must be at least 1, not " + parties);
    }
    long deadline = timeout.deadline();
    try (CounterFile file = CounterFile.open(path)) {
      return switch (awaitOrAbort(new Barrier(file, parties), deadline)) {
        case PASSED -> ExitCodes.DONE;
        case TIMED_OUT ->
            timeout.giveUp(
                "fewer than %d tasks have reached %s in time, and it is broken now"
                    .formatted(parties, path));
        case BROKEN ->
            timeout.giveUp(
                path + " is broken, because a task has given up or died: remove it to start again");
      };
    }
  }

  /** A task that is ended and started again must not count twice. */
  private static Barrier.Outcome awaitOrAbort(Barrier barrier, long deadline) {
    Thread hook = new Thread(barrier::abort, "abort");
    Runtime.getRuntime().addShutdownHook(hook);
    try {
      return barrier.await(deadline);
    } finally {
      try {
        Runtime.getRuntime().removeShutdownHook(hook);
      } catch (IllegalStateException shuttingDown) {
        // The signal decides the exit code, and the hook still needs the file.
        while (true) {
          LockSupport.park();
        }
      }
    }
  }
}
