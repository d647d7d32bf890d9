package io.regionfs.net.auth;

/** Why a server refuses a connection. The message that tells the client has the code. */
public enum RefusalReason {
  /** The server has a secret, the client has not. */
  NO_PROOF(
      1,
      "it demands the cluster's secret: copy ~/.config/regionfs/secret (root's is"
          + " /etc/regionfs/secret; 'regionfs doctor' names the file) from one of its hosts to"
          + " the same path here with 'scp -p', or give --secret-file or set REGIONFS_SECRET_FILE",
      "it knows no secret"),

  WRONG_PROOF(
      2,
      "its secret is another one (or it is reached through address translation): compare the"
          + " secret files, and name a copy of the cluster's with --secret-file",
      "its secret is another one, or it meant another host"),

  /** The challenge is too old, was given to another address, or was answered before. */
  USED_CHALLENGE(3, "the proof came too late: try again", "its proof is an old or a recorded one"),

  /** The client has a secret, the server has not. */
  NO_SECRET(
      4,
      "it has no secret: start it with the cluster's --secret-file or, if it is meant to be open to"
          + " all, give --no-secret here or set REGIONFS_NO_SECRET=yes",
      "it demands a secret"),

  /** The server encrypts, the client does not. */
  PLAIN(
      5,
      "it serves encrypted connections only: give --encrypt or set REGIONFS_ENCRYPT=yes",
      "it does not encrypt"),

  /** The client encrypts, the server does not. */
  ENCRYPTED(
      6,
      "it does not encrypt: start it with --encrypt",
      "it encrypts, this process does not: start both with --encrypt, or none"),

  /** The certificate of one end was not made with a secret that the other accepts. */
  WRONG_CERTIFICATE(
      7,
      "its secret is another one: compare the secret files",
      "its secret is another one, or it is no host of this cluster"),

  UNKNOWN(0, "it refused the proof of the cluster's secret", "");

  private final int code;
  private final String toClient;
  private final String toServer;

  RefusalReason(int code, String toClient, String toServer) {
    this.code = code;
    this.toClient = toClient;
    this.toServer = toServer;
  }

  /** The message for the client. */
  public byte[] message() {
    return Proofs.message(Proofs.REFUSAL).put((byte) code).array();
  }

  static RefusalReason in(byte[] message) {
    for (RefusalReason one : values()) {
      if (one.code == message[Proofs.REASON_AT]) {
        return one;
      }
    }
    return UNKNOWN;
  }

  /** What the client's user reads about the server. */
  public String toClient() {
    return toClient;
  }

  /** What the server's log says about the client. */
  String toServer() {
    return toServer;
  }
}
