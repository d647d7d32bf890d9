package io.regionfs.archive;

import io.regionfs.posix.NativeText;
import java.io.IOException;

/** A program has changed a file so that a {@link TreeSnapshot} cannot be taken or read. */
public final class FileChangedException extends IOException {
  private static final long serialVersionUID = 1;

  FileChangedException(String name, String how) {
    super((name.isEmpty() ? "." : NativeText.shown(name)) + " " + how);
  }
}
