package io.regionfs.verbs.lanes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.threads.Environment;
import io.regionfs.verbs.Connection;
import io.regionfs.verbs.TransferException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The lanes to one peer. The first one is there from the beginning. The others are opened in the
 * background when a transfer could use them, so no transfer waits for a dead link. Thread-safe.
 */
public final class LaneSet {
  private static final Duration OPENING = Duration.ofSeconds(2);
  private static final Duration BETWEEN_ATTEMPTS = Duration.ofSeconds(2);

  final Environment environment;
  final LanedFabric fabric;
  final Lane first;
  private final LanePeer peer;

  @GuardedBy("this")
  private final @Nullable Lane[] lanes;

  /** Whether the lane is being opened, or must not be yet. */
  @GuardedBy("this")
  private final boolean[] blocked;

  @GuardedBy("this")
  private final List<Long> tickets = new ArrayList<>();

  @GuardedBy("this")
  private boolean closed;

  /**
   * The connection that carries all small operations.
   *
   * @param needsAliases as {@link LanePeer#admit} returns it
   */
  public record First(Connection connection, int link, boolean needsAliases) {}

  public LaneSet(Environment environment, LanedFabric fabric, LanePeer peer, First given) {
    this.environment = environment;
    this.fabric = fabric;
    this.peer = peer;
    first = new Lane(fabric, peer, given.link, given.connection, given.needsAliases);
    lanes = new Lane[fabric.options().lanes()];
    lanes[first.number] = first;
    tickets.add(given.connection.ticket());
    blocked = new boolean[lanes.length];
    for (int number = 0; number < lanes.length; number++) {
      blocked[number] = linkOf(number) >= peer.addresses().size();
    }
  }

  private int linkOf(int number) {
    return number % fabric.options().links();
  }

  /**
   * Adds at most so many open lanes to an empty list, and begins to open those that are missing.
   */
  synchronized void choose(int most, List<Lane> chosen) {
    if (closed || !first.connection.isOpen()) {
      chosen.add(first);
      return;
    }
    for (int number = 0; number < lanes.length && chosen.size() < most; number++) {
      Lane lane = lanes[number];
      if (lane != null && (number == first.number || lane.connection.isOpen())) {
        chosen.add(lane);
      } else if (!blocked[number]) {
        blocked[number] = true;
        int missing = number;
        environment.execute(() -> open(missing));
      }
    }
  }

  private void open(int number) {
    InetSocketAddress address = peer.addresses().get(linkOf(number));
    Connection made = null;
    try {
      made = fabric.connect(linkOf(number), address, OPENING);
      if (keep(new Lane(fabric, peer, number, made, peer.admit(made, OPENING)))) {
        made = null;
      }
    } catch (TransferException e) {
      if (first.connection.isOpen()) {
        fabric.traffic().onUnreachable(address, String.valueOf(e.getMessage()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      if (made != null) {
        made.close();
      }
    }
    environment.schedule(BETWEEN_ATTEMPTS, () -> unblock(number));
  }

  private synchronized boolean keep(Lane lane) {
    if (!closed) {
      lanes[lane.number] = lane;
      tickets.add(lane.connection.ticket());
    }
    return !closed;
  }

  private synchronized void unblock(int number) {
    blocked[number] = false;
  }

  /** Of all lanes that may ever have carried bytes. The list is final once they are closed. */
  public synchronized List<Long> tickets() {
    return List.copyOf(tickets);
  }

  void close() {
    List<Lane> all;
    synchronized (this) {
      closed = true;
      all = Arrays.stream(lanes).filter(Objects::nonNull).toList();
    }
    first.connection.close();
    all.forEach(lane -> lane.connection.close());
  }
}
