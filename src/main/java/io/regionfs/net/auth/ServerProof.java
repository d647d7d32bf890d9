package io.regionfs.net.auth;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The server's side of the proof, for all connections of a listener. A client first asks for a
 * challenge and then connects with its proof. Nothing is kept for clients that have proved nothing.
 */
public final class ServerProof {
  private static final byte[] NOTHING = new byte[0];

  private final ClusterSecret secret;
  private final ConnectionPurpose purpose;
  private final InetSocketAddress listening;
  private final Challenges challenges;
  private final RefusalLog log;

  /**
   * @param listening the address of the listener, as clients know it
   */
  public ServerProof(ClusterSecret secret, ConnectionPurpose purpose, InetSocketAddress listening) {
    this(secret, purpose, listening, System::nanoTime);
  }

  ServerProof(
      ClusterSecret secret,
      ConnectionPurpose purpose,
      InetSocketAddress listening,
      LongSupplier nanoTime) {
    this.secret = secret;
    this.purpose = purpose;
    this.listening = listening;
    challenges = new Challenges(nanoTime);
    log = new RefusalLog("a connection for " + purpose);
  }

  /** The server's answer to a client's message. */
  public static final class Answer {
    private final byte[] message;
    private final boolean asks;
    private final @Nullable Admission admission;

    private Answer(byte[] message, boolean asks, @Nullable Admission admission) {
      this.message = message;
      this.asks = asks;
      this.admission = admission;
    }

    /** The message for a client that is not admitted: a challenge or a refusal. */
    public byte[] message() {
      return message;
    }

    /** Whether the message is a challenge, which the client may answer. */
    public boolean asks() {
      return asks;
    }

    /** Null: the client is not admitted. */
    public @Nullable Admission admission() {
      return admission;
    }
  }

  /** A client that may be served. */
  public static final class Admission {
    private final byte[] payload;
    private final @Nullable Key key;
    private final boolean readOnly;

    private Admission(byte[] payload, @Nullable Key key, boolean readOnly) {
      this.payload = payload;
      this.key = key;
      this.readOnly = readOnly;
    }

    /** False if this server has no secret, so the payload is the whole message of the client. */
    public boolean isProven() {
      return key != null;
    }

    /** Whether the client knows only the secret of read-only hosts. */
    public boolean isReadOnly() {
      return readOnly;
    }

    /** What the client sent besides its proof. */
    public byte[] payload() {
      return payload;
    }

    /** The message that accepts the client. Without a secret it is the payload alone. */
    public byte[] accept(byte[] answer) {
      return key == null ? answer : key.accept(answer);
    }
  }

  /** What the proof of the server is made with. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Key(
      byte[] secret, ConnectionPurpose purpose, byte[] challenge, byte[] clientMessage) {
    byte[] accept(byte[] payload) {
      byte[] whole = Arrays.copyOf(payload, Proofs.BYTES - Proofs.SERVER_PAYLOAD_AT);
      return Proofs.message(Proofs.ACCEPT)
          .put(Proofs.ofServer(secret, purpose, challenge, clientMessage, whole))
          .put(whole)
          .array();
    }
  }

  /** Answers the first message of a client, or its private data in a connection request. */
  public Answer answer(byte[] message, InetAddress client) {
    int kind = Proofs.kindOf(message);
    if (!secret.isPresent()) {
      return kind == 0
          ? new Answer(NOTHING, false, new Admission(message, null, false))
          : refuse(client, RefusalReason.NO_SECRET);
    }
    return switch (kind) {
      case Proofs.HELLO -> challenge(client);
      case Proofs.PROOF -> judge(message, client);
      default -> refuse(client, RefusalReason.NO_PROOF);
    };
  }

  /** Refuses a client for a reason that only the transport knows. */
  public Answer refuse(InetAddress client, RefusalReason reason) {
    log.refused(client, reason);
    return new Answer(reason.message(), false, null);
  }

  private Answer challenge(InetAddress client) {
    long number = challenges.next();
    byte[] message =
        Proofs.message(Proofs.CHALLENGE).putLong(number).put(challenges.of(number, client)).array();
    return new Answer(message, true, null);
  }

  private Answer judge(byte[] message, InetAddress client) {
    ByteBuffer in = ByteBuffer.wrap(message);
    long number = in.getLong(Proofs.NUMBER_AT);
    if (!challenges.isOpen(number)) {
      return refuse(client, RefusalReason.USED_CHALLENGE);
    }
    byte[] challenge = challenges.of(number, client);
    byte[] proof =
        Arrays.copyOfRange(
            message, Proofs.CLIENT_PROOF_AT, Proofs.CLIENT_PROOF_AT + Proofs.MAC_BYTES);
    KnownSecrets known = secret.known();
    byte[] used = find(known.own(), challenge, message, proof);
    boolean readOnly = used == null && purpose != ConnectionPurpose.LOG;
    if (readOnly) {
      used = find(known.ofReadOnlyHosts(), challenge, message, proof);
    }
    if (used == null) {
      return refuse(client, RefusalReason.WRONG_PROOF);
    }
    if (!challenges.close(number)) {
      return refuse(client, RefusalReason.USED_CHALLENGE);
    }
    byte[] payload = Arrays.copyOfRange(message, Proofs.CLIENT_PAYLOAD_AT, Proofs.BYTES);
    Key key = new Key(used, purpose, challenge, message);
    return new Answer(NOTHING, false, new Admission(payload, key, readOnly));
  }

  /** The secret with which the client has made its proof; null: none of these. */
  private byte @Nullable [] find(
      List<byte[]> secrets, byte[] challenge, byte[] message, byte[] proof) {
    for (byte[] one : secrets) {
      if (MessageDigest.isEqual(
          Proofs.ofClient(one, purpose, challenge, listening, message), proof)) {
        return one;
      }
    }
    return null;
  }
}
