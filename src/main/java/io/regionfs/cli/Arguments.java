package io.regionfs.cli;

import io.regionfs.base.model.UserInput;
import io.regionfs.cli.up.RunCommand;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * A command line in which the words of each {@code @FILE} stand in its place. A word that names an
 * existing path is that path. It knows the line of each word, for the message about a wrong one.
 */
final class Arguments {
  private static final int MOST_NESTED = 8;

  /** How messages cite a value or an option. */
  private static final Pattern CITED = Pattern.compile("(?<=\\B')[^']*(?='\\B)|--[a-z-]+");

  private final List<String> words = new ArrayList<>();
  private final List<ArgumentFile.Line> lines = new ArrayList<>();

  /** The command that the words name so far. */
  private CommandSpec command;

  /**
   * @throws IllegalArgumentException if a file cannot be read
   */
  Arguments(CommandLine program, List<String> given) {
    command = program.getCommandSpec();
    given.forEach(word -> expand(word, 0));
  }

  List<String> words() {
    return List.copyOf(words);
  }

  private void expand(String word, int depth) {
    if (!word.startsWith("@") || areOptionsOver() || exists(word)) {
      add(word);
    } else if (word.startsWith("@@")) {
      add(word.substring(1));
    } else if (!namesFile(word)) {
      add(word);
    } else if (depth == MOST_NESTED) {
      throw new IllegalArgumentException(word + " includes itself: remove that line");
    } else {
      ArgumentFile.read(file(word)).forEach(line -> expand(line, depth + 1));
    }
  }

  private void expand(ArgumentFile.Line line, int depth) {
    List<String> meant = SettingLine.asArguments(line.words(), command);
    if (!meant.equals(line.words()) && !mayBeSetting(line)) {
      meant = line.words();
    }
    lines.add(new ArgumentFile.Line(line.file(), line.number(), meant));
    meant.forEach(word -> expand(word, depth));
  }

  private boolean mayBeSetting(ArgumentFile.Line line) {
    return !areOptionsOver() && !isValueDue() && !line.words().stream().allMatch(Arguments::exists);
  }

  private void add(String word) {
    CommandLine subcommand = command.subcommands().get(word);
    if (subcommand != null && !isValueDue()) {
      command = subcommand.getCommandSpec();
    }
    words.add(word);
  }

  private boolean isValueDue() {
    OptionSpec last = words.isEmpty() ? null : command.optionsMap().get(words.getLast());
    return last != null && last.arity().min() > 0;
  }

  private boolean areOptionsOver() {
    return words.contains("--")
        || (command.userObject() instanceof RunCommand
            && RunCommand.reachCommand(command, words.subList(1, words.size())));
  }

  private static Path file(String word) {
    return UserInput.path(word.equals("@") ? "." : word.substring(1));
  }

  /** A directory may be called {@code @types}. */
  private static boolean exists(String path) {
    return Files.exists(Path.of(path), LinkOption.NOFOLLOW_LINKS);
  }

  /** A misspelled file must not become a mount point. */
  private static boolean namesFile(String word) {
    Path file = file(word);
    return file.isAbsolute()
        || word.endsWith(".conf")
        || (Files.exists(file) && !Files.isDirectory(file));
  }

  /**
   * What to put before the message: the lines that have what it cites, or else the files. Empty if
   * no file was read.
   */
  String placeOf(ParameterException wrong) {
    for (String text : cited(wrong)) {
      Pattern whole =
          Pattern.compile(
              text.isEmpty() ? "(^|=)$" : "(?<![\\w./-])" + Pattern.quote(text) + "(?![\\w./-])");
      List<String> places =
          lines.stream()
              .filter(line -> line.words().stream().anyMatch(whole.asPredicate()))
              .map(ArgumentFile.Line::place)
              .toList();
      if (!places.isEmpty()) {
        return String.join(" or ", places) + ": ";
      }
      if (words.stream().anyMatch(whole.asPredicate())) {
        break; // it was typed
      }
    }
    return lines.isEmpty()
        ? ""
        : lines.stream()
            .map(line -> line.file().toString())
            .distinct()
            .collect(Collectors.joining(" and ", "with the arguments in ", ": "));
  }

  private static List<String> cited(ParameterException wrong) {
    return wrong instanceof UnmatchedArgumentException unmatched
        ? unmatched.getUnmatched()
        : CITED
            .matcher(String.valueOf(wrong.getMessage()))
            .results()
            .map(one -> one.group())
            .toList();
  }
}
