package io.regionfs.base.threads;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * How many bytes may be under way to or from a distant server. The window grows while the rate
 * does: a request that has seen a new best rate sets it to a multiple of all bytes that arrived
 * meanwhile. Safe for use by many threads.
 */
public final class FlightWindow {
  /** What a sequential reader asks a bucket for at once. */
  public static final int REQUEST_BYTES = 16 << 20;

  private static final int GAIN = 3;
  private static final double BETTER = 1.1;

  /** After such a pause the link may be another, so the window starts again. */
  private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final LongSupplier nanos;
  private final long firstBytes;
  private final long mostBytes;

  @GuardedBy("this")
  private long windowBytes;

  @GuardedBy("this")
  private long flyingBytes;

  @GuardedBy("this")
  private long arrivedBytes;

  @GuardedBy("this")
  private double bestRate;

  @GuardedBy("this")
  private long usedNanos;

  private FlightWindow(LongSupplier nanos, long firstBytes, long mostBytes) {
    this.nanos = nanos;
    this.firstBytes = firstBytes;
    this.mostBytes = mostBytes;
    this.windowBytes = firstBytes;
  }

  /** Grows to one request for each processor, within 256 MiB and 1 GiB, from a quarter of that. */
  public static FlightWindow ofHost(int processors, LongSupplier nanos) {
    return between(mostOfHost(processors) / 4, mostOfHost(processors), nanos);
  }

  public static long mostOfHost(int processors) {
    return (long) Math.max(16, Math.min(64, processors)) * REQUEST_BYTES;
  }

  public static FlightWindow between(long firstBytes, long mostBytes, LongSupplier nanos) {
    return new FlightWindow(nanos, firstBytes, mostBytes);
  }

  public static FlightWindow unlimited() {
    return new FlightWindow(() -> 0, Long.MAX_VALUE, Long.MAX_VALUE);
  }

  public synchronized long bytes() {
    return windowBytes;
  }

  public synchronized boolean hasRoom(long bytes) {
    return flyingBytes + bytes <= windowBytes;
  }

  /** Counts a request, also beyond the window: somebody may be waiting for it. */
  public synchronized Flight begin(long bytes) {
    long now = nanos.getAsLong();
    if (flyingBytes == 0 && now - usedNanos > IDLE_NANOS) {
      windowBytes = firstBytes;
      bestRate = 0;
    }
    flyingBytes += bytes;
    return new Flight(bytes, now, arrivedBytes);
  }

  public synchronized void onArrived(long bytes) {
    arrivedBytes += bytes;
  }

  private synchronized void resize(Flight flight, long bytes) {
    flyingBytes += bytes - flight.bytes;
    flight.bytes = bytes;
  }

  private synchronized void end(Flight flight) {
    usedNanos = nanos.getAsLong();
    long arrived = arrivedBytes - flight.arrivedBefore;
    double rate = (double) arrived / Math.max(1, usedNanos - flight.beganNanos);
    // A short request may see only a burst, whose rate no window could reach.
    if (flight.bytes > 0 && GAIN * arrived > windowBytes && rate > BETTER * bestRate) {
      bestRate = rate;
      windowBytes = Math.min(mostBytes, GAIN * arrived);
    }
    resize(flight, 0);
  }

  /** One request's share of the window. */
  public final class Flight {
    private final long beganNanos;
    private final long arrivedBefore;
    private long bytes;

    private Flight(long bytes, long beganNanos, long arrivedBefore) {
      this.bytes = bytes;
      this.beganNanos = beganNanos;
      this.arrivedBefore = arrivedBefore;
    }

    public void resize(long newBytes) {
      FlightWindow.this.resize(this, newBytes);
    }

    /** May be called twice. */
    public void end() {
      FlightWindow.this.end(this);
    }
  }
}
