package io.regionfs.net.verbs;

/**
 * Thrown when a batch of one-sided operations did not complete, or a connection could not be made.
 * The connection cannot be used any more.
 */
public final class TransferException extends Exception {
  /** Why it ended. */
  public enum Reason {
    /**
     * The peer's device refused the access: the key is unknown or withdrawn, the address is out of
     * bounds, or the access is not granted. iWARP does not report this reason: there it is
     * DISCONNECTED.
     */
    REMOTE_ACCESS,
    /** The connection is gone or could not be made. */
    DISCONNECTED,
    /** No completion within the deadline. The connection was ended, so that none arrives later. */
    TIMED_OUT,
    /** The work request itself was wrong: local key, length, queue depth. */
    LOCAL
  }

  private final Reason reason;
  private final boolean mayHaveBegun;

  public TransferException(Reason reason, String detail) {
    this(reason, detail, true);
  }

  private TransferException(Reason reason, String detail, boolean mayHaveBegun) {
    super(reason + ": " + detail);
    this.reason = reason;
    this.mayHaveBegun = mayHaveBegun;
  }

  /** For a batch that the device has not got. */
  public static TransferException beforePosting(Reason reason, String detail) {
    return new TransferException(reason, detail, false);
  }

  public TransferException(Reason reason, String detail, Throwable cause) {
    super(reason + ": " + detail, cause);
    this.reason = reason;
    this.mayHaveBegun = true;
  }

  public Reason reason() {
    return reason;
  }

  /** False if certainly no operation of the batch has taken effect. */
  public boolean mayHaveBegun() {
    return mayHaveBegun;
  }
}
