package io.regionfs.cli.help;

import io.regionfs.cli.output.ExitCodes;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Prints a completion script. */
@Command(
    name = "completion",
    description = "Print a completion script for bash, zsh or fish.",
    footer = {
      "%nThe Debian package installs all three. Without it, run:",
      "  source <(regionfs completion)            in bash",
      "  source <(regionfs completion zsh)        in zsh, after compinit",
      "  regionfs completion fish | source        in fish"
    })
public final class CompletionCommand implements Callable<Integer> {
  /** In lower case, as they are typed. */
  enum Shell {
    bash,
    zsh,
    fish
  }

  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      paramLabel = "bash|zsh|fish",
      arity = "0..1",
      description = "The shell. The script for bash also works in zsh. Default: bash.")
  private Shell shell = Shell.bash;

  @Override
  public Integer call() {
    if (spec != null) {
      CommandLine program = spec.root().commandLine();
      String script =
          switch (shell) {
            case bash -> AutoComplete.bash("regionfs", program);
            case zsh -> ZshCompletion.of(program);
            case fish -> FishCompletion.of(program);
          };
      spec.commandLine().getOut().print(script);
      spec.commandLine().getOut().flush();
    }
    return ExitCodes.DONE;
  }
}
