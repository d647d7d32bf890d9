package io.regionfs.net.verbs.soft;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.tls.Encryption;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a connection, which a {@link TlsSession} may encrypt. Failures are results: errno as
 * a negative number. One thread may receive while another sends.
 */
final class ByteStream {
  private static final LibC C = LibC.INSTANCE;

  private final int socket;
  private final @Nullable TlsSession tls;

  private ByteStream(int socket, @Nullable TlsSession tls) {
    this.socket = socket;
    this.tls = tls;
  }

  static ByteStream plain(int socket) {
    return new ByteStream(socket, null);
  }

  /**
   * The client's end. Closes the socket if that fails.
   *
   * @param encryption null: the stream is not encrypted
   */
  static ByteStream client(int socket, @Nullable Encryption encryption) throws IOException {
    if (encryption == null) {
      return plain(socket);
    }
    try {
      return new ByteStream(socket, new TlsSession(socket, encryption, true));
    } catch (IOException e) {
      C.close(socket);
      throw e;
    }
  }

  /** The server's end of an encrypted stream. */
  static ByteStream server(int socket, Encryption encryption) throws IOException {
    return new ByteStream(socket, new TlsSession(socket, encryption, false));
  }

  int socket() {
    return socket;
  }

  boolean isEncrypted() {
    return tls != null;
  }

  /** Whether the peer has proved only that it is a read-only host; false without encryption. */
  boolean isOfReadOnlyHost() {
    return tls != null && tls.isOfReadOnlyHost();
  }

  /**
   * Continues the TLS handshake with what has arrived. Returns whether the stream can be used; if
   * not, the caller waits for input and tries again.
   *
   * @throws RejectedHandshakeException if the client knows why the server does not serve it
   * @throws IOException if the handshake has failed
   */
  boolean handshake() throws IOException {
    return tls == null || tls.handshake();
  }

  /**
   * Sends the pieces of a message, as sendmsg(2) does.
   *
   * @param message a struct msghdr. After EAGAIN, the next call must begin with the same pieces
   */
  long send(long message) {
    if (tls != null) {
      return tls.send(RawMemory.getLong(message + 16), RawMemory.getLong(message + 24));
    }
    long bytes = C.sendmsg(socket, message, LibC.MSG_DONTWAIT | LibC.MSG_NOSIGNAL);
    return bytes < 0 ? -LibC.errno() : bytes;
  }

  long receive(long buffer, int bytes) {
    if (tls != null) {
      return tls.receive(buffer, bytes);
    }
    long n = C.recv(socket, buffer, bytes, 0);
    return n < 0 ? -LibC.errno() : n;
  }

  /** Receives into several pieces, as readv(2) does. */
  long scatter(long pieces, int count) {
    if (tls != null) {
      return tls.scatter(pieces, count);
    }
    long n = C.readv(socket, pieces, count);
    return n < 0 ? -LibC.errno() : n;
  }

  /**
   * Whether there are bytes to receive that have left the socket. Nobody must wait for the socket
   * then.
   */
  boolean holdsBytes() {
    return tls != null && tls.holdsBytes();
  }

  /**
   * Sends a short message on a new connection, whose buffer is empty. Returns whether all of it was
   * sent.
   */
  boolean sendAll(byte[] message) {
    return tls == null ? TcpSocket.sendAll(socket, message) : tls.sendAll(message);
  }

  /** Closes the socket. No thread may use the stream any more. */
  void close() {
    C.close(socket);
    free();
  }

  /** The same, but the peer sees a failure. */
  void reset() {
    TcpSocket.reset(socket);
    free();
  }

  private void free() {
    if (tls != null) {
      tls.free();
    }
  }
}
