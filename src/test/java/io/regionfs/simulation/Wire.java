package io.regionfs.simulation;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/** One direction of a reliable connection. Packets keep their order, and wait at a cut. */
final class Wire {
  private static final long RESENT_AFTER = Duration.ofMillis(200).toNanos();

  private record Packet(long due, int bytes, Runnable arrival) {}

  private final Scheduler scheduler;
  private final Network network;
  private final SimulatedFabric from;
  private final SimulatedFabric to;
  private final Deque<Packet> packets = new ArrayDeque<>();
  private final int link;
  private boolean moving;

  /** When the bytes that were sent so far have left. */
  private long freeAt;

  Wire(SimulatedFabric from, SimulatedFabric to, int link) {
    this.link = link;
    this.scheduler = from.scheduler;
    this.network = from.network;
    this.from = from;
    this.to = to;
  }

  /** Later packets wait behind these bytes. */
  void occupy(int bytes) {
    freeAt = scheduler.now() + backlogNanos() + bytes * network.nanosPerByte;
  }

  private long backlogNanos() {
    return Math.max(0, freeAt - scheduler.now());
  }

  void send(Runnable arrival) {
    send(0, arrival);
  }

  /**
   * @param bytes of data in the packet, which waits at a link that is too narrow for them
   */
  void send(int bytes, Runnable arrival) {
    long delay = backlogNanos() + network.delayNanos(from.process.host, to.process.host);
    long due = scheduler.now() + delay + (network.losesPacket() ? RESENT_AFTER : 0);
    packets.add(new Packet(due, bytes, arrival));
    if (!moving) {
      moving = true;
      scheduler.after(delay, this::deliver);
    }
  }

  /** The kernel answers for a dead process. */
  boolean delivers() {
    boolean receives = to.process.isRunning() || to.process.isDead() || to.device.worksAlone();
    int bytes = packets.isEmpty() ? 0 : packets.element().bytes;
    return receives
        && network.passes(from.process.host, to.process.host, link)
        && network.carries(from.process.host, to.process.host, link, bytes);
  }

  private void deliver() {
    if (!packets.isEmpty() && packets.element().due <= scheduler.now() && delivers()) {
      packets.remove().arrival.run();
    }
    moving = !packets.isEmpty();
    if (moving) {
      long due = packets.element().due - scheduler.now();
      scheduler.after(
          delivers() ? due : scheduler.random.nextLong(2 * RESENT_AFTER), this::deliver);
    }
  }

  /** As when the next packet is lost again and again. */
  void stall(long nanos) {
    if (!packets.isEmpty()) {
      Packet next = packets.remove();
      packets.addFirst(new Packet(scheduler.now() + nanos, next.bytes, next.arrival));
    }
  }

  void discard() {
    packets.clear();
  }
}
