package io.regionfs.cli.sync;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CommandException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Gives the tasks of a batch script tickets. */
@Command(
    name = "counter",
    sortOptions = false,
    description = {
      "Print the next number of a counter that all hosts share.",
      "%nThe numbers begin with 0, and each is printed once. The counter is the first 8"
          + " bytes of the file, in binary. Programs in C and Python can use it as the 64-bit"
          + " counter at offset 0. The command waits only while the file's host does not"
          + " answer.%n"
    },
    footer = {
      "%nExamples:",
      "  rank=$(regionfs counter /mnt/regions/ranks)",
      "  regionfs counter /mnt/regions/done --add 8"
    })
public final class CounterCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      paramLabel = "FILE",
      description = "A file in a RegionFS mount. The first task creates it.")
  private Path path = Path.of("");

  @Option(
      names = "--add",
      paramLabel = "N",
      description =
          "Reserve N consecutive numbers, and print the first. With 0, only read the counter.")
  private long amount = 1;

  @Mixin private final TimeoutOption timeout = new TimeoutOption();

  @Override
  public Integer call() throws InterruptedException {
    if (amount < 0) {
      throw WrongUsage.of(spec, "--add must be at least 0, not " + amount);
    }
    long deadline = timeout.deadline();
    // The system calls of an addition have no deadline.
    FutureTask<Long> number = new FutureTask<>(this::take);
    DaemonThreads.start(number, "counter");
    try {
      long taken = number.get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
      PrintWriter out = Objects.requireNonNull(spec).commandLine().getOut();
      out.println(Long.toUnsignedString(taken));
      out.flush();
      return ExitCodes.DONE;
    } catch (TimeoutException e) {
      return timeout.giveUp(path + " has not answered in time, but may have counted");
    } catch (ExecutionException e) {
      throw e.getCause() instanceof CommandException known ? known : new IllegalStateException(e);
    }
  }

  private long take() {
    if (amount == 0) {
      try (CounterFile file = CounterFile.openToRead(path)) {
        return file.load();
      }
    }
    try (CounterFile file = CounterFile.open(path)) {
      return file.add(amount);
    }
  }
}
