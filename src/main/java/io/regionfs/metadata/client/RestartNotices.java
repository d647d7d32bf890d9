package io.regionfs.metadata.client;

import io.regionfs.base.model.FsException;
import io.regionfs.proto.Request;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the metadata service that a node's successor is starting. The service then keeps the node's
 * opens and locks beyond its lease, within a limit. Any process of its host may say so.
 *
 * @param key as in {@link Membership.Identity}
 */
public record RestartNotices(MetadataClient metadata, long key) {
  /** Between two notices. A quicker restart needs none. */
  public static final Duration PERIOD = Duration.ofSeconds(1);

  private static final Logger LOG = LoggerFactory.getLogger(RestartNotices.class);

  /** Gives up after one period. */
  public void send() {
    Request.Builder request = Request.newBuilder();
    request.getMembershipBuilder().setRestarting(key);
    try {
      metadata.calls().tryFor(request, PERIOD);
    } catch (FsException e) {
      LOG.debug("The lease is not extended", e);
    }
  }
}
