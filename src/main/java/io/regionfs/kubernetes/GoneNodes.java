package io.regionfs.kubernetes;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.ControlCommand;
import io.regionfs.admin.HostMessages;
import io.regionfs.csi.HostMount;
import io.regionfs.csi.InlineVolumes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forgets the hosts that are down and whose Node objects were deleted. Of the drivers whose hosts
 * are up, the first by name does it.
 */
record GoneNodes(Api api, HostMount mount, InlineVolumes inline) {
  private static final Logger LOG = LoggerFactory.getLogger(GoneNodes.class);

  /**
   * @throws CommandException if a host stays, because files of claims depend on it
   */
  void step() throws IOException {
    Map<String, Boolean> alive = new TreeMap<>();
    mount
        .control()
        .get()
        .ask(ControlCommand.HOSTS)
        .hosts()
        .forEach(host -> alive.merge(host.name(), host.alive(), Boolean::logicalOr));
    List<String> hosts = inline.hosts();
    if (hosts.stream()
        .anyMatch(host -> alive.getOrDefault(host, false) && host.compareTo(mount.host()) < 0)) {
      return;
    }
    List<String> refusals = new ArrayList<>();
    for (String host : hosts) {
      if (!alive.getOrDefault(host, false) && !api.node(host).exists()) {
        try {
          forget(host, alive.containsKey(host));
        } catch (IOException | CommandException e) {
          refusals.add(host + " is gone: " + e.getMessage());
        }
      }
    }
    if (!refusals.isEmpty()) {
      throw new CommandException(String.join("; ", refusals));
    }
  }

  private void forget(String host, boolean listed) throws IOException {
    inline.deleteAllOf(host);
    if (listed) {
      var unused = mount.ask(ControlCommand.HOST_FORGET, new HostMessages.Forget(host));
    }
    inline.forget(host);
    LOG.info("Forgot {}, which is no node of Kubernetes any more", host);
  }
}
