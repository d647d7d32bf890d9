package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.base.posix.RawMemory;
import java.security.SecureRandom;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A connection at the host that accepted it. Only the listener's thread uses it, except that any
 * thread may ask and say who made it, and mark its queue pair as failed.
 */
final class AcceptedConnection {
  private static final SecureRandom TICKETS = new SecureRandom();

  final RdmaCmId id;
  final long ticket = TICKETS.nextLong() | 1;

  /** Completes when the queue pair has been destroyed. */
  final CompletableFuture<Void> gone = new CompletableFuture<>();

  private final @Nullable ConnectRequestData introduction;
  private final int queuePair;
  private final HeartbeatTable pulses;
  private final long pulse;
  private final long patienceNanos;
  private volatile boolean failed;
  private volatile @Nullable Owner owner;
  private long lastCount;
  private long lastNanos = System.nanoTime();

  private record Owner(int node, long process) {}

  /**
   * @param introduction null if the peer is no RegionFS fabric
   * @param queuePair the number of its queue pair
   * @param pulses the table that has the pulse
   * @param pulse address of the word that the peer increments; 0 if it sends no heartbeat
   */
  AcceptedConnection(
      RdmaCmId id,
      @Nullable ConnectRequestData introduction,
      int queuePair,
      HeartbeatTable pulses,
      long pulse,
      HeartbeatTimes times) {
    this.id = id;
    this.introduction = introduction;
    this.queuePair = queuePair;
    this.pulses = pulses;
    this.pulse = pulse;
    this.patienceNanos = times.patience().toNanos();
  }

  int queuePair() {
    return queuePair;
  }

  /** Marks the queue pair as failed. The listener's thread then drops the connection. */
  void fail() {
    failed = true;
  }

  boolean hasFailed() {
    return failed;
  }

  void assign(int node, long process) {
    owner = new Owner(node, process);
  }

  boolean isOfOtherProcess(int node, long process) {
    Owner known = owner;
    return known != null && known.node == node && known.process != process;
  }

  /** Whether the fabric that owns {@code fences} made this connection. */
  boolean isFrom(FencedConnections fences) {
    return introduction != null && fences.made(introduction);
  }

  /** The queue pair must have been destroyed before. */
  void giveBackPulse() {
    pulses.giveBack(pulse);
  }

  boolean isEndedBy(ConnectRequestData other) {
    return introduction != null && other.ends(introduction);
  }

  /**
   * Whether the peer has not changed the pulse for too long. This must be called regularly, because
   * it compares the pulse with its value at the previous call.
   */
  boolean isLifeless() {
    if (pulse == 0) {
      return false;
    }
    long count = RawMemory.getLong(pulse);
    long now = System.nanoTime();
    if (count != lastCount) {
      lastCount = count;
      lastNanos = now;
    }
    return now - lastNanos > patienceNanos;
  }
}
