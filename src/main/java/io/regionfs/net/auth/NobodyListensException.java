package io.regionfs.net.auth;

import java.net.ConnectException;

/**
 * A host has rejected a connection request without a reason: the host is up, and no process serves
 * the port. A host that is off, cut off or stopped gives no answer instead.
 */
public final class NobodyListensException extends ConnectException {
  public NobodyListensException() {
    super("disconnected: REJECTED");
  }
}
