package io.regionfs.cli.help;

import picocli.CommandLine.Option;

/** {@code --help}, mixed into every command. */
public final class HelpOption {
  @Option(
      names = {"-h", "--help"},
      usageHelp = true,
      description = "Show this help.")
  private boolean wanted;

  public boolean wanted() {
    return wanted;
  }
}
