package io.regionfs.metadata.server.leases;

import java.util.HashMap;
import java.util.Map;

/** The {@link Outbox} of each node to which something is due. */
final class Outboxes {
  private final Outbox.Context context;
  private final Map<Integer, Outbox> byNode = new HashMap<>();

  Outboxes(Outbox.Context context) {
    this.context = context;
  }

  /** To be used within the present event. */
  Outbox of(int node) {
    return byNode.computeIfAbsent(node, key -> new Outbox(node, context, () -> byNode.remove(key)));
  }
}
