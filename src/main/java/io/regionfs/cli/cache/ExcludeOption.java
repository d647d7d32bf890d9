package io.regionfs.cli.cache;

import io.regionfs.base.posix.Exclusions;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/** The option {@code --exclude} of the commands that import an origin. */
final class ExcludeOption {
  @Option(
      names = "--exclude",
      paramLabel = "GLOB",
      description =
          "Leave out files and directories with this name, also in each later refresh. A"
              + " pattern with a slash matches a path in the origin. Can be repeated.")
  private List<String> patterns = new ArrayList<>();

  /**
   * @throws ParameterException if a pattern is malformed
   */
  List<String> patterns(CommandLine command) {
    try {
      var _ = new Exclusions(patterns);
      return List.copyOf(patterns);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command, String.valueOf(e.getMessage()), e);
    }
  }
}
