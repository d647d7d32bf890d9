package io.regionfs.copy.archive;

import java.io.IOException;

/** An archive is damaged, or is none. */
public final class ArchiveException extends IOException {
  private static final long serialVersionUID = 1;

  ArchiveException(long position, String reason) {
    super("at byte " + position + " of the archive: " + reason);
  }
}
