package io.regionfs.copy.archive;

import io.regionfs.base.posix.RawNames;
import java.io.IOException;

/**
 * A program has changed a file so that a {@link io.regionfs.copy.archive.snapshot.TreeSnapshot}
 * cannot be taken or read.
 */
public final class FileChangedException extends IOException {
  private static final long serialVersionUID = 1;

  private final String name;
  private final boolean hasGivenWay;

  public FileChangedException(String name, String how) {
    this(name, how, false);
  }

  private FileChangedException(String name, String how, boolean hasGivenWay) {
    super((name.isEmpty() ? "." : RawNames.shown(name)) + " " + how);
    this.name = name;
    this.hasGivenWay = hasGivenWay;
  }

  public static FileChangedException gaveWay(String name) {
    return new FileChangedException(
        name, "was removed before it was saved, and the job needs its memory", true);
  }

  public String name() {
    return name;
  }

  /** See {@link io.regionfs.copy.archive.snapshot.MemoryGuard}. */
  public boolean hasGivenWay() {
    return hasGivenWay;
  }
}
