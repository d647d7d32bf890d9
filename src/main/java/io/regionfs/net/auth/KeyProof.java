package io.regionfs.net.auth;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;

/**
 * Shows that a public key belongs to a host that knows the cluster's secret. The proof may be
 * public. It has two parts with a point between them, each an HMAC-SHA256 of the key in hexadecimal
 * digits. The first is made with the cluster's secret, and read-only hosts leave it out. The second
 * is made with the secret of read-only hosts, so that they can check it.
 */
public final class KeyProof {
  private static final byte[] LABEL = "regionfs 1 PUBLIC KEY".getBytes(StandardCharsets.US_ASCII);

  /** Whose key it is. */
  public enum Owner {
    /** No host of this cluster. */
    STRANGER,
    READ_ONLY_HOST,
    /** A host with this host's own secret. */
    HOST
  }

  private KeyProof() {}

  /** The proof for a key of this host, made with the secrets that are used to connect. */
  public static String of(ClusterSecret secret, byte[] publicKey) {
    KnownSecrets known = secret.known();
    return known.isOfReadOnlyHost()
        ? "." + part(known.own().get(0), publicKey)
        : part(known.own().get(0), publicKey)
            + "."
            + part(known.ofReadOnlyHosts().get(0), publicKey);
  }

  /** Checks a proof with all accepted secrets. */
  public static Owner ownerOf(ClusterSecret secret, byte[] publicKey, String proof) {
    KnownSecrets known = secret.known();
    int point = Math.max(0, proof.indexOf('.'));
    String first = proof.substring(0, point);
    String second = proof.substring(Math.min(point + 1, proof.length()));
    if (known.isOfReadOnlyHost()) {
      return matches(known.own(), publicKey, second) ? Owner.HOST : Owner.STRANGER;
    }
    if (matches(known.own(), publicKey, first)) {
      return Owner.HOST;
    }
    return matches(known.ofReadOnlyHosts(), publicKey, second)
        ? Owner.READ_ONLY_HOST
        : Owner.STRANGER;
  }

  private static boolean matches(List<byte[]> secrets, byte[] publicKey, String given) {
    byte[] bytes = given.getBytes(StandardCharsets.UTF_8);
    return secrets.stream()
        .anyMatch(one ->
            MessageDigest.isEqual(part(one, publicKey).getBytes(StandardCharsets.UTF_8), bytes));
  }

  private static String part(byte[] secret, byte[] publicKey) {
    return HexFormat.of().formatHex(Proofs.mac(Proofs.mac(secret, LABEL), publicKey));
  }
}
