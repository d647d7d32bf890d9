package io.regionfs.net.verbs.soft;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.MappedMemory;
import io.regionfs.net.auth.RefusalReason;
import io.regionfs.net.auth.tls.Encryption;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLEngineResult.Status;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Encrypts the bytes of a non-blocking socket. Its methods behave like the system calls that they
 * replace, so the connection works in the same way with and without it.
 *
 * <p>All bytes are copied between registered memory and buffers of this object. If a page cannot be
 * had, the copy fails with an error; the cipher would crash the process.
 */
final class TlsSession {
  private static final Logger LOG = LoggerFactory.getLogger(TlsSession.class);
  private static final LibC C = LibC.INSTANCE;

  private static final int RECORD_HEADER_BYTES = 5;
  private static final int PLAIN_BYTES = 16 << 10;

  /** The longest record with everything that TLS adds. */
  private static final int RECORD_BYTES = PLAIN_BYTES + 512;

  /** Records that one system call sends or receives. */
  private static final int RECORDS = 4;

  /** Enough for each message of a handshake, so that strangers cost little. */
  private static final int HANDSHAKE_BYTES = 4 << 10;

  private static final int FIRST_TYPE = 20;
  private static final int LAST_TYPE = 23;

  private final int socket;
  private final Encryption encryption;
  private final SSLEngine engine;
  private final boolean client;

  /** Received and not decrypted: between position and limit. */
  private ByteBuffer received = ByteBuffer.allocateDirect(HANDSHAKE_BYTES).limit(0);

  /** Decrypted and not taken: between position and limit. */
  private ByteBuffer decrypted = ByteBuffer.allocateDirect(HANDSHAKE_BYTES).limit(0);

  /** The next record, before encryption: from 0 to the position. */
  private ByteBuffer collected = ByteBuffer.allocateDirect(HANDSHAKE_BYTES);

  /** Encrypted and not sent: between position and limit. */
  private ByteBuffer encrypted = ByteBuffer.allocateDirect(HANDSHAKE_BYTES).limit(0);

  private boolean established;

  /** How many bytes of the caller {@link #encrypted} has. They count as sent when all of it is. */
  private long underWay;

  /** Why no more can be received, as a result of {@link #receive}; 1: more can be. */
  private long inputEnd = 1;

  TlsSession(int socket, Encryption encryption, boolean client) throws IOException {
    this.socket = socket;
    this.encryption = encryption;
    this.client = client;
    engine = client ? encryption.client() : encryption.server();
    engine.beginHandshake();
  }

  boolean isOfReadOnlyHost() {
    return encryption.isOfReadOnlyHost(engine);
  }

  boolean handshake() throws IOException {
    if (established) {
      return true;
    }
    try {
      return shakeHands();
    } catch (SSLException e) {
      LOG.debug("TLS handshake failed", e);
      sendAlert();
      if (client) {
        throw new RejectedHandshakeException(
            Handshake.reject(RefusalReason.WRONG_CERTIFICATE.message()));
      }
      throw e;
    }
  }

  private boolean shakeHands() throws IOException {
    encrypted.clear();
    while (true) {
      switch (engine.getHandshakeStatus()) {
        case NEED_TASK -> {
          engine.getDelegatedTask().run();
          unwrap(); // perhaps of nothing: only then does the engine use the result
        }
        case NEED_WRAP -> wrap();
        case NEED_UNWRAP, NEED_UNWRAP_AGAIN -> {
          boolean waits = !hasRecord();
          unwrap(); // without a record, this reports what is wrong with the peer's certificate
          if (waits && needsInput()) {
            sendHandshake();
            if (!receiveHandshake()) {
              return false;
            }
          }
        }
        default -> {
          sendHandshake();
          enlarge();
          established = true;
          return true;
        }
      }
    }
  }

  private boolean needsInput() {
    return engine.getHandshakeStatus() == HandshakeStatus.NEED_UNWRAP;
  }

