package io.regionfs.archive;

import io.regionfs.posix.NativeText;
import java.io.IOException;

/** A file or directory answers EIO, as those of a dead host do. */
public final class LostFileException extends IOException {
  private static final long serialVersionUID = 1;

  public LostFileException(String name) {
    super(
        (name.isEmpty() ? "the directory" : NativeText.shown(name))
            + " cannot be read: Input/output error: if its host is only slow or cut off, wait for it; if the host is lost, 'regionfs load --overwrite' brings back the stored copy; without one, remove the whole checkpoint that the file belongs to");
  }
}
