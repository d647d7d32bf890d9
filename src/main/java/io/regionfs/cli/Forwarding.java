package io.regionfs.cli;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.lookup.ImpliedMount;
import io.regionfs.cli.output.Reporters;
import io.regionfs.cli.placement.DrainCommand;
import io.regionfs.cli.status.TopCommand;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.jobs.JobMount;
import io.regionfs.jobs.RemoteCluster;
import io.regionfs.jobs.RemoteMount;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.ExecutionException;
import picocli.CommandLine.IExecutionStrategy;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.ParseResult;

/**
 * Executes a command here, or on a host of the {@link RemoteMount} that its paths are in. A command
 * that ends and removes nothing also finds a mount that the user has not named.
 */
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

  /** These only look, or fill spare memory. So it does no harm if they meet the wrong job. */
  private static final Set<String> HARMLESS =
      Set.of(
          "status",
          "top",
          "host list",
          "region",
          "du",
          "quota list",
          "quota check",
          "find",
          "check",
          "meta status",
          "cache list",
          "prefetch");

  /** Their default is the host on which they run, which the user has not chosen. */
  private static final Set<String> FOR_ALL_HOSTS = Set.of("prefetch", "evict");

  @Override
  public int execute(ParseResult program) {
    List<CommandLine> commands = program.asCommandLineList();
    CommandLine last = commands.getLast();
    try {
      Optional<Path> implied =
          isHarmless(commands) && givenPaths(last).isEmpty() ? impliedMount() : Optional.empty();
      Optional<? extends RemoteMount> cluster =
          isForwarded(commands) ? find(commands, implied) : Optional.empty();
      if (cluster.isPresent()) {
        return forward(program, last, cluster.get(), implied);
      }
      implied.ifPresent(mount -> supply(last, mount));
      return new CommandLine.RunLast().execute(program);
    } catch (IOException | InterruptedException | CommandException e) {
      throw new ExecutionException(last, "" + e.getMessage(), e);
    }
  }

  private static Optional<Path> impliedMount() {
    return ImpliedMount.of(
        MountTable.now(), System.getenv("REGIONFS_MOUNT"), Path.of("").toAbsolutePath());
  }

  /** Gives a command the path that its user has left out. */
  private static void supply(CommandLine command, Path mount) {
    for (ArgSpec parameter : command.getCommandSpec().positionalParameters()) {
      if (isPath(parameter)) {
        parameter.setValue(parameter.isMultiValue() ? List.of(mount) : mount);
      }
    }
  }

  private static Optional<? extends RemoteMount> find(
      List<CommandLine> commands, Optional<Path> implied) throws IOException, InterruptedException {
    List<Path> paths = implied.map(List::of).orElseGet(() -> paths(commands.getLast()));
    Optional<RemoteCluster> cluster = RemoteCluster.of(paths);
    return cluster.isEmpty() && isHarmless(commands) ? JobMount.of(paths, name(commands)) : cluster;
  }

  private static int forward(
      ParseResult program, CommandLine last, RemoteMount mount, Optional<Path> implied)
      throws IOException, InterruptedException {
    List<String> arguments = arguments(program, last);
    implied.ifPresent(path -> arguments.add(path.toString()));
    int exitCode = mount.run(arguments, implied.isEmpty() && givenPaths(last).isEmpty());
    if (last.getCommand() instanceof DrainCommand drain && mount instanceof RemoteCluster cluster) {
      drain.moveReplicas(cluster.maintenance(Reporters.of(last.getCommandSpec())), exitCode);
    }
    return exitCode;
  }

  private static boolean isForwarded(List<CommandLine> commands) {
    CommandLine last = commands.getLast();
    return commands.size() > 1
        && (COMMANDS.contains(commands.get(1).getCommandName()) || isHarmless(commands))
        && last.getCommandSpec().positionalParameters().stream().anyMatch(Forwarding::isPath)
        && !last.getParseResult().hasMatchedOption(TopCommand.HTTP) // it listens on this host
        && !last.getParseResult().hasMatchedOption("--meta")
        && commands.stream()
            .noneMatch(one -> one.isUsageHelpRequested() || one.isVersionHelpRequested());
  }

  private static boolean isHarmless(List<CommandLine> commands) {
    ParseResult last = commands.getLast().getParseResult();
    return HARMLESS.contains(name(commands))
        && !last.hasMatchedOption("--repair")
        && !last.hasMatchedOption("--meta");
  }

  /** As "quota list". */
  private static String name(List<CommandLine> commands) {
    return commands.stream()
        .skip(1)
        .map(CommandLine::getCommandName)
        .collect(Collectors.joining(" "));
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
