package io.regionfs.testing;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/** Makes files that their times do not tell apart. */
public final class Twins {
  private static final int MOST_ATTEMPTS = 10_000;

  private Twins() {}

  /** Gives the second file the mtime of the first, and both the same ctime. */
  public static void equalizeTimes(Path first, Path second) throws IOException {
    Instant modified = stat(first).modified();
    for (int attempt = 0; attempt < MOST_ATTEMPTS; attempt++) {
      // From Linux 6.13 on, the first change after a stat gets a time of its own.
      for (Path file : List.of(first, second, first, second)) {
        AtSyscalls.setTimes(AtSyscalls.AT_FDCWD, file.toString(), null, modified);
      }
      if (stat(first).changed().equals(stat(second).changed())) {
        return;
      }
    }
    throw new AssertionError("no two changes fall into one tick of the clock");
  }

  private static FileStat stat(Path file) throws IOException {
    return AtSyscalls.stat(file.toString());
  }
}
