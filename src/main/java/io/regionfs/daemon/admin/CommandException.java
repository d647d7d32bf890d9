package io.regionfs.daemon.admin;

/**
 * A command failed. The user sees only the message, after the name of the command. So the message
 * is one line that says what is wrong and what to do.
 */
public final class CommandException extends RuntimeException {
  public CommandException(String message) {
    super(message);
  }

  public CommandException(String message, Throwable cause) {
    super(message, cause);
  }
}
