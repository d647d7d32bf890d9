package io.regionfs.net.verbs.lanes;

import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.MemoryAlias;
import io.regionfs.net.verbs.TransferException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What lanes need of the process at their other end. Its answers take a call each. */
public interface LanePeer {
  /** Where it accepts lanes, by link. */
  List<InetSocketAddress> addresses();

  /** False while the link is known or suspected to fail. Makes no call. */
  boolean isUsable(int link);

  /** Whether the link carries full frames in both directions. */
  boolean confirm(int link) throws InterruptedException;

  /** A lane over the link has failed, or could not be opened. Makes no call. */
  void onFailure(int link, boolean hasTransferTimedOut);

  /** The answer to a new lane. */
  enum Admission {
    ADMITTED,
    /** Admitted, and the lane needs an {@link #alias} of each key. */
    WITH_ALIASES,
    REFUSED
  }

  /**
   * Makes sure that this very process has accepted the lane, and will fence it with this host's
   * other connections.
   *
   * @param isOptional whether the peer may refuse the lane
   */
  Admission admit(Connection lane, boolean isOptional, Duration deadline)
      throws TransferException, InterruptedException;

  /** Null if the key is withdrawn. */
  @Nullable MemoryAlias alias(Connection lane, int key, Duration deadline)
      throws TransferException, InterruptedException;
}
