package io.regionfs.base.posix;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Compares regular files whose paths are {@link RawNames}. */
public final class SameBytes {
  private SameBytes() {}

  /** A {@link Path} cannot have every name, but that of a descriptor. */
  public static boolean in(String first, String second) throws IOException {
    int one = AtSyscalls.open(AtSyscalls.AT_FDCWD, first, AtSyscalls.O_PATH, 0);
    try {
      int other = AtSyscalls.open(AtSyscalls.AT_FDCWD, second, AtSyscalls.O_PATH, 0);
      try {
        return Files.mismatch(Path.of("/proc/self/fd/" + one), Path.of("/proc/self/fd/" + other))
            < 0;
      } finally {
        LibC.INSTANCE.close(other);
      }
    } finally {
      LibC.INSTANCE.close(one);
    }
  }
}
