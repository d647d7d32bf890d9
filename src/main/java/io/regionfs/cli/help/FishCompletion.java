package io.regionfs.cli.help;

import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** The completion script for fish. Source: complete(1) of fish. */
final class FishCompletion {
  /** Prints the words that name the command on the line so far: "meta status". */
  @SuppressWarnings("InlineFormatString") // a script of its own
  private static final String FIND_COMMAND =
      """
      function __regionfs_command
          set -l found
          for word in (commandline -opc)[2..-1]
              contains -- (string join -- ' ' $found $word) %s; or break
              set -a found $word
          end
          string join -- ' ' $found
          test -n "$found"; or echo
      end
      complete -c regionfs -e
      """;

  private FishCompletion() {}

  static String of(CommandLine program) {
    List<NamedCommand> commands = NamedCommand.allOf(program);
    String known =
        commands.stream()
            .filter(command -> !command.words().isEmpty())
            .map(command -> quote(String.join(" ", command.words())))
            .collect(Collectors.joining(" "));
    StringBuilder script = new StringBuilder(FIND_COMMAND.formatted(known));
    for (NamedCommand command : commands) {
      String begin =
          "complete -c regionfs -n 'test (__regionfs_command) = \""
              + String.join(" ", command.words())
              + "\"'";
      for (NamedCommand child : command.children()) {
        script.append(begin).append(" -f -a ").append(child.name());
        script.append(" -d ").append(quote(child.summary())).append('\n');
      }
      for (OptionSpec option : command.options()) {
        script.append(begin).append(option(option)).append('\n');
      }
    }
    return script.toString();
  }

  private static String option(OptionSpec option) {
    StringBuilder words = new StringBuilder();
    for (String name : option.names()) {
      words.append(name.startsWith("--") ? " -l " + name.substring(2) : " -s " + name.substring(1));
    }
    if (option.arity().max() > 0) {
      List<String> choices = NamedCommand.choices(option);
      words.append(" -r").append(choices.isEmpty() ? "" : " -f -a ");
      words.append(choices.isEmpty() ? "" : quote(String.join(" ", choices)));
    }
    return words + " -d " + quote(NamedCommand.summary(option));
  }

  private static String quote(String text) {
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'";
  }
}
