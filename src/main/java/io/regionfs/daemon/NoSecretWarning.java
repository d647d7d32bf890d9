package io.regionfs.daemon;

import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.net.auth.ClusterSecret;
import java.net.InetAddress;

/**
 * The warning for a process without a secret. A loopback address is no protection, because the
 * other users of the host reach it.
 */
public final class NoSecretWarning {
  public static final String ADVICE =
      "run 'regionfs secret new', copy that file to all hosts, stop the cluster, and start its"
          + " metadata replicas or its first mount with --secret-file";

  private NoSecretWarning() {}

  /** A message for the user; empty if there is nothing to say. */
  public static String warning(InetAddress listening, ClusterSecret secret) {
    return secret.isPresent()
        ? ""
        : "anyone who reaches "
            + listening.getHostAddress()
            + " can read and write all files, because there is no secret: "
            + ADVICE;
  }

  /**
   * Empty unless a node is without a secret that its user has not declined.
   *
   * @param decided the result of {@link SecretDecision}
   */
  static String trouble(SecretChoice decided) {
    return decided.isUnsaid()
        ? "has no secret, so anyone who reaches its ports can read and write all files: "
            + ADVICE
            + "; to leave it open, give --no-secret"
        : "";
  }
}
