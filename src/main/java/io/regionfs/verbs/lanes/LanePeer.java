package io.regionfs.verbs.lanes;

import io.regionfs.verbs.Connection;
import io.regionfs.verbs.MemoryAlias;
import io.regionfs.verbs.TransferException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What lanes need of the process at their other end. Its answers take a call each. */
public interface LanePeer {
  /** Where it accepts lanes, by link. */
  List<InetSocketAddress> addresses();

  /**
   * Makes sure that this very process has accepted the lane, and will fence it with this host's
   * other connections. Returns whether the lane needs an {@link #alias} of each key.
   */
  boolean admit(Connection lane, Duration deadline) throws TransferException, InterruptedException;

  /** Null if the key is withdrawn. */
  @Nullable MemoryAlias alias(Connection lane, int key, Duration deadline)
      throws TransferException, InterruptedException;
}
