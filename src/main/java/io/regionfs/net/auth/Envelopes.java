package io.regionfs.net.auth;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.Optional;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * Encrypts small messages for the hosts that know the cluster's secret, on any device. Read-only
 * hosts cannot open them. An envelope is a random nonce, then the message in AES-256-GCM.
 */
public final class Envelopes {
  private static final byte[] LABEL = "regionfs 1 ENVELOPE".getBytes(StandardCharsets.US_ASCII);
  private static final int NONCE_BYTES = 12;
  private static final int TAG_BYTES = 16;
  private static final SecureRandom NONCES = new SecureRandom();

  private Envelopes() {}

  /** The secret must be present. */
  public static byte[] encrypt(ClusterSecret secret, byte[] message) {
    byte[] envelope = new byte[NONCE_BYTES + message.length + TAG_BYTES];
    NONCES.nextBytes(envelope);
    try {
      cipher(Cipher.ENCRYPT_MODE, secret.known().own().get(0), envelope)
          .doFinal(message, 0, message.length, envelope, NONCE_BYTES);
      return envelope;
    } catch (GeneralSecurityException e) {
      throw new AssertionError("every JVM has AES-GCM", e);
    }
  }

  /** Empty unless one of the accepted secrets has encrypted it. */
  public static Optional<byte[]> decrypt(ClusterSecret secret, byte[] envelope) {
    return !secret.isPresent() || envelope.length < NONCE_BYTES + TAG_BYTES
        ? Optional.empty()
        : secret.known().own().stream().flatMap(one -> decrypt(one, envelope).stream()).findFirst();
  }

  private static Optional<byte[]> decrypt(byte[] secret, byte[] envelope) {
    try {
      return Optional.of(
          cipher(Cipher.DECRYPT_MODE, secret, envelope)
              .doFinal(envelope, NONCE_BYTES, envelope.length - NONCE_BYTES));
    } catch (GeneralSecurityException otherSecret) {
      return Optional.empty();
    }
  }

  private static Cipher cipher(int mode, byte[] secret, byte[] envelope)
      throws GeneralSecurityException {
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
    cipher.init(
        mode,
        new SecretKeySpec(Proofs.mac(secret, LABEL), "AES"),
        new GCMParameterSpec(TAG_BYTES * Byte.SIZE, envelope, 0, NONCE_BYTES));
    return cipher;
  }
}
