package io.regionfs.archive;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The files that a {@link TreeLoader} makes, each followed by the bytes of its segments. */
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

  /**
   * At most so many further bytes of the current file: a direct buffer, valid until the next call.
   */
  ByteBuffer data(long most) throws IOException;

  /** Called after the last bytes of a regular file. The file is discarded if this fails. */
  default void verify() throws IOException {}

  /**
   * Whether it is a problem, and not only a warning, if files cannot be placed as they were, or
   * another user's directory keeps its attributes.
   */
  default boolean requiresPlacement() {
    return true;
  }
}
