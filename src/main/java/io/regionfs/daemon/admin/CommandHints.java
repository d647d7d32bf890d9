package io.regionfs.daemon.admin;

import io.regionfs.base.posix.ShellQuoting;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Formats commands of this program for messages. The user can paste them into the same shell. */
public final class CommandHints {
  private static final String NAME = "regionfs";

  private CommandHints() {}

  /**
   * Quotes the words if necessary. The command begins with the program's name if that is in the
   * PATH, else with its full path.
   */
  public static String command(Object... words) {
    return ShellQuoting.command(Stream.concat(Stream.of(called()), Stream.of(words)).toArray());
  }

  /** Adapts a command that a node has worded, which cannot know the user's PATH. */
  public static String adapted(String command) {
    return command.startsWith(NAME + " ") ? command() + command.substring(NAME.length()) : command;
  }

  /** How the user calls this program. A forwarded command is told so by the user's host. */
  public static String called() {
    String forwarded = System.getenv("REGIONFS_CALLED");
    if (forwarded != null) {
      return forwarded;
    }
    String launcher = System.getProperty("regionfs.launcher");
    String path = System.getenv("PATH");
    if (launcher == null || path == null) {
      return NAME;
    }
    boolean found =
        Pattern.compile(File.pathSeparator, Pattern.LITERAL)
            .splitAsStream(path)
            .map(directory -> Path.of(directory, NAME))
            .anyMatch(program -> isSame(program, launcher));
    return found ? NAME : launcher;
  }

  private static boolean isSame(Path program, String launcher) {
    try {
      return program.toRealPath().toString().equals(launcher);
    } catch (IOException e) {
      return false; // there is none
    }
  }
}
