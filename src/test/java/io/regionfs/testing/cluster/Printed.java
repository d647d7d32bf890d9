package io.regionfs.testing.cluster;

import java.util.List;
import java.util.regex.Pattern;

/** Finds the commands that RegionFS tells its user to run. */
public final class Printed {
  private static final Pattern COMMAND = Pattern.compile("run:\\s+(.+)");

  private Printed() {}

  static List<String> commands(String output) {
    return COMMAND.matcher(output).results().map(found -> found.group(1)).toList();
  }

  /** The first one that has these words. */
  public static String command(String output, String words) {
    return commands(output).stream()
        .filter(command -> command.contains(words))
        .findFirst()
        .orElseThrow(() -> new AssertionError("no command with '" + words + "' in: " + output));
  }
}
