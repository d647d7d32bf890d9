package io.regionfs;

import io.regionfs.base.model.FsException;
import java.io.IOException;

/** Says why an operation on a {@link Region} failed. */
public final class RegionException extends IOException {
  private static final long serialVersionUID = 1;

  /** Why an operation failed. Later versions may add reasons. */
  public enum Reason {
    /** The range is not within the region, which may have become smaller. */
    OUT_OF_BOUNDS,
    /** The home of the region has no memory left, or a quota is used up. */
    NO_SPACE,
    /** The home of the region, or the region itself, is gone; or the file has lost stores. */
    LOST,
    /**
     * The connection broke, or the thread was interrupted, during an atomic operation. Nobody can
     * tell whether it took effect. Read the word to find out, if its value tells.
     */
    UNCERTAIN,
    /** The home did not answer in time. A change may have been made all the same. */
    TIMED_OUT,
    /**
     * The thread was interrupted while it waited. It is still interrupted. No atomic operation has
     * taken effect; a write or a change of the size may have.
     */
    INTERRUPTED,
    /** The message says more. */
    OTHER
  }

  private final Reason reason;

  RegionException(Reason reason, String message) {
    super(message);
    this.reason = reason;
  }

  private RegionException(Reason reason, FsException cause) {
    super(cause.detail(), cause);
    this.reason = reason;
  }

  static RegionException of(FsException e) {
    Reason reason =
        switch (e.errno()) {
          case ENXIO, EFBIG -> Reason.OUT_OF_BOUNDS;
          case ENOSPC, EDQUOT, ENOMEM -> Reason.NO_SPACE;
          case EIO, ESTALE -> Reason.LOST;
          case ECONNRESET -> Reason.UNCERTAIN;
          case ETIMEDOUT -> Reason.TIMED_OUT;
          case EINTR -> Reason.INTERRUPTED;
          default -> Reason.OTHER;
        };
    if (reason == Reason.INTERRUPTED) {
      Thread.currentThread().interrupt();
    }
    return new RegionException(reason, e);
  }

  public Reason reason() {
    return reason;
  }
}
