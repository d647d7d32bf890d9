package io.regionfs.cli.output;

import io.regionfs.jobs.Reporter;
import picocli.CommandLine.Model.CommandSpec;

/** Lets the work on a temporary cluster report under the name of a command. */
public final class Reporters {
  private Reporters() {}

  public static Reporter of(CommandSpec command) {
    return new Reporter(command.qualifiedName(), command.commandLine().getErr());
  }
}