  /** Returns whether something has arrived that may be TLS. */
  private boolean receiveHandshake() throws IOException {
    long n = fill();
    if (n == -Errno.EAGAIN.code() || n == -Errno.EINTR.code()) {
      return false;
    }
    if (n <= 0) {
      throw new EOFException("the peer hung up during the TLS handshake");
    }
    return !client || !speaksPlainly();
  }

  private void sendHandshake() throws IOException {
    encrypted.flip();
    int length = encrypted.remaining();
    if (length > 0 && flush() != 0) {
      throw new IOException("the peer does not read during the TLS handshake");
    }
    encrypted.clear();
  }

  /** The engine has written an alert, perhaps before it reported the failure. */
  private void sendAlert() {
    try {
      if (encrypted.position() == 0) {
        wrap();
      }
      sendHandshake();
    } catch (IOException e) {
      LOG.debug("The peer is not told why its handshake failed: {}", e.getMessage());
    }
  }

  /**
   * A server that does not encrypt answers with a message that is no TLS. Returns whether it is
   * such a message, which is not complete.
   */
  private boolean speaksPlainly() throws IOException {
    int type = received.get(received.position());
    if (type >= FIRST_TYPE && type <= LAST_TYPE) {
      return false;
    }
    if (received.remaining() < Handshake.BYTES) {
      return true;
    }
    byte[] message = new byte[Handshake.BYTES];
    received.get(message);
    throw new RejectedHandshakeException(Handshake.decode(message));
  }

  /** After the handshake, larger buffers save system calls. */
  private void enlarge() {
    received = enlarged(received, RECORDS * RECORD_BYTES);
    decrypted = enlarged(decrypted, RECORD_BYTES);
    encrypted = enlarged(encrypted.flip(), RECORDS * RECORD_BYTES);
    collected = enlarged(collected.flip(), PLAIN_BYTES).clear();
  }

  private static ByteBuffer enlarged(ByteBuffer small, int bytes) {
    ByteBuffer large = ByteBuffer.allocateDirect(bytes).put(small).flip();
    RawMemory.free(small);
    return large;
  }

  // Receiving.

  boolean holdsBytes() {
    return decrypted.hasRemaining() || hasRecord() || inputEnd != 1;
  }

  private boolean hasRecord() {
    int bytes = received.remaining();
    return bytes >= RECORD_HEADER_BYTES
        && bytes >= RECORD_HEADER_BYTES + (received.getShort(received.position() + 3) & 0xffff);
  }

  long receive(long buffer, int bytes) {
    return receive(buffer, bytes, true);
  }

  long scatter(long pieces, int count) {
    long taken = 0;
    for (int i = 0; i < count; i++) {
      long piece = pieces + 16L * i;
      int length = (int) RawMemory.getLong(piece + 8);
      long n = receive(RawMemory.getLong(piece), length, taken == 0);
      if (n <= 0) {
        return taken > 0 ? taken : n;
      }
      taken += n;
      if (n < length) {
        return taken;
      }
    }
    return taken;
  }

  /**
   * @param reads whether to read from the socket, once, if there is no complete record
   */
  private long receive(long buffer, int bytes, boolean reads) {
    int taken = 0;
    while (taken < bytes) {
      if (!decrypted.hasRemaining()) {
        long more = decrypt(reads && taken == 0);
        if (more <= 0) {
          return taken > 0 ? taken : more;
        }
      }
      int n = Math.min(bytes - taken, decrypted.remaining());
      if (!MappedMemory.copy(
          RawMemory.addressOf(decrypted) + decrypted.position(), buffer + taken, n)) {
        return taken > 0 ? taken : -Errno.EFAULT.code();
      }
      decrypted.position(decrypted.position() + n);
      taken += n;
    }
    return taken;
  }

