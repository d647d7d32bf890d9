package io.regionfs.metadata.state.records;

import io.regionfs.base.model.Errno;

/**
 * The namespace refuses an operation. Thrown before anything was changed. It has no stack trace,
 * because it is an ordinary answer.
 */
public final class RefusedException extends RuntimeException {
  private final Errno errno;

  /**
   * @param errno not EAGAIN: to a client this means that the replica does not lead, and it repeats
   *     the command for ever
   */
  public RefusedException(Errno errno, String detail) {
    super(detail, null, false, false);
    assert errno != Errno.EAGAIN : detail;
    this.errno = errno;
  }

  public Errno errno() {
    return errno;
  }
}
