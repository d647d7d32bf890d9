package io.regionfs.cli.options;

import io.regionfs.base.model.UserInput;
import java.nio.file.Path;
import picocli.CommandLine;
import picocli.CommandLine.TypeConversionException;

/** How all commands read the values of their options. */
public final class ValueSyntax {
  private ValueSyntax() {}

  /** Applies to the subcommands that it has by now, too. */
  public static CommandLine applyTo(CommandLine command) {
    return command
        .setExpandAtFiles(false)
        .registerConverter(boolean.class, ValueSyntax::truth)
        .registerConverter(Boolean.class, ValueSyntax::truth)
        .registerConverter(Path.class, ValueSyntax::path)
        .setCaseInsensitiveEnumValuesAllowed(true);
  }

  private static Path path(String text) {
    try {
      return UserInput.path(text);
    } catch (IllegalArgumentException e) {
      throw new TypeConversionException(e.getMessage());
    }
  }

  /** The value of a switch, as in {@code --encrypt=yes}. */
  private static Boolean truth(String text) {
    return UserInput.truth(text)
        .orElseThrow(() -> new TypeConversionException("'" + text + "' is not yes or no"));
  }
}
