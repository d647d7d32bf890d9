package io.regionfs.cli.sync;

import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Lets a task of a batch script sleep until others are done. */
@Command(
    name = "wait",
    sortOptions = false,
    description = {
      "Wait until a counter has reached a number.",
      "%nOther tasks increment the counter with 'regionfs counter FILE', on any host. The command"
          + " sleeps meanwhile, and does not poll.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs wait /mnt/regions/ranks",
      "  regionfs wait /mnt/regions/done 8 --timeout 1h"
    })
public final class WaitCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      index = "0",
      paramLabel = "FILE",
      description = "A file in a RegionFS mount. The first task creates it.")
  private Path path = Path.of("");

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "N",
      description = "Wait until the counter has at least this value. Default: 1.")
  private long least = 1;

  @Mixin private final TimeoutOption timeout = new TimeoutOption();

  @Override
  public Integer call() {
    if (least < 0) {
      throw WrongUsage.of(spec, "N must be at least 0, not " + least);
    }
    return await(timeout.deadline()).isPresent()
        ? ExitCodes.DONE
        : timeout.giveUp("%s has not reached %d in time".formatted(path, least));
  }

  private OptionalLong await(long deadline) {
    try (CounterFile file = CounterFile.openToRead(path)) {
      return file.awaitAtLeast(least, deadline);
    }
  }
}
