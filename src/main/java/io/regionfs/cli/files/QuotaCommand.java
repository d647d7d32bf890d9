package io.regionfs.cli.files;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Limits what directories contain and users own. */
@Command(
    name = "quota",
    sortOptions = false,
    synopsisSubcommandLabel = "COMMAND",
    description = {
      "Limit the memory and files of directories and users.",
      "%nAn operation that would exceed a limit fails with EDQUOT, on every host.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs quota set /mnt/regions/projects/a --bytes 10G --files 100000",
      "  regionfs quota set /mnt/regions --user alice --files 10000",
      "  regionfs quota list"
    },
    commandListHeading = "%nCommands:%n",
    subcommands = {QuotaSetCommand.class, QuotaListCommand.class, QuotaCheckCommand.class})
public final class QuotaCommand implements Runnable {
  @Spec private @Nullable CommandSpec spec;

  @Override
  public void run() {
    if (spec != null) {
      throw new ParameterException(spec.commandLine(), "a command is missing");
    }
  }
}
