package io.regionfs.metadata.server.raft;

import java.net.InetSocketAddress;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs once why a replica refuses this one, although the engine connects again every second. */
final class LogRefusals {
  private static final Logger LOG = LoggerFactory.getLogger(LogRefusals.class);

  private final Set<String> logged = ConcurrentHashMap.newKeySet();

  void report(InetSocketAddress server, String why) {
    if (logged.add(server + " " + why)) {
      LOG.warn("No connection for the log to the replica at {}: {}", server, why);
    }
  }
}
