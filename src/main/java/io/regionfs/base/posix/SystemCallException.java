package io.regionfs.base.posix;

import java.io.IOException;

/** A system call failed. The message is that of the C library, or explains it. */
public final class SystemCallException extends IOException {
  private static final long serialVersionUID = 1;

  private final int errno;

  public SystemCallException(int errno, String message) {
    super(message);
    this.errno = errno;
  }

  @Override
  public String getMessage() {
    return String.valueOf(super.getMessage());
  }

  public int errno() {
    return errno;
  }
}
