package io.regionfs.persist;

import java.io.IOException;

/** A directory's state must not displace the target's generations. */
public final class RefusedException extends IOException {
  private static final long serialVersionUID = 1;

  private final boolean isEmpty;

  RefusedException(String message, boolean isEmpty) {
    super(message);
    this.isEmpty = isEmpty;
  }

  /** Whether the only reason is that the directory has no files, so that none is unsaved. */
  public boolean isEmpty() {
    return isEmpty;
  }
}
