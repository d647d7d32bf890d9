package io.regionfs.cli;

import io.regionfs.cli.meta.MetaCommand;
import io.regionfs.daemon.MetaDaemon;
import io.regionfs.daemon.meta.MetaOptions;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import picocli.CommandLine;

/**
 * A metadata replica and a node in one process, for scripts/setup.d/train. An AOT cache records a
 * single process, and has to serve both. The node calls the replica as it would call a remote one.
 * It starts when standard input ends.
 */
public final class TrainingHost {
  private TrainingHost() {}

  /**
   * @param arguments {@code meta} and its options, then {@code mount} and its arguments
   */
  @SuppressWarnings("try") // the replica only has to run
  public static void main(String[] arguments) throws IOException, InterruptedException {
    int mount = Arrays.asList(arguments).indexOf("mount");
    CommandLine program = Main.commandLine(List.of(MetaCommand.class));
    MetaCommand command =
        program
            .parseArgs(Arrays.copyOf(arguments, mount))
            .subcommand()
            .commandSpec()
            .commandLine()
            .getCommand();
    MetaOptions options = command.options();
    DefaultDirectories.makePrivate(options.stateDirectory());
    try (var _ = MetaDaemon.start(options)) {
      System.in.readAllBytes();
      Main.main(Arrays.copyOfRange(arguments, mount, arguments.length));
    }
  }
}
