package io.regionfs.daemon.admin;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.posix.TerminalText;
import java.io.PrintWriter;
import java.util.List;

/**
 * A directory or file that cannot be used, because it is delegated to a host that is away. Nothing
 * is known of what is below it.
 *
 * @param path for people
 */
public record UnavailablePath(String path, String host) {
  public static final String CURE = "'regionfs status' says how to end the wait";

  /** A command's {@code --json}. It has the field only if the command has left something out. */
  public interface Report extends Json.Sparse {
    List<UnavailablePath> blocked();

    @Override
    default boolean omits(String field, boolean isNull) {
      return field.equals("blocked") && blocked().isEmpty();
    }
  }

  /** One line, whatever the path contains. */
  public String text() {
    return TerminalText.escape(path + ": delegated to " + host + ", which is away");
  }

  /** Names what a command has left out. */
  public static void print(List<UnavailablePath> paths, PrintWriter err) {
    paths.forEach(one -> err.println(one.text()));
    err.flush();
  }

  /**
   * @throws CommandException if a command has left something out
   */
  public static void requireNone(List<UnavailablePath> paths) {
    if (!paths.isEmpty()) {
      throw new CommandException(
          "left out " + CountFormat.of(paths.size(), "blocked path") + ": " + CURE);
    }
  }
}
