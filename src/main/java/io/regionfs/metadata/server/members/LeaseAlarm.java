package io.regionfs.metadata.server.members;

import io.regionfs.metadata.server.term.Alarm;
import io.regionfs.metadata.server.term.TermEventLoop;
import java.time.Duration;

/**
 * Has the owner of leases of one length look for those that have ended. It first looks when a lease
 * is half over, and then ten times a lease. So it notices if this process was stopped for half a
 * lease: renewals may then have arrived that it has not read yet.
 */
final class LeaseAlarm {
  private static final int LOOKS_PER_LEASE = 10;

  private final TermEventLoop term;
  private final long leaseNanos;
  private final Alarm alarm;

  /**
   * @param look has to {@link #watch} the leases that are left
   */
  LeaseAlarm(TermEventLoop term, Duration lease, Runnable look) {
    this.term = term;
    this.leaseNanos = lease.toNanos();
    this.alarm = new Alarm(term, look);
  }

  /** Takes the start of a lease, by {@link TermEventLoop#now}. */
  void watch(long start) {
    long untilHalf = start + leaseNanos / 2 - term.now();
    alarm.setWithin(Duration.ofNanos(untilHalf > 0 ? untilHalf : leaseNanos / LOOKS_PER_LEASE));
  }

  boolean isSet() {
    return alarm.isSet();
  }

  /** For the look, before it watches anything: whether all leases have to start again. */
  boolean wasStopped() {
    return alarm.lateNanos() > leaseNanos / 2 - leaseNanos / LOOKS_PER_LEASE;
  }
}
