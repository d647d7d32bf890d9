package io.regionfs.net.auth;

import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The secrets that a host knows. Read-only hosts know only what is derived from the cluster's
 * secrets, so they can prove themselves as read-only hosts, and as nothing else.
 *
 * @param own the secrets in the file, the first of which is used to connect
 * @param ofReadOnlyHosts what read-only hosts know instead; empty if this host is one itself
 */
record KnownSecrets(List<byte[]> own, List<byte[]> ofReadOnlyHosts) {
  private static final byte[] READ_ONLY_HOST =
      "regionfs 1 read-only host".getBytes(StandardCharsets.US_ASCII);

  static final KnownSecrets NONE = new KnownSecrets(List.of(), List.of());

  /** The cluster's own secrets. */
  static KnownSecrets ofCluster(List<byte[]> secrets) {
    return new KnownSecrets(
        List.copyOf(secrets),
        secrets.stream().map(secret -> Proofs.mac(secret, READ_ONLY_HOST)).toList());
  }

  static KnownSecrets ofReadOnlyHost(List<byte[]> secrets) {
    return new KnownSecrets(List.copyOf(secrets), List.of());
  }

  boolean isOfReadOnlyHost() {
    return !own.isEmpty() && ofReadOnlyHosts.isEmpty();
  }
}
