package io.regionfs.cli.options;

import io.regionfs.daemon.admin.CommandException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** The exception for a wrong command line. */
public final class WrongUsage {
  private WrongUsage() {}

  /**
   * @param spec null if picocli has not made the command
   */
  public static RuntimeException of(@Nullable CommandSpec spec, @Nullable String message) {
    String text = String.valueOf(message);
    return spec == null
        ? new CommandException(text)
        : new ParameterException(spec.commandLine(), text);
  }
}
