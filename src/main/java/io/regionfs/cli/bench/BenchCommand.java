package io.regionfs.cli.bench;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.Json;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.state.Directories;
import io.regionfs.model.UserInput;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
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
      "Measure the speed of a directory, on any filesystem.",
      "%nMeasures sequential I/O on a large file, random I/O of 4 KiB, and creating,"
          + " reading, looking up and removing small files. It takes up to a minute, and"
          + " removes its files. The results include the effect of kernel caches.%n"
    },
    footer = {
      "%nExample, to compare two filesystems:",
      "  regionfs bench /mnt/regions",
      "  regionfs bench /mnt/nfs"
    })
public final class BenchCommand implements Callable<Integer> {
  private static final int MOST_THREADS = 256;

  @Spec private @Nullable CommandSpec spec;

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
          "The size of each thread's large file: 4G, or 10%% of the free space. All together take at"
              + " most a quarter of the free space. Default: ${DEFAULT-VALUE}.",
      defaultValue = "1G")
  private String size = "1G";

  @Option(
      names = "--seconds",
      paramLabel = "N",
      description = "The time limit for each of the eight steps. Default: ${DEFAULT-VALUE}.",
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
    int seconds = seconds();
    List<DirectoryBenchmark.Result> results = new ArrayList<>();
    try {
      long free = Files.getFileStore(directory).getUsableSpace();
      long bytes = Math.min(bytes(free), free / 4 / threads);
      try (DirectoryBenchmark benchmark =
          DirectoryBenchmark.in(directory, threads, bytes, seconds)) {
        for (DirectoryBenchmark.Step step : DirectoryBenchmark.Step.values()) {
          DirectoryBenchmark.Result result = benchmark.run(step);
          results.add(result);
          if (!json) {
            print(result, results.size() == 1);
          }
        }
      }
    } catch (IOException e) {
      throw new CommandException(directory + ": " + Directories.reason(e), e);
    }
    if (json && spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      out.println(
          Json.write(
              Map.of("threads", threads, "steps", results.stream().map(this::describe).toList())));
      out.flush();
    }
    return ExitCodes.DONE;
  }

  private long bytes(long free) {
    try {
      return UserInput.size(size, () -> free);
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, "--size: " + e.getMessage());
    }
  }

  private void print(DirectoryBenchmark.Result result, boolean first) {
    if (spec == null) {
      return;
    }
    PrintWriter out = spec.commandLine().getOut();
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

  private Map<String, Object> describe(DirectoryBenchmark.Result result) {
    Map<String, Object> one = new LinkedHashMap<>();
    one.put("name", result.step().name().toLowerCase(Locale.ROOT));
    one.put("operations", result.operations());
    one.put("perSecond", result.perSecond());
    one.put("bytesPerSecond", result.bytesPerSecond());
    one.put("medianMicros", result.medianMicros());
    one.put("percentile99Micros", result.slowMicros());
    return one;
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
