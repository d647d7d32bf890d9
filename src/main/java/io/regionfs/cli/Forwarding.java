package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.cli.output.Reporters;
import io.regionfs.cli.placement.DrainCommand;
import io.regionfs.cli.status.StatusCommand;
import io.regionfs.cli.status.TopCommand;
import io.regionfs.temporary.JobMount;
import io.regionfs.temporary.RemoteCluster;
import io.regionfs.temporary.RemoteMount;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine;
import picocli.CommandLine.ExecutionException;
import picocli.CommandLine.IExecutionStrategy;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.ParseResult;

/** Executes a command here, or on a host of the {@link RemoteMount} that its paths are in. */
final class Forwarding implements IExecutionStrategy {
  /** All paths that these commands take are in the mount. */
  private static final Set<String> COMMANDS =
      Set.of(
          "status",
          "top",
          "host",
          "region",
          "du",
          "quota",
          "seal",
          "prefetch",
          "evict",
          "find",
          "check",
          "move",
          "drain",
          "meta",
          "balance",
          "bench");

  /** Their default is the host on which they run, which the user has not chosen. */
  private static final Set<String> FOR_ALL_HOSTS = Set.of("prefetch", "evict");

  @Override
  public int execute(ParseResult program) {
    List<CommandLine> commands = program.asCommandLineList();
    CommandLine last = commands.get(commands.size() - 1);
    try {
      Optional<? extends RemoteMount> cluster =
          isForwarded(commands) ? find(last) : Optional.empty();
      return cluster.isPresent()
          ? forward(program, last, cluster.get())
          : new CommandLine.RunLast().execute(program);
    } catch (IOException | InterruptedException | CommandException e) {
      throw new ExecutionException(last, "" + e.getMessage(), e);
    }
  }

  private static Optional<? extends RemoteMount> find(CommandLine last)
      throws IOException, InterruptedException {
    Optional<RemoteCluster> cluster = RemoteCluster.of(paths(last));
    boolean onlyLooks =
        last.getCommand() instanceof StatusCommand || last.getCommand() instanceof TopCommand;
    return cluster.isEmpty() && onlyLooks
        ? JobMount.of(paths(last), last.getCommandName())
        : cluster;
  }

  private static int forward(ParseResult program, CommandLine last, RemoteMount mount)
      throws IOException, InterruptedException {
    int exitCode = mount.run(arguments(program, last), givenPaths(last).isEmpty());
    if (last.getCommand() instanceof DrainCommand drain && mount instanceof RemoteCluster cluster) {
      drain.moveReplicas(cluster.maintenance(Reporters.of(last.getCommandSpec())), exitCode);
    }
    return exitCode;
  }

  private static boolean isForwarded(List<CommandLine> commands) {
    CommandLine last = commands.get(commands.size() - 1);
    return commands.size() > 1
        && COMMANDS.contains(commands.get(1).getCommandName())
        && last.getCommandSpec().positionalParameters().stream().anyMatch(Forwarding::isPath)
        && !last.getParseResult().hasMatchedOption(TopCommand.HTTP) // it listens on this host
        && !last.getParseResult().hasMatchedOption("--meta")
        && commands.stream()
            .noneMatch(one -> one.isUsageHelpRequested() || one.isVersionHelpRequested());
  }

  private static boolean isPath(ArgSpec parameter) {
    return List.of(parameter.auxiliaryTypes()).contains(Path.class);
  }

  private static List<String> givenPaths(CommandLine command) {
    return command.getParseResult().matchedPositionalsSet().stream()
        .filter(Forwarding::isPath)
        .flatMap(parameter -> parameter.originalStringValues().stream())
        .toList();
  }

  private static List<Path> paths(CommandLine command) {
    return givenPaths(command).stream().map(Forwarding::absolute).toList();
  }

  private static Path absolute(String path) {
    return Path.of(path).toAbsolutePath().normalize();
  }

  /** The other host has another working directory, and may have several mounts. */
  private static List<String> arguments(ParseResult program, CommandLine last) {
    List<String> words = new ArrayList<>(program.originalArgs());
    List<String> paths = givenPaths(last);
    paths.forEach(path -> words.set(words.lastIndexOf(path), absolute(path).toString()));
    if (FOR_ALL_HOSTS.contains(last.getCommandName())
        && !last.getParseResult().hasMatchedOption("--hosts")) {
      words.add(1, "--hosts=all");
    }
    return words;
  }
}