  /** Decrypts a record. Returns a positive number, or why there is none. */
  private long decrypt(boolean reads) {
    if (inputEnd != 1) {
      return inputEnd;
    }
    if (reads && !hasRecord()) {
      long n = fill();
      if (n <= 0) {
        return n;
      }
    }
    while (hasRecord()) {
      try {
        if (unwrap().getStatus() == Status.CLOSED) {
          inputEnd = 0;
          return inputEnd;
        }
      } catch (SSLException e) {
        LOG.debug("The input of an encrypted connection ends", e);
        inputEnd = -Errno.EPROTO.code(); // not decryptable, or our certificate was refused
        return inputEnd;
      }
      if (decrypted.hasRemaining()) {
        return 1;
      }
    }
    return -Errno.EAGAIN.code();
  }

  private long fill() {
    received.compact();
    long n =
        C.recv(
            socket,
            RawMemory.addressOf(received) + received.position(),
            received.remaining(),
            LibC.MSG_DONTWAIT);
    int errno = n < 0 ? LibC.errno() : 0;
    received.position(received.position() + (int) Math.max(0, n)).flip();
    return n < 0 ? -errno : n;
  }

  private SSLEngineResult unwrap() throws SSLException {
    decrypted.clear();
    try {
      SSLEngineResult result = engine.unwrap(received, decrypted);
      if (result.getStatus() == Status.BUFFER_OVERFLOW
          || (result.getStatus() == Status.BUFFER_UNDERFLOW && hasRecord())) {
        throw new SSLException("unusable record: " + result.getStatus());
      }
      return result;
    } finally {
      decrypted.flip();
    }
  }

  // Sending.

  long send(long pieces, long count) {
    if (underWay == 0) {
      int errno = encrypt(pieces, count);
      if (errno != 0) {
        return -errno;
      }
    }
    int errno = flush();
    if (errno != 0) {
      return -errno;
    }
    long sent = underWay;
    underWay = 0;
    return sent;
  }

  /** Encrypts as many of the bytes as there is room for. Returns errno. */
  private int encrypt(long pieces, long count) {
    encrypted.clear();
    collected.clear();
    try {
      for (long i = 0; i < count; i++) {
        long from = RawMemory.getLong(pieces + 16 * i);
        long left = RawMemory.getLong(pieces + 16 * i + 8);
        while (left > 0 && encrypted.remaining() >= RECORD_BYTES) {
          int n = (int) Math.min(left, collected.remaining());
          if (!MappedMemory.copy(from, RawMemory.addressOf(collected) + collected.position(), n)) {
            return Errno.EFAULT.code();
          }
          collected.position(collected.position() + n);
          from += n;
          left -= n;
          underWay += n;
          if (!collected.hasRemaining()) {
            wrap();
          }
        }
      }
      if (collected.position() > 0) {
        wrap();
      }
      encrypted.flip();
      return 0;
    } catch (SSLException e) {
      LOG.warn("An encrypted connection ends: {}", e.getMessage());
      return Errno.EPROTO.code();
    }
  }

  /** Encrypts what is collected, as one record. */
  private void wrap() throws SSLException {
    collected.flip();
    SSLEngineResult result = engine.wrap(collected, encrypted);
    boolean all = !collected.hasRemaining();
    collected.clear();
    if (!all || result.getStatus() == Status.BUFFER_OVERFLOW) {
      throw new SSLException("cannot encrypt: " + result);
    }
  }

  /** Sends what is encrypted. Returns errno. */
  private int flush() {
    while (encrypted.hasRemaining()) {
      long from = RawMemory.addressOf(encrypted) + encrypted.position();
      long n = C.send(socket, from, encrypted.remaining(), LibC.MSG_DONTWAIT | LibC.MSG_NOSIGNAL);
      if (n < 0) {
        return LibC.errno();
      }
      encrypted.position(encrypted.position() + (int) n);
    }
    return 0;
  }

  boolean sendAll(byte[] message) {
    try {
      collected.clear().put(message);
      encrypted.clear();
      wrap();
      encrypted.flip();
      return flush() == 0;
    } catch (SSLException e) {
      LOG.debug("cannot encrypt", e);
      return false;
    }
  }

  void free() {
    Encryption.release(engine);
    RawMemory.free(received);
    RawMemory.free(decrypted);
    RawMemory.free(collected);
    RawMemory.free(encrypted);
  }
}
