package io.regionfs.client.nio;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import java.io.IOException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Objects;

/**
 * Moves one file, link or directory. Within a cluster this is one step for all hosts. What cannot
 * be renamed, to another cluster or another quota, is copied and removed.
 */
record FileMove(ClusterPath source, ClusterPath target) {
  private static final int RENAME_NOREPLACE = 1;
  private static final int RENAME_EXCHANGE = 2;

  void move(CopyOption... options) throws IOException {
    boolean replace = false;
    boolean atomic = false;
    for (CopyOption option : options) {
      if (option == StandardCopyOption.REPLACE_EXISTING) {
        replace = true;
      } else if (option == StandardCopyOption.ATOMIC_MOVE) {
        atomic = true;
      } else if (option != LinkOption.NOFOLLOW_LINKS) {
        throw new UnsupportedOperationException(
            "copy option " + Objects.requireNonNull(option) + " not supported");
      }
    }
    String obstacle = "they are in different clusters";
    if (source.getFileSystem() == target.getFileSystem()) {
      try {
        rename(replace || atomic, atomic);
        return;
      } catch (FileSystemException e) {
        if (!Failures.is(e, Errno.EXDEV)) {
          throw e;
        }
        obstacle = e.getReason();
      }
    }
    if (atomic) {
      throw new AtomicMoveNotSupportedException(source.toString(), target.toString(), obstacle);
    }
    moveAcross(replace);
  }

  private void rename(boolean replace, boolean atomic) throws IOException {
    ClusterFiles files = source.getFileSystem().files();
    try {
      files.rename(source, target, replace ? 0 : RENAME_NOREPLACE);
    } catch (FileAlreadyExistsException e) {
      if (!isSame(files)) {
        throw new FileAlreadyExistsException(target.toString());
      }
    } catch (FileSystemException e) {
      if (Failures.is(e, Errno.ENOTEMPTY)) {
        throw new DirectoryNotEmptyException(target.toString());
      }
      boolean otherType = Failures.is(e, Errno.EISDIR) || Failures.is(e, Errno.ENOTDIR);
      if (!otherType || atomic) {
        throw e;
      }
      replaceOtherType(files, e);
    }
  }

  /**
   * rename(2) lets no file replace a directory, nor a directory a file.
   *
   * @param refusal thrown if it had another cause, such as a file in the middle of a path
   */
  private void replaceOtherType(ClusterFiles files, FileSystemException refusal)
      throws IOException {
    boolean movesDirectory = files.attributes(source, false).type() == FileType.DIRECTORY;
    Attributes present = files.attributesIfExists(target);
    if (present == null || movesDirectory == (present.type() == FileType.DIRECTORY)) {
      throw refusal;
    }
    if (movesDirectory) {
      // The file stays if the directory cannot move, for example into another quota.
      files.rename(source, target, RENAME_EXCHANGE);
      files.removeIfOf(present.inode(), source);
    } else {
      FileCopy.delete(target); // only if it is empty
      files.rename(source, target, RENAME_NOREPLACE);
    }
  }

  private boolean isSame(ClusterFiles files) throws IOException {
    Attributes present = files.attributesIfExists(target);
    return present != null && present.inode().equals(files.attributes(source, false).inode());
  }

  private void moveAcross(boolean replace) throws IOException {
    Attributes from = source.getFileSystem().files().attributes(source, false);
    if (from.type() == FileType.DIRECTORY) {
      try (DirectoryStream<Path> entries = source.getFileSystem().list(source, entry -> true)) {
        if (entries.iterator().hasNext()) {
          throw new DirectoryNotEmptyException(source.toString());
        }
      }
    }
    if (new FileCopy(source, target).copy(replace, true, false)) {
      source.getFileSystem().files().removeIfOf(from.inode(), source);
    }
  }
}
