package io.regionfs.client.nio;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.TimeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.LinkOption;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Copies one file, link or directory, also to another cluster. */
record FileCopy(ClusterPath source, ClusterPath target) {
  private static final String USER = "user.";

  void copy(CopyOption... options) throws IOException {
    boolean replace = false;
    boolean copyAttributes = false;
    boolean follow = true;
    for (CopyOption option : options) {
      switch (option) {
        case StandardCopyOption.REPLACE_EXISTING -> replace = true;
        case StandardCopyOption.COPY_ATTRIBUTES -> copyAttributes = true;
        case LinkOption.NOFOLLOW_LINKS -> follow = false;
        default ->
            throw new UnsupportedOperationException("copy option " + option + " not supported");
      }
    }
    copy(replace, copyAttributes, follow);
  }

  /**
   * What is at the target is removed only when the source has proved to be readable.
   *
   * @return false if the target is the source, and nothing was done
   */
  @CanIgnoreReturnValue
  boolean copy(boolean replace, boolean copyAttributes, boolean follow) throws IOException {
    Attributes from = source.getFileSystem().files().attributes(source, follow);
    ClusterFiles files = target.getFileSystem().files();
    Attributes present = files.attributesIfExists(target);
    if (present != null && isSource(present, from)) {
      return false;
    }
    if (present != null && !replace) {
      throw new FileAlreadyExistsException(target.toString());
    }
    switch (from.type()) {
      case DIRECTORY -> {
        clear(present);
        files.makeDirectory(target, from.mode());
      }
      case SYMLINK -> {
        byte[] link = source.getFileSystem().files().readLink(source);
        clear(present);
        files.makeSymlink(target, link);
      }
      case FILE -> copyBytes(from, present);
      default -> throw new FileSystemException(source.toString(), null, "not a regular file");
    }
    if (copyAttributes) {
      copyAttributes(files, from);
    }
    return true;
  }

  private boolean isSource(Attributes present, Attributes from) {
    return source.getFileSystem().isSameCluster(target.getFileSystem())
        && present.inode().equals(from.inode());
  }

  private void clear(@Nullable Attributes present) throws IOException {
    if (present != null) {
      delete(target);
    }
  }

  static void delete(ClusterPath path) throws IOException {
    try {
      path.getFileSystem().files().remove(path);
    } catch (FileSystemException e) {
      if (Failures.is(e, Errno.ENOTEMPTY)) {
        throw new DirectoryNotEmptyException(path.toString());
      }
      throw e;
    }
  }

  private void copyBytes(Attributes from, @Nullable Attributes present) throws IOException {
    OpenMode reading = OpenMode.of(Set.of(StandardOpenOption.READ));
    try (FileChannel in = source.getFileSystem().open(source, reading, 0, true)) {
      if (present != null) {
        in.read(ByteBuffer.allocate(1), 0); // fails if its home is gone
        delete(target);
      }
      copyToNew(in, from.mode());
    }
  }

  /** Within a cluster, the homes copy the bytes. A failure removes only the file made here. */
  private void copyToNew(FileChannel in, int mode) throws IOException {
    OpenMode writing = OpenMode.of(Set.of(StandardOpenOption.WRITE, StandardOpenOption.CREATE_NEW));
    ClusterFileChannel out = target.getFileSystem().open(target, writing, mode, true);
    try (out) {
      long copied = 0;
      long count;
      do {
        count = in.transferTo(copied, Long.MAX_VALUE - copied, out);
        copied += count;
      } while (count > 0);
    } catch (IOException e) {
      try {
        target.getFileSystem().files().removeIfOf(out.inode(), target);
      } catch (IOException left) {
        e.addSuppressed(left);
      }
      throw e;
    }
  }

  /** What may not be copied is left out, as by the JDK. */
  private void copyAttributes(ClusterFiles files, Attributes from) throws IOException {
    if (from.type() != FileType.SYMLINK) {
      for (String name : source.getFileSystem().files().xattrNames(source, true)) {
        if (name.startsWith(USER)) {
          byte[] value = source.getFileSystem().files().xattr(source, true, name);
          files.setXattr(target, false, name, value);
        }
      }
    }
    try {
      files.change(
          target, false, new AttributeChange(null, from.uid(), from.gid(), null, null, null));
    } catch (FileSystemException e) {
      if (!Failures.is(e, Errno.EPERM)) {
        throw e;
      }
    }
    Integer mode = from.type() == FileType.SYMLINK ? null : from.mode();
    TimeChange accessed = TimeChange.at(from.atime());
    TimeChange modified = TimeChange.at(from.mtime());
    files.change(target, false, new AttributeChange(mode, null, null, null, accessed, modified));
  }
}
