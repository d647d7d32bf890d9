package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.UserInput;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/**
 * The attribute {@code regionfs.word}: the size of the elements that programs store into a file's
 * mappings. What is made in a directory inherits the directory's.
 */
public final class ElementSizeAttribute {
  private static final byte[] NAME = Metadata.WORD.getBytes(StandardCharsets.UTF_8);

  private final Metadata metadata;
  private final Consumer<Attributes> changed;

  /**
   * @param changed gets the attributes of a file after each change
   */
  public ElementSizeAttribute(Metadata metadata, Consumer<Attributes> changed) {
    this.metadata = metadata;
    this.changed = changed;
  }

  byte[] get(InodeId inode) {
    return metadata.xattr(inode, NAME);
  }

  /** EINVAL unless the value is 2, 4 or 8. */
  void set(InodeId inode, byte[] value, int flags) {
    FileType type = metadata.attributes(inode).type();
    if (type != FileType.FILE && type != FileType.DIRECTORY) {
      throw AttributeRefusal.of(
          Metadata.WORD, Errno.EPERM, "only files and directories can have it");
    }
    String bytes = UserInput.strip(new String(value, StandardCharsets.UTF_8));
    if (!bytes.matches("[248]")) {
      throw AttributeRefusal.of(Metadata.WORD, Errno.EINVAL, "it can be 2, 4 or 8");
    }
    metadata.setXattr(inode, NAME, bytes.getBytes(StandardCharsets.UTF_8), flags);
    onChanged(inode);
  }

  void remove(InodeId inode) {
    metadata.removeXattr(inode, NAME);
    onChanged(inode);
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
}
