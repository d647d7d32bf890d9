package io.regionfs.net.rpc;

import io.regionfs.net.auth.NobodyListensException;

/** A call that ended without a reply. */
public final class RpcException extends Exception {
  /** Whether the peer may have carried out the request. */
  public enum Outcome {
    /** The request was not sent, so the peer cannot have seen it. */
    NOT_SENT,
    /**
     * The request was sent. The peer may have carried it out or not. Repeat it under the same
     * number.
     */
    UNKNOWN
  }

  private final Outcome outcome;

  public RpcException(Outcome outcome, String detail) {
    super(detail);
    this.outcome = outcome;
  }

  public RpcException(Outcome outcome, String detail, Throwable cause) {
    super(detail, cause);
    this.outcome = outcome;
  }

  public Outcome outcome() {
    return outcome;
  }

  /** Whether the peer's host has said that no process serves the port. */
  public boolean nobodyListens() {
    return getCause() instanceof NobodyListensException;
  }
}
