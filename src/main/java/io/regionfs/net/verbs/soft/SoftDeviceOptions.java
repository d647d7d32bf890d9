package io.regionfs.net.verbs.soft;

import io.regionfs.net.auth.tls.Encryption;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Limits and behaviour of the software device.
 *
 * @param maxWorkRequests maximum length of a send or receive queue
 * @param maxSegments maximum number of scatter/gather entries of a work request
 * @param maxInlineBytes maximum number of inline bytes of a work request
 * @param maxCompletions maximum length of a completion queue
 * @param readDepth READs and atomics that one connection may have outstanding, in each direction
 * @param handshakeTimeout how long a connecting peer may take to send its request, and a listening
 *     one to accept
 * @param peerTimeout how long sent data may stay unacknowledged before the connection ends
 * @param encryption encrypts all connections; null: none is
 */
public record SoftDeviceOptions(
    int maxWorkRequests,
    int maxSegments,
    int maxInlineBytes,
    int maxCompletions,
    int readDepth,
    Duration handshakeTimeout,
    Duration peerTimeout,
    @Nullable Encryption encryption) {
  public SoftDeviceOptions {
    atLeastOne(maxWorkRequests, "maxWorkRequests");
    atLeastOne(maxSegments, "maxSegments");
    atLeastOne(maxCompletions, "maxCompletions");
    atLeastOne(readDepth, "readDepth");
    if (maxSegments > 32 || readDepth > 128 || maxInlineBytes < 0 || maxInlineBytes > 4096) {
      throw new IllegalArgumentException(
          "at most 32 segments, 128 outstanding reads, 4096 inline bytes");
    }
  }

  private static void atLeastOne(int value, String name) {
    if (value < 1) {
      throw new IllegalArgumentException(name + " must be positive: " + value);
    }
  }

  public static SoftDeviceOptions defaults() {
    return new SoftDeviceOptions(
        16384, 16, 512, 1 << 20, 16, Duration.ofSeconds(5), Duration.ofSeconds(10), null);
  }

  /** Encrypts all connections; null: none. */
  public SoftDeviceOptions withEncryption(@Nullable Encryption value) {
    return new SoftDeviceOptions(
        maxWorkRequests,
        maxSegments,
        maxInlineBytes,
        maxCompletions,
        readDepth,
        handshakeTimeout,
        peerTimeout,
        value);
  }
}
