package io.regionfs.cli.output;

/** The exit codes of all commands. */
public final class ExitCodes {
  public static final int DONE = 0;
  public static final int FAILED = 1;
  public static final int WRONG_USAGE = 2;

  /** Only of the commands that coordinate tasks. */
  public static final int TIMED_OUT = 3;

  private ExitCodes() {}
}
