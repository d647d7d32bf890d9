package io.regionfs.cli;

import io.regionfs.daemon.options.MountFlags;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Reads a line of {@code @FILE} that is written as in a configuration file: {@code memory = 64M},
 * {@code memory: 64M} or {@code memory 64M}. A switch needs no value: {@code encrypt}, {@code
 * allow_other}.
 */
final class SettingLine {
  private static final Pattern NAME = Pattern.compile("([A-Za-z][\\w-]*)(=.*|:|)");

  private SettingLine() {}

  /** The words as a command line has them. Those of any other line stay as they are. */
  static List<String> asArguments(List<String> words, CommandSpec command) {
    Deque<String> rest = new ArrayDeque<>(words);
    Matcher first = NAME.matcher(rest.remove());
    if (!first.matches()) {
      return words;
    }
    String name = first.group(1).toLowerCase(Locale.ROOT);
    String assignment = first.group(2);
    if (assignment.isEmpty() && !rest.isEmpty() && rest.element().matches("=.*|:")) {
      assignment = rest.remove();
    }
    String value = takeValue(assignment.isEmpty() ? "" : assignment.substring(1), rest);
    OptionSpec option = command.optionsMap().get("--" + name.replace('_', '-'));
    String assigned = (assignment + value).isEmpty() ? "" : "=" + value;
    if (option != null && !option.hidden() && (!assigned.isEmpty() || option.arity().min() == 0)) {
      rest.push(option.longestName() + assigned);
    } else if (command.optionsMap().containsKey("-o")
        && (!assignment.isEmpty() || isMountOption(name + assigned))) {
      rest.push("-o=" + name + assigned);
    } else {
      return words;
    }
    return List.copyOf(rest);
  }

  private static boolean isMountOption(String word) {
    try {
      var _ = MountFlags.parse(List.of(word));
      return true;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /** Without quotes, a value has blanks only after a comma and before a unit. */
  private static String takeValue(String start, Deque<String> rest) {
    String value = start;
    while (!rest.isEmpty()
        && !rest.element().startsWith("-")
        && (value.isEmpty()
            || value.endsWith(",")
            || (value.matches("\\d*\\.?\\d+") && rest.element().matches("[A-Za-z]+|%")))) {
      value += rest.remove();
    }
    return value;
  }
}
