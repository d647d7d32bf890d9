package io.regionfs.net.auth;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;

/**
 * The client's side of the proof, for one connection. The client sends {@link #hello}, answers the
 * server's challenge with {@link #message}, and checks the server's proof with {@link #check}.
 */
public final class ClientProof {
  /** The most bytes that a client can send along with its proof. */
  public static final int PAYLOAD_BYTES = Proofs.BYTES - Proofs.CLIENT_PAYLOAD_AT;

  /** The length of all messages. */
  public static final int MESSAGE_BYTES = Proofs.BYTES;

  private static final SecureRandom RANDOM = new SecureRandom();

  private final byte[] secret;
  private final ConnectionPurpose purpose;
  private final byte[] challenge;
  private final byte[] message;

  private ClientProof(byte[] secret, ConnectionPurpose purpose, byte[] challenge, byte[] message) {
    this.secret = secret;
    this.purpose = purpose;
    this.challenge = challenge;
    this.message = message;
  }

  /** Asks a server for a challenge. */
  public static byte[] hello() {
    return Proofs.message(Proofs.HELLO).array();
  }

  /**
   * Answers a server's challenge.
   *
   * @param server the address that the client has connected to
   * @param payload at most {@link #PAYLOAD_BYTES}
   * @throws IOException if the server refuses instead; the message says why and what to do
   */
  public static ClientProof answer(
      ClusterSecret secret,
      ConnectionPurpose purpose,
      byte[] challengeMessage,
      InetSocketAddress server,
      byte[] payload)
      throws IOException {
    byte[] first = secret.known().own().get(0);
    return answer(first, purpose, challengeMessage, server, payload);
  }

  /** The same, for a server on a read-only host. */
  public static ClientProof answerReadOnlyHost(
      ClusterSecret secret,
      ConnectionPurpose purpose,
      byte[] challengeMessage,
      InetSocketAddress server,
      byte[] payload)
      throws IOException {
    KnownSecrets known = secret.known();
    byte[] first = (known.isOfReadOnlyHost() ? known.own() : known.ofReadOnlyHosts()).get(0);
    return answer(first, purpose, challengeMessage, server, payload);
  }

  private static ClientProof answer(
      byte[] secret,
      ConnectionPurpose purpose,
      byte[] challengeMessage,
      InetSocketAddress server,
      byte[] payload)
      throws IOException {
    if (Proofs.kindOf(challengeMessage) != Proofs.CHALLENGE) {
      String reason = refusal(challengeMessage);
      throw new RefusedException(reason.isEmpty() ? withoutSecret() : reason);
    }
    ByteBuffer in = ByteBuffer.wrap(challengeMessage);
    byte[] challenge =
        Arrays.copyOfRange(
            challengeMessage, Proofs.CHALLENGE_AT, Proofs.CHALLENGE_AT + Proofs.MAC_BYTES);
    byte[] nonce = new byte[Proofs.NONCE_BYTES];
    RANDOM.nextBytes(nonce);
    byte[] message = new byte[Proofs.BYTES];
    ByteBuffer out = ByteBuffer.wrap(message);
    out.put(Proofs.message(Proofs.PROOF).rewind()).rewind();
    out.putLong(Proofs.NUMBER_AT, in.getLong(Proofs.NUMBER_AT));
    out.put(Proofs.NONCE_AT, nonce).put(Proofs.CLIENT_PAYLOAD_AT, payload);
    out.put(Proofs.CLIENT_PROOF_AT, Proofs.ofClient(secret, purpose, challenge, server, message));
    return new ClientProof(secret, purpose, challenge, message);
  }

  /** The message that proves that this client knows the secret. */
  public byte[] message() {
    return message;
  }

  /**
   * Checks the proof in the message with which the server accepts.
   *
   * @return what the server sent besides its proof
   * @throws IOException if the server does not know the secret
   */
  public byte[] check(byte[] accept) throws IOException {
    int kind = Proofs.kindOf(accept);
    if (kind != Proofs.ACCEPT) {
      throw new RefusedException(kind == Proofs.REFUSAL ? refusal(accept) : withoutSecret());
    }
    byte[] payload = Arrays.copyOfRange(accept, Proofs.SERVER_PAYLOAD_AT, Proofs.BYTES);
    byte[] proof =
        Arrays.copyOfRange(
            accept, Proofs.SERVER_PROOF_AT, Proofs.SERVER_PROOF_AT + Proofs.MAC_BYTES);
    byte[] right = Proofs.ofServer(secret, purpose, challenge, message, payload);
    if (!MessageDigest.isEqual(right, proof)) {
      throw new RefusedException(
          "it does not know the cluster's secret, or its answer was changed");
    }
    return payload;
  }

  /**
   * Whether the private data of a rejection comes from a server. If nobody listens, the kernel
   * rejects the request. On InfiniBand and RoCE, that rejection has private data too: 148 zeros.
   */
  public static boolean isAnswer(byte[] message) {
    return Proofs.kindOf(message) != 0;
  }

  /** Why a server has refused, and what to do; empty if the message is no refusal. */
  public static String refusal(byte[] message) {
    return Proofs.kindOf(message) == Proofs.REFUSAL ? RefusalReason.in(message).toClient() : "";
  }

  /** What to say about a server that serves without a proof. */
  public static String withoutSecret() {
    return RefusalReason.NO_SECRET.toClient();
  }
}
