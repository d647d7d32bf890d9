package io.regionfs.cli.help;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** The completion function for zsh. Source: zshcompsys(1), _arguments. */
final class ZshCompletion {
  /** Finds the command on the line so far, and hides its words from _arguments. */
  @SuppressWarnings("InlineFormatString") // a script of its own
  private static final String FIND_COMMAND =
      """
      #compdef regionfs
      _regionfs() {
        local found='' known=(%s)
        while (( CURRENT > 2 )) && (( ${known[(Ie)${found:+$found }${words[2]}]} )); do
          found+=${found:+ }${words[2]}
          words=("${words[1]}" "${(@)words[3,-1]}")
          (( CURRENT-- ))
        done
        case $found in
      """;

  /** The file is the function itself where zsh loads it, and defines it where it is sourced. */
  private static final String END =
      """
        esac
      }
      if [ "${funcstack[1]}" = _regionfs ]; then _regionfs "$@"; else compdef _regionfs regionfs; fi
      """;

  private ZshCompletion() {}

  static String of(CommandLine program) {
    List<NamedCommand> commands = NamedCommand.allOf(program);
    String known =
        commands.stream()
            .filter(command -> !command.words().isEmpty())
            .map(command -> quote(String.join(" ", command.words())))
            .collect(Collectors.joining(" "));
    StringBuilder script = new StringBuilder(FIND_COMMAND.formatted(known));
    for (NamedCommand command : commands) {
      script.append("    ").append(quote(String.join(" ", command.words()))).append(")\n");
      script.append("      _arguments -s");
      arguments(command).forEach(word -> script.append(" \\\n        ").append(quote(word)));
      script.append("\n      ;;\n");
    }
    return script.append(END).toString();
  }

  private static List<String> arguments(NamedCommand command) {
    List<String> words = new ArrayList<>();
    for (OptionSpec option : command.options()) {
      for (String name : option.names()) {
        words.add("*" + name + "[" + escape(NamedCommand.summary(option)) + "]" + value(option));
      }
    }
    List<NamedCommand> children = command.children();
    if (children.isEmpty()) {
      words.add("*:file:_files");
    } else {
      words.add(
          children.stream()
              .map(child -> child.name() + "\\:" + inList(child.summary()))
              .collect(Collectors.joining(" ", "1:command:((", "))")));
    }
    return words;
  }

  private static String value(OptionSpec option) {
    if (option.arity().max() == 0) {
      return "";
    }
    List<String> choices = NamedCommand.choices(option);
    return ":"
        + escape(option.paramLabel())
        + ":"
        + (choices.isEmpty() ? "_files" : "(" + String.join(" ", choices) + ")");
  }

  private static String escape(String text) {
    return text.replaceAll("([\\\\:\\[\\]])", "\\\\$1");
  }

  private static String inList(String text) {
    return "\"" + text.replaceAll("[\\\\\"`$]", "").replace(":", "\\:") + "\"";
  }

  private static String quote(String text) {
    return "'" + text.replace("'", "'\\''") + "'";
  }
}
