package io.regionfs.copy.archive;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** An archive or a generation as the source of a {@link TreeLoader}. */
public interface Members {
  /** The stored bytes of one file are missing or wrong. The other files can still be loaded. */
  final class DamagedException extends IOException {
    private static final long serialVersionUID = 1;

    public DamagedException(String reason) {
      super(reason);
    }
  }

  /** The next file, or null at the end. Bytes that were not read are skipped. */
  @Nullable ArchivedFile next() throws IOException;

  /** The bytes of the current file, which can be copied once. */
  ArchivedFile.Contents contentsOf(ArchivedFile current);

  /**
   * Whether it is a problem, and not only a warning, if files cannot be placed as they were, or
   * another user's directory keeps its attributes.
   */
  default boolean requiresPlacement() {
    return true;
  }
}
