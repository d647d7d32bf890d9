package io.regionfs.archive;

import io.regionfs.posix.NativeText;
import java.io.IOException;

/** A file or directory answers EIO, as those of a dead host do. */
public final class LostFileException extends IOException {
  private static final long serialVersionUID = 1;

  public LostFileException(String name) {
    super(
        (name.isEmpty() ? "the directory" : NativeText.shown(name))
            + " cannot be read: Input/output error: if its host is only slow or cut off, wait for it; if the host is lost, save again, or move the checkpoint that the file belongs to out of the directory; 'regionfs load' into a new directory gives the last stored one");
  }
}
