package io.regionfs.cli.process;

import ch.qos.logback.core.rolling.RollingPolicyBase;
import ch.qos.logback.core.rolling.RolloverFailure;
import io.regionfs.base.posix.processes.PrivateFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/**
 * Renames old log files to LOG.1 (the newest) up to LOG.N. Logback's own policies cannot be used:
 * they take the path of the file for a pattern, in which % has a special meaning. Names of state
 * directories may contain a %.
 */
final class NumberedLogs extends RollingPolicyBase {
  private final Path log;
  private final int most;

  NumberedLogs(Path log, int most) {
    this.log = log;
    this.most = most;
  }

  @Override
  public void rollover() {
    try {
      for (int number = most; number > 0; number--) {
        Path younger = number == 1 ? log : old(number - 1);
        if (Files.exists(younger)) {
          Files.move(younger, old(number), StandardCopyOption.REPLACE_EXISTING);
        }
      }
      PrivateFiles.create(log);
    } catch (IOException e) {
      throw new RolloverFailure("cannot rename " + log, e);
    }
  }

  /** Makes the log if it is missing. Only its owner can read it and the old ones. */
  void makePrivate() throws IOException {
    for (int number = 1; number <= most; number++) {
      PrivateFiles.restrict(old(number));
    }
    PrivateFiles.create(log);
  }

  private Path old(int number) {
    return log.resolveSibling(log.getFileName() + "." + number);
  }

  @Override
  public String getActiveFileName() {
    return log.toString();
  }
}
