package io.regionfs.net.auth;

import java.io.IOException;

/**
 * One end of a connection has not proved to the other that it knows the cluster's secret. The
 * message says why and what to do. Trying again seldom helps.
 */
public final class RefusedException extends IOException {
  public RefusedException(String message) {
    super(message);
  }
}
