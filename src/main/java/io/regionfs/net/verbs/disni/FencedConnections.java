package io.regionfs.net.verbs.disni;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;

/**
 * The connections of this fabric that ended with work in flight, until their peer has been told.
 * Data of such a connection may still be in a socket buffer or in the network, and reach the peer's
 * memory at any later time. The next connection request therefore tells the peer to destroy the old
 * queue pair first.
 */
final class FencedConnections {
  private final long fabric = new SecureRandom().nextLong();

  @GuardedBy("this")
  private long lastNumber;

  @GuardedBy("this")
  private final Map<InetSocketAddress, TreeSet<Long>> ended = new HashMap<>();

  synchronized ConnectRequestData introduce(InetSocketAddress peer) {
    TreeSet<Long> numbers = ended.getOrDefault(peer, new TreeSet<>());
    long[] listed = numbers.stream().mapToLong(Long::longValue).toArray();
    return new ConnectRequestData(
        fabric, ++lastNumber, listed, listed.length > ConnectRequestData.MAX_ENDED);
  }

  /** Whether a connection request comes from this very fabric. */
  boolean made(ConnectRequestData introduction) {
    return introduction.fabric() == fabric;
  }

  synchronized void endedInFlight(InetSocketAddress peer, long number) {
    ended.computeIfAbsent(peer, address -> new TreeSet<>()).add(number);
  }

  /**
   * Forgets the connections that the request named. The peer has accepted the request, and has
   * dropped these connections before.
   */
  synchronized void told(InetSocketAddress peer, ConnectRequestData introduction) {
    TreeSet<Long> numbers = ended.get(peer);
    if (numbers != null) {
      for (long one : introduction.ended()) {
        numbers.remove(one);
      }
      if (numbers.isEmpty()) {
        ended.remove(peer);
      }
    }
  }
}
