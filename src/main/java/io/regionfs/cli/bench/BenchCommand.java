package io.regionfs.cli.bench;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.UserInput;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.Reporters;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.Reporter;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Measures the speed of any directory. */
@Command(
    name = "bench",
    sortOptions = false,
    description = {
      "Benchmark a directory, on any filesystem.",
      "%nMeasures sequential I/O on a large file, random I/O of 4 KiB, and creating,"
          + " reading, looking up and removing small files. It takes up to a minute, and"
          + " removes its files. The results include the effect of kernel caches.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs bench /mnt/regions            to compare two filesystems",
      "  regionfs bench /mnt/nfs",
      "  regionfs bench --cluster /mnt/regions  to check the network"
    })
public final class BenchCommand implements Callable<Integer> {
  private static final int MOST_THREADS = 256;

  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "--cluster",
      description =
          "Test the network instead: write, read and verify a file in the memory of each other"
              + " RegionFS host, bypassing the page cache. The time limit of each step is divided"
              + " among the hosts. The report names the kernel, the device and the JIT compiler, but"
              + " no host or address.")
  private boolean cluster;

  @Option(
      names = "--threads",
      paramLabel = "N",
      description = "The number of threads; each has its own files. Default: ${DEFAULT-VALUE}.",
      defaultValue = "1")
  private int threads = 1;

  @Option(
      names = "--size",
      paramLabel = "SIZE",
      description =
          "The size of each thread's large file: 4G, or 10%% of the free space. All these files"
              + " together take at most a quarter of the free space. Default: ${DEFAULT-VALUE}.",
      defaultValue = "1G")
  private String size = "1G";

  @Option(
      names = "--seconds",
      paramLabel = "N",
      description = "The time limit for each step. Default: ${DEFAULT-VALUE}.",
      defaultValue = "7")
  private String time = "7";

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Parameters(paramLabel = "DIR", description = "A writable directory.")
  private Path directory = Path.of("");

  @Override
  public Integer call() throws InterruptedException {
    if (threads < 1 || threads > MOST_THREADS) {
      throw WrongUsage.of(spec, "--threads needs a number from 1 to " + MOST_THREADS);
    }
    Duration stepTime = Duration.ofSeconds(seconds());
    CommandLine command = Objects.requireNonNull(spec).commandLine();
    try {
      long free = Files.getFileStore(directory).getUsableSpace();
      var load =
          new DirectoryBenchmark.Load(
              threads, Math.min(bytes(free), free / 4 / threads), stepTime, false);
      if (cluster) {
        measureCluster(load, command);
      } else {
        measureDirectory(load, command.getOut());
      }
    } catch (IOException e) {
      throw new CommandException(directory + ": " + DefaultDirectories.reason(e), e);
    } finally {
      command.getOut().flush();
    }
    return ExitCodes.DONE;
  }

  @SuppressWarnings("try") // close may be interrupted
  private void measureDirectory(DirectoryBenchmark.Load load, PrintWriter out)
      throws IOException, InterruptedException {
    List<DirectoryBenchmark.Figures> steps = new ArrayList<>();
    try (DirectoryBenchmark benchmark = DirectoryBenchmark.in(directory, load)) {
      for (DirectoryBenchmark.Step step : DirectoryBenchmark.Step.values()) {
        DirectoryBenchmark.Result result = benchmark.run(step);
        if (!json) {
          print(result, steps.isEmpty(), out);
        }
        steps.add(result.figures());
      }
    }
    if (json) {
      out.println(Json.write(Map.of("threads", threads, "steps", steps)));
    }
  }

  private void measureCluster(DirectoryBenchmark.Load load, CommandLine command)
      throws InterruptedException {
    Reporter progress = Reporters.of(command.getCommandSpec());
    ClusterReport report =
        new ClusterBenchmark(MountedPath.ofDirectory(directory), load, progress::say).run();
    if (json) {
      command.getOut().println(Json.write(report));
    } else {
      report.print(command.getOut());
    }
    if (report.failures() > 0) {
      throw new CommandException(
          "the check of "
              + CountFormat.of(report.failures(), "host")
              + " has failed: 'regionfs status --verbose' has the hosts' ids, and what is wrong");
    }
  }

  private long bytes(long free) {
    try {
      return UserInput.size(size, () -> free);
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, "--size: " + e.getMessage());
    }
  }

  private static void print(DirectoryBenchmark.Result result, boolean first, PrintWriter out) {
    if (first) {
      out.printf("%-28s %14s %12s %12s%n", "", "", "median", "99 %");
    }
    String speed =
        result.step().isLarge()
            ? "%,.0f MiB/s".formatted(result.bytesPerSecond() / (1 << 20))
            : "%,.0f /s".formatted(result.perSecond());
    out.printf(
        "%-28s %14s %9.0f µs %9.0f µs%n",
        result.step().text(), speed, result.medianMicros(), result.slowMicros());
    out.flush();
  }

  private int seconds() {
    long seconds;
    try {
      seconds = UserInput.seconds("--seconds", time);
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, e.getMessage());
    }
    if (seconds < 1 || seconds > Integer.MAX_VALUE) {
      throw WrongUsage.of(spec, "--seconds needs a number from 1");
    }
    return (int) seconds;
  }
}
