package io.regionfs.daemon;

import io.regionfs.auth.ClusterSecret;
import java.net.InetAddress;

/** Whether other hosts reach the ports of a process without proving anything. */
public final class OpenPorts {
  public static final String ADVICE =
      "make a secret with 'regionfs secret new' and start all hosts with --secret-file";

  private OpenPorts() {}

  static boolean areAt(InetAddress listening, ClusterSecret secret) {
    return !secret.isPresent() && !listening.isLoopbackAddress();
  }

  /** A message for the user; empty if there is nothing to say. */
  public static String warning(InetAddress listening, ClusterSecret secret) {
    return areAt(listening, secret)
        ? "anyone who reaches "
            + listening.getHostAddress()
            + " can read and write all files, because there is no secret: "
            + ADVICE
        : "";
  }
}
