package io.regionfs.archive;

import io.regionfs.posix.NativeText;
import java.io.IOException;

/** A program has changed a file so that a {@link TreeSnapshot} cannot be taken or read. */
public final class FileChangedException extends IOException {
  private static final long serialVersionUID = 1;

  private final String name;
  private final boolean hasGivenWay;

  FileChangedException(String name, String how) {
    this(name, how, false);
  }

  private FileChangedException(String name, String how, boolean hasGivenWay) {
    super((name.isEmpty() ? "." : NativeText.shown(name)) + " " + how);
    this.name = name;
    this.hasGivenWay = hasGivenWay;
  }

  static FileChangedException gaveWay(String name) {
    return new FileChangedException(
        name, "was removed before it was saved, and the job needs its memory", true);
  }

  public String name() {
    return name;
  }

  /** See {@link MemoryGuard}. */
  public boolean hasGivenWay() {
    return hasGivenWay;
  }
}
