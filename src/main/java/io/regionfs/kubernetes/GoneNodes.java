package io.regionfs.kubernetes;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.kubernetes.csi.HostMount;
import io.regionfs.kubernetes.csi.InlineVolumes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forgets the hosts that are down and whose Node objects were deleted or made anew. Of the drivers
 * whose hosts are up, the first by name does it.
 */
record GoneNodes(Api api, HostMount mount, InlineVolumes inline) {
  private static final Logger LOG = LoggerFactory.getLogger(GoneNodes.class);

  /**
   * @throws CommandException if a host stays, because files of claims depend on it
   */
  void step() throws IOException {
    Set<String> up = new HashSet<>();
    Set<String> down = new HashSet<>();
    mount.hosts().forEach(host -> (host.alive() ? up : down).add(host.name()));
    List<String> hosts = inline.hosts();
    if (hosts.stream().anyMatch(host -> up.contains(host) && host.compareTo(mount.host()) < 0)) {
      return;
    }
    List<String> refusals = new ArrayList<>();
    for (String host : hosts) {
      try {
        if (up.contains(host) && down.contains(host)) {
          var _ = mount.ask(ControlCommand.HOST_FORGET, new HostMessages.Forget(host));
          LOG.info("Forgot the earlier host named {}", host);
        } else if (!up.contains(host) && !api.node(host).exists()) {
          forget(host, down.contains(host));
        }
      } catch (IOException | CommandException e) {
        refusals.add(host + " cannot be forgotten: " + e.getMessage());
      }
    }
    if (!refusals.isEmpty()) {
      throw new CommandException(String.join("; ", refusals));
    }
  }

  private void forget(String host, boolean listed) throws IOException {
    inline.deleteAllOf(host);
    if (listed) {
      var _ = mount.ask(ControlCommand.HOST_FORGET, new HostMessages.Forget(host));
    }
    inline.forget(host);
    LOG.info("Forgot {}, which is no node of Kubernetes any more", host);
  }
}
