package io.regionfs.base.posix;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Holds a shared flock(2) on directories. systemd-tmpfiles then removes nothing below them, however
 * old it is. Source: tmpfiles.d(5), "Age". A directory that cannot be locked stays unmarked.
 */
public final class DirectoriesInUse implements AutoCloseable {
  private static final int LOCK_SH = 1;
  private static final int LOCK_NB = 4;

  private final List<Integer> descriptors = new ArrayList<>();

  public DirectoriesInUse(List<Path> directories) {
    for (Path directory : directories) {
      int descriptor =
          LibC.INSTANCE.open(directory.toString(), LibC.O_DIRECTORY | LibC.O_CLOEXEC, 0);
      if (descriptor >= 0) {
        descriptors.add(descriptor);
        LibC.INSTANCE.flock(descriptor, LOCK_SH | LOCK_NB);
      }
    }
  }

  @Override
  public synchronized void close() {
    descriptors.forEach(LibC.INSTANCE::close);
    descriptors.clear();
  }
}
