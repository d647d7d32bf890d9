package io.regionfs.cli.sync;

import io.regionfs.base.model.UserInput;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** How long a command waits, and how it ends if it has waited in vain. */
final class TimeoutOption {
  private static final String NAME = "--timeout";

  /** The nanoseconds of a longer time could overflow. */
  private static final Duration LONGEST = Duration.ofDays(36_500);

  @Spec(Spec.Target.MIXEE)
  private @Nullable CommandSpec spec;

  @Option(
      names = NAME,
      paramLabel = "TIME",
      description = "Give up after this time, such as 90s or 1h, with exit code 3. Default: never.")
  private @Nullable String text;

  /** For {@link CounterFile}, counted from now. */
  long deadline() {
    if (text == null) {
      return CounterFile.FOREVER;
    }
    try {
      Duration time = UserInput.time(NAME, text, ChronoUnit.SECONDS);
      return time.compareTo(LONGEST) > 0 ? CounterFile.FOREVER : System.nanoTime() + time.toNanos();
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, e.getMessage());
    }
  }

  /** Prints the reason, and returns the exit code. */
  int giveUp(String reason) {
    CommandSpec command = Objects.requireNonNull(spec);
    command.commandLine().getErr().println(command.qualifiedName() + ": " + reason);
    command.commandLine().getErr().flush();
    return ExitCodes.TIMED_OUT;
  }
}
