package io.regionfs.net.verbs.soft;

import java.io.IOException;

/** A client cannot encrypt its connection, and knows what to report as the server's answer. */
final class RejectedHandshakeException extends IOException {
  private final transient Handshake answer;

  RejectedHandshakeException(Handshake answer) {
    super("rejected");
    this.answer = answer;
  }

  Handshake answer() {
    return answer;
  }
}
