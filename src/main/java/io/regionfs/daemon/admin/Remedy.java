package io.regionfs.daemon.admin;

import org.jspecify.annotations.Nullable;

/**
 * One thing that a user can do about a problem.
 *
 * @param text an instruction or, before a command, its purpose: "to list them"
 * @param command a line for a shell, where the user has asked for the status; null: there is none
 */
public record Remedy(String text, @Nullable String command) {
  public static Remedy of(String instruction) {
    return new Remedy(instruction, null);
  }

  /** For the shell of this process. */
  Remedy adapted() {
    return command == null ? this : new Remedy(text, CommandHints.adapted(command));
  }

  /** The command comes last, so that it can be copied up to the end of the line. */
  public String sentence() {
    return command == null ? text : text + ", run: " + command;
  }
}
