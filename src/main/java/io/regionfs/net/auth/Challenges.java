package io.regionfs.net.auth;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.TreeSet;
import java.util.function.LongSupplier;

/**
 * The challenges of a server. A challenge is computed from its number, the client's address and a
 * random key of this object. So the server remembers nothing for clients that have not answered.
 * Each challenge is good for one answer, within some seconds, from the address that asked for it.
 */
final class Challenges {
  /** How long a client may take to answer. */
  static final Duration VALIDITY = Duration.ofSeconds(10);

  private static final int COUNTER_BITS = 20;

  private final byte[] key = new byte[32];
  private final LongSupplier nanoTime;
  private final long start;

  /** Numbers whose challenge has been answered correctly, as long as they would be valid. */
  @GuardedBy("this")
  private final TreeSet<Long> answered = new TreeSet<>();

  @GuardedBy("this")
  private long last;

  Challenges(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    start = nanoTime.getAsLong();
    new SecureRandom().nextBytes(key);
  }

  /** A new number. It has the time in its upper bits, so numbers are in the order of time. */
  synchronized long next() {
    last = Math.max(last + 1, earliest(0));
    return last;
  }

  /** The smallest number that can have been given this long ago. */
  private long earliest(long nanosAgo) {
    return ((nanoTime.getAsLong() - start - nanosAgo) / 1_000_000) << COUNTER_BITS;
  }

  byte[] of(long number, InetAddress client) {
    byte[] text = ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    return Proofs.shortened(Proofs.mac(key, text, client.getAddress()));
  }

  /** Whether an answer to this challenge can still be accepted. */
  synchronized boolean isOpen(long number) {
    return number <= last && number >= earliest(VALIDITY.toNanos()) && !answered.contains(number);
  }

  /** Accepts the correct answer to a challenge; false if it came too late or for a second time. */
  synchronized boolean close(long number) {
    answered.headSet(earliest(VALIDITY.toNanos())).clear();
    return isOpen(number) && answered.add(number);
  }
}
