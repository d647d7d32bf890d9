package io.regionfs.net.auth;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs refused clients: once an hour for each address and reason, and no more than some of them. So
 * nobody can fill the disk by being refused.
 */
public final class RefusalLog {
  private static final Logger LOG = LoggerFactory.getLogger(RefusalLog.class);
  private static final long PERIOD_NANOS = TimeUnit.HOURS.toNanos(1);
  private static final int MOST = 64;

  private record Case(InetAddress client, RefusalReason reason) {}

  private final String connection;

  @GuardedBy("this")
  private final Map<Case, Long> logged = new HashMap<>();

  /**
   * @param connection what is refused, such as "a connection for CALLS"
   */
  public RefusalLog(String connection) {
    this.connection = connection;
  }

  public synchronized void refused(InetAddress client, RefusalReason reason) {
    Case refused = new Case(client, reason);
    if (logged.containsKey(refused) || logged.size() >= MOST) {
      long now = System.nanoTime();
      logged.values().removeIf(at -> now - at > PERIOD_NANOS);
    }
    if (logged.containsKey(refused) || logged.size() >= MOST) {
      return;
    }
    logged.put(refused, System.nanoTime());
    LOG.warn(
        "Refused {} {}: {} (logged once an hour{})",
        client.getHostAddress(),
        connection,
        reason.toServer(),
        logged.size() == MOST ? "; more clients are refused without a word" : "");
  }
}
