package io.regionfs.net.verbs.lanes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.net.verbs.Connection;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What the lanes of this host have carried, for each address of a peer. Thread-safe. */
public final class LaneTraffic {
  private static final Logger LOG = LoggerFactory.getLogger(LaneTraffic.class);

  /**
   * @param lanes that are open now
   * @param trouble why the last attempt to open a lane has failed; empty if it has not
   */
  public record Use(String peer, long lanes, long bytes, String trouble) {}

  private static final class Link {
    final List<Connection> lanes = new ArrayList<>();
    final LongAdder bytes = new LongAdder();
    String trouble = "";
  }

  @GuardedBy("this")
  private final Map<String, Link> links = new TreeMap<>();

  @GuardedBy("this")
  private Link link(InetSocketAddress peer) {
    return links.computeIfAbsent(SocketAddressText.of(peer), name -> new Link());
  }

  /** Returns the counter for the lane's bytes. */
  synchronized LongAdder onOpened(InetSocketAddress peer, Connection lane) {
    Link link = link(peer);
    link.lanes.removeIf(one -> !one.isOpen());
    link.lanes.add(lane);
    link.trouble = "";
    return link.bytes;
  }

  synchronized void onUnreachable(InetSocketAddress peer, String why) {
    Link link = link(peer);
    if (link.trouble.isEmpty()) {
      LOG.warn("Transfers go on without a lane to {}: {}", SocketAddressText.of(peer), why);
    }
    link.trouble = why;
  }

  public synchronized List<Use> now() {
    List<Use> all = new ArrayList<>();
    links.forEach((peer, link) ->
        all.add(
            new Use(
                peer,
                link.lanes.stream().filter(Connection::isOpen).count(),
                link.bytes.sum(),
                link.trouble)));
    return all;
  }
}
