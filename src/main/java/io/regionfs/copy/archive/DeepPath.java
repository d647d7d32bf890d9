package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import org.jspecify.annotations.Nullable;

/**
 * A path of any length below a directory, in a form that system calls accept: a directory further
 * down, and a path from there that is shorter than PATH_MAX.
 *
 * @param opened whether {@link #close} closes the directory
 */
public record DeepPath(int directory, String path, boolean opened) implements AutoCloseable {
  /** Leaves room for what {@link AtSyscalls} puts before a path. */
  private static final int MOST_BYTES = 4000;

  /** A system call, or a few, on one file. */
  public interface Call<T extends @Nullable Object> {
    T on(int directory, String path) throws SystemCallException;
  }

  public static <T extends @Nullable Object> T call(int root, String path, Call<T> call)
      throws SystemCallException {
    try (DeepPath at = of(root, path)) {
      return call.on(at.directory, at.path);
    }
  }

  /** The caller closes the result. */
  public static DeepPath of(int root, String path) throws SystemCallException {
    DeepPath reached = new DeepPath(root, path, false);
    while (reached.path.length() > MOST_BYTES) {
      try (DeepPath above = reached) {
        int slash = above.path.lastIndexOf('/', MOST_BYTES);
        int flags = AtSyscalls.O_PATH | AtSyscalls.O_NOFOLLOW | LibC.O_DIRECTORY;
        int below = AtSyscalls.open(above.directory, above.path.substring(0, slash), flags, 0);
        reached = new DeepPath(below, above.path.substring(slash + 1), true);
      }
    }
    return reached;
  }

  @Override
  public void close() {
    if (opened) {
      LibC.INSTANCE.close(directory);
    }
  }
}
