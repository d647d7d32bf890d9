package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.UserInput;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.VersionGate;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/**
 * The attributes {@link Metadata#WORD} and {@link Metadata#WRITE_BEHIND}. They say how hosts write
 * a file, and what is made in a directory inherits the directory's.
 */
public final class InheritedAttributes {
  private final Metadata metadata;
  private final Consumer<Attributes> changed;

  /**
   * @param changed gets the attributes of a file after each change
   */
  public InheritedAttributes(Metadata metadata, Consumer<Attributes> changed) {
    this.metadata = metadata;
    this.changed = changed;
  }

  byte[] get(InodeId inode, String name) {
    return metadata.xattr(inode, bytesOf(name));
  }

  /** EINVAL unless the value is 2, 4 or 8. */
  void setWordSize(InodeId inode, byte[] value, int flags) {
    String bytes = valueFor(inode, Metadata.WORD, value);
    if (!bytes.matches("[248]")) {
      throw AttributeRefusal.of(Metadata.WORD, Errno.EINVAL, "it can be 2, 4 or 8");
    }
    set(inode, Metadata.WORD, bytes, flags);
  }

  /** EINVAL unless the value is 1, or 0, which removes the attribute. */
  void setWriteBehind(InodeId inode, byte[] value, int flags) {
    switch (valueFor(inode, Metadata.WRITE_BEHIND, value)) {
      case "1" -> {
        metadata.requireVersionFor(VersionGate.WRITE_BEHIND); // older replicas do not inherit it
        set(inode, Metadata.WRITE_BEHIND, "1", flags);
      }
      case "0" -> removeIfPresent(inode, Metadata.WRITE_BEHIND);
      default -> throw AttributeRefusal.of(Metadata.WRITE_BEHIND, Errno.EINVAL, "it can be 0 or 1");
    }
  }

  private String valueFor(InodeId inode, String name, byte[] value) {
    FileType type = metadata.attributes(inode).type();
    if (type != FileType.FILE && type != FileType.DIRECTORY) {
      throw AttributeRefusal.of(name, Errno.EPERM, "only files and directories can have it");
    }
    return UserInput.strip(new String(value, StandardCharsets.UTF_8));
  }

  private void set(InodeId inode, String name, String value, int flags) {
    metadata.setXattr(inode, bytesOf(name), bytesOf(value), flags);
    onChanged(inode);
  }

  void remove(InodeId inode, String name) {
    metadata.removeXattr(inode, bytesOf(name));
    onChanged(inode);
  }

  private void removeIfPresent(InodeId inode, String name) {
    try {
      remove(inode, name);
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA) {
        throw e;
      }
    }
  }

  /** A file that another host has removed meanwhile is open nowhere. */
  private void onChanged(InodeId inode) {
    try {
      changed.accept(metadata.attributes(inode));
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
  }

  private static byte[] bytesOf(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
