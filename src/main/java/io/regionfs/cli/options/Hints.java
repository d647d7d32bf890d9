package io.regionfs.cli.options;

import io.regionfs.daemon.options.MountFlags;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;

/**
 * The ends of messages about unknown names: "; did you mean …?" with the {@link NearMisses} among
 * the names that are right in that place, or nothing.
 */
public final class Hints {
  private Hints() {}

  /** A command's commands, and theirs. */
  public static String forCommand(String typed, CommandSpec parent) {
    return hint(typed, commands(parent).toList(), name -> name);
  }

  /** A command's long options, and the mount options if it takes them. */
  public static String forOption(String typed, CommandSpec command) {
    Stream<String> flags =
        command.optionsMap().containsKey("-o") ? MountFlags.NAMES.stream() : Stream.empty();
    return hint(
        typed,
        distinct(Stream.concat(longOptions(command), flags)),
        name -> name.startsWith("--") ? name : "-o " + name);
  }

  /** The mount options, and the long options as {@link LongOptionsInLists} takes them. */
  public static String forMountOption(String typed, CommandSpec mount) {
    Stream<String> listed = longOptions(mount).map(Hints::inList);
    return hint(typed, distinct(Stream.concat(MountFlags.NAMES.stream(), listed)), name -> name);
  }

  private static Stream<String> commands(CommandSpec parent) {
    return parent.subcommands().values().stream()
        .map(command -> command.getCommandSpec())
        .filter(command -> !command.usageMessage().hidden())
        .flatMap(command ->
            Stream.concat(
                Stream.of(command.name()),
                commands(command).map(below -> command.name() + " " + below)));
  }

  private static Stream<String> longOptions(CommandSpec command) {
    return command.options().stream()
        .filter(option -> !option.hidden())
        .flatMap(option -> Stream.of(option.names()))
        .filter(name -> name.startsWith("--"));
  }

  private static String inList(String option) {
    return option.replaceFirst("^--", "").replace('-', '_');
  }

  /** Of two spellings of one option, the first stays. */
  private static Collection<String> distinct(Stream<String> names) {
    Map<String, String> first = new LinkedHashMap<>();
    names.forEach(name -> first.putIfAbsent(inList(name).replace("=", ""), name));
    return first.values();
  }

  private static String hint(String typed, Collection<String> known, UnaryOperator<String> shown) {
    List<String> near = NearMisses.of(typed, known);
    return near.isEmpty()
        ? ""
        : near.stream().map(shown).collect(Collectors.joining(" or ", "; did you mean ", "?"));
  }
}
