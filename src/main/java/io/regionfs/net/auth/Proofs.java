package io.regionfs.net.auth;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * The messages with which both ends prove that they know the secret. Each has 56 bytes, the most
 * that a connection request can carry on all transports. What a message does not use is 0.
 *
 * <pre>
 * client  HELLO      0 magic (3)  3 kind
 * server  CHALLENGE  0 magic (3)  3 kind   4 number (8)  12 challenge (16)
 * client  PROOF      0 magic (3)  3 kind   4 number (8)  12 nonce (8)  20 proof (16)  36 payload (20)
 * server  ACCEPT     0 magic (3)  3 kind   4 proof (16)  20 payload (36)
 * server  REFUSAL    0 magic (3)  3 kind   4 reason (1)
 * </pre>
 *
 * A proof is an HMAC-SHA256, shortened to 16 bytes. The client's covers the challenge, the server's
 * address and all that it sends. The server's covers the client's whole message and the payload.
 */
final class Proofs {
  static final int BYTES = 56;
  static final int HELLO = 1;
  static final int CHALLENGE = 2;
  static final int PROOF = 3;
  static final int ACCEPT = 4;
  static final int REFUSAL = 5;

  static final int NUMBER_AT = 4;
  static final int CHALLENGE_AT = 12;
  static final int NONCE_AT = 12;
  static final int NONCE_BYTES = 8;
  static final int CLIENT_PROOF_AT = 20;
  static final int CLIENT_PAYLOAD_AT = 36;
  static final int SERVER_PROOF_AT = 4;
  static final int SERVER_PAYLOAD_AT = 20;
  static final int REASON_AT = 4;
  static final int MAC_BYTES = 16;

  private static final byte[] MAGIC = {'R', 'F', 'S'};
  private static final String ALGORITHM = "HmacSHA256";

  private Proofs() {}

  /** A message of this kind, with nothing else in it yet. */
  static ByteBuffer message(int kind) {
    return ByteBuffer.allocate(BYTES).put(MAGIC).put((byte) kind);
  }

  /** The kind of a message; 0 if it is none of these. The transport may have padded it. */
  static int kindOf(byte[] message) {
    return message.length >= BYTES
            && Arrays.equals(message, 0, MAGIC.length, MAGIC, 0, MAGIC.length)
        ? message[MAGIC.length]
        : 0;
  }

  /** The proof of a client whose message has everything but the proof. */
  static byte[] ofClient(
      byte[] secret,
      ConnectionPurpose purpose,
      byte[] challenge,
      InetSocketAddress server,
      byte[] message) {
    byte[] rest = Arrays.copyOf(message, BYTES);
    Arrays.fill(rest, CLIENT_PROOF_AT, CLIENT_PROOF_AT + MAC_BYTES, (byte) 0);
    return shortened(mac(key(secret, purpose, "client"), challenge, name(server), rest));
  }

  /** The proof of a server that answers this message of a client. */
  static byte[] ofServer(
      byte[] secret,
      ConnectionPurpose purpose,
      byte[] challenge,
      byte[] clientMessage,
      byte[] payload) {
    byte[] asked = Arrays.copyOf(clientMessage, BYTES);
    return shortened(mac(key(secret, purpose, "server"), challenge, asked, payload));
  }

  private static byte[] key(byte[] secret, ConnectionPurpose purpose, String role) {
    String label = "regionfs 1 " + purpose + " " + role;
    return mac(secret, label.getBytes(StandardCharsets.US_ASCII));
  }

  private static byte[] name(InetSocketAddress server) {
    InetAddress address = server.getAddress();
    byte[] ip = address == null ? new byte[0] : address.getAddress();
    return ByteBuffer.allocate(1 + ip.length + Short.BYTES)
        .put((byte) ip.length)
        .put(ip)
        .putShort((short) server.getPort())
        .array();
  }

  /** All parts but the last must have a length that their own bytes or their place determine. */
  static byte[] mac(byte[] key, byte[]... parts) {
    try {
      Mac mac = Mac.getInstance(ALGORITHM);
      mac.init(new SecretKeySpec(key, ALGORITHM));
      for (byte[] part : parts) {
        mac.update(part);
      }
      return mac.doFinal();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every Java has " + ALGORITHM, e);
    }
  }

  static byte[] shortened(byte[] mac) {
    return Arrays.copyOf(mac, MAC_BYTES);
  }
}
