package io.regionfs.client.nio;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Translates error numbers into the exceptions that the JDK's own provider throws for them. */
final class Failures {
  private Failures() {}

  static IOException of(FsException failure, @Nullable Path path, @Nullable Path other) {
    String file = path == null ? null : path.toString();
    String second = other == null ? null : other.toString();
    IOException translated =
        switch (failure.errno()) {
          case ENOENT -> new NoSuchFileException(file, second, null);
          case EEXIST -> new FileAlreadyExistsException(file, second, null);
          case EACCES -> new AccessDeniedException(file, second, null);
          default -> new FileSystemException(file, second, reason(failure));
        };
    translated.initCause(failure);
    return translated;
  }

  /** Whether this error number is the reason for an exception of {@link #of}. */
  static boolean is(IOException translated, Errno errno) {
    return translated.getCause() instanceof FsException failure && failure.errno() == errno;
  }

  /** The text of strerror(3). For errors whose cause is not obvious, also the details. */
  static String reason(FsException failure) {
    return switch (failure.errno()) {
      case ENOTDIR -> "Not a directory";
      case EISDIR -> "Is a directory";
      case ENOTEMPTY -> "Directory not empty";
      case ENAMETOOLONG -> "File name too long";
      case ELOOP ->
          "Too many levels of symbolic links or unable to access attributes of symbolic link";
      case EINVAL -> "Invalid argument: " + failure.detail();
      case EXDEV -> "Invalid cross-device link";
      case EROFS -> "Read-only file system";
      case EPERM -> "Operation not permitted: " + failure.detail();
      case EOPNOTSUPP -> "Operation not supported: " + failure.detail();
      case ENOSPC -> "No space left: " + failure.detail();
      case EDQUOT -> "Disk quota exceeded: " + failure.detail();
      case EINTR ->
          "Interrupted, and it is not known whether the request was carried out: "
              + failure.detail();
      default -> failure.errno() + ": " + failure.detail();
    };
  }

  /** Whether an inode is gone that was there when its path was resolved. */
  static boolean isGone(FsException failure) {
    return failure.errno() == Errno.ENOENT || failure.errno() == Errno.ESTALE;
  }
}
