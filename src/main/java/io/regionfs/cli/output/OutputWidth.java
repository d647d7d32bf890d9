package io.regionfs.cli.output;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.TerminalSize;
import io.regionfs.base.posix.processes.Processes;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The width that output has to fit.
 *
 * @param wraps whether long sentences are broken into lines. In a pipe they stay whole, for grep
 */
public record OutputWidth(int columns, boolean wraps) {
  public static final OutputWidth PIPE = new OutputWidth(80, false);

  /** A word, or a command that the user may copy: in quotes, or at the end after "run:". */
  private static final Pattern UNBROKEN =
      Pattern.compile("'regionfs [^']*'\\S*|(?<=run: )\\S.*|\\S+");

  /** As wide as $COLUMNS says, else as the terminal. */
  public static OutputWidth ofOutput() {
    return of(
        System.getenv("COLUMNS"), Processes.isOutputTerminal() ? TerminalSize.outputColumns() : 0);
  }

  /**
   * @param terminal the terminal's width; 0: there is none
   */
  public static OutputWidth of(@Nullable String variable, int terminal) {
    String given = variable == null ? "" : UserInput.strip(variable);
    int columns = given.matches("[1-9]\\d{0,4}") ? Integer.parseInt(given) : terminal;
    return columns == 0 ? PIPE : new OutputWidth(columns, true);
  }

  /** The text after the prefix, with further lines indented as far. Nothing is cut off. */
  public List<String> wrap(String prefix, String text) {
    if (!wraps || prefix.length() + text.length() <= columns) {
      return List.of(prefix + text);
    }
    List<String> lines = new ArrayList<>();
    String indent = prefix;
    int start = 0;
    int end = 0;
    for (Matcher word = UNBROKEN.matcher(text); word.find(); end = word.end()) {
      if (end > start && prefix.length() + word.end() - start > columns) {
        lines.add(indent + text.substring(start, end));
        indent = " ".repeat(prefix.length());
        start = word.start();
      }
    }
    lines.add(indent + text.substring(start));
    return List.copyOf(lines);
  }
}
