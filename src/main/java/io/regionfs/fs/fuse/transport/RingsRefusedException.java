package io.regionfs.fs.fuse.transport;

import java.io.IOException;

/** The kernel refuses FUSE over io_uring, for the reason in the message. */
public final class RingsRefusedException extends IOException {
  private static final long serialVersionUID = 1;

  public RingsRefusedException(String reason, Throwable cause) {
    super(reason, cause);
  }
}
