package io.regionfs.copy.persist;

import com.google.errorprone.annotations.FormatMethod;
import java.io.IOException;

/** A directory's state must not displace the target's generations. */
public final class RefusedException extends IOException {

  static final String EMPTY =
      "the directory has no files, and would displace generations that have: 'regionfs persist --force' allows that";

  @FormatMethod
  RefusedException(String format, Object... arguments) {
    super(String.format(format, arguments));
  }

  /** Whether the only reason is that the directory has no files, so that none is unsaved. */
  public boolean isEmpty() {
    return EMPTY.equals(getMessage());
  }
}
