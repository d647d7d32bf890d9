package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.MountAttributes;
import java.io.IOException;

/** A file or directory answers EIO, as those of a dead host do. */
public final class LostFileException extends IOException {
  private static final long serialVersionUID = 1;

  public LostFileException(int root, String name) {
    super(
        (name.isEmpty() ? "the directory" : RawNames.shown(name))
            + " cannot be read: Input/output error"
            + MountAttributes.needs(root, name)
            + ": if its host is only slow or cut off, wait for it; if the host is lost, save again; if the directory has an earlier checkpoint, you can move the one that the file belongs to out of the directory; otherwise persist nothing, and the next job or 'regionfs load' gets the last stored one");
  }
}
