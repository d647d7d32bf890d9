package io.regionfs.net.verbs.disni;

import java.time.Duration;

/**
 * The times after which the hosts of a connection notice that the other one has vanished. Reliable
 * connections have no keep-alive, so nothing else tells them.
 *
 * @param period between two heartbeats of the host that opened the connection
 * @param answer how long that host waits for the answer to a heartbeat before it closes the
 *     connection
 * @param patience how long the host that accepted the connection waits for a heartbeat before it
 *     drops the connection. This is less than the 10 s of a node's lease, so that the transfers of
 *     a dead node end before its lease does
 */
record HeartbeatTimes(Duration period, Duration answer, Duration patience) {
  static final HeartbeatTimes DEFAULT =
      new HeartbeatTimes(Duration.ofSeconds(1), Duration.ofSeconds(4), Duration.ofSeconds(8));
}
