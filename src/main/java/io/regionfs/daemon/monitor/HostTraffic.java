package io.regionfs.daemon.monitor;

import io.regionfs.daemon.monitor.activity.ClusterActivity;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of file data that each host receives and sends per second. Only the host that starts a
 * one-sided transfer can count it, so each transfer is added to both of its ends here.
 */
final class HostTraffic {
  private final Map<Integer, Double> received = new HashMap<>();
  private final Map<Integer, Double> sent = new HashMap<>();

  HostTraffic(List<ClusterActivity.Host> hosts) {
    for (ClusterActivity.Host host : hosts) {
      if (host.activity() != null) {
        int self = host.node().id().value();
        host.activity()
            .getNow()
            .getTransfersMap()
            .forEach((other, rates) -> {
              add(other, self, rates.getReadBytes());
              add(self, other, rates.getWrittenBytes());
            });
      }
    }
  }

  private void add(int from, int to, double bytes) {
    sent.merge(from, bytes, Double::sum);
    received.merge(to, bytes, Double::sum);
  }

  /** Null if the host does not count its transfers, as for {@link #sentBy}. */
  @Nullable Long receivedBy(ClusterActivity.Host host) {
    return of(host, received);
  }

  @Nullable Long sentBy(ClusterActivity.Host host) {
    return of(host, sent);
  }

  private static @Nullable Long of(ClusterActivity.Host host, Map<Integer, Double> rates) {
    return host.activity() != null && host.activity().getNow().hasTransferredBytes()
        ? Math.round(rates.getOrDefault(host.node().id().value(), 0.0))
        : null;
  }
}
