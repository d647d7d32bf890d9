package io.regionfs.jobs;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.GenericMountOptions;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Gives the command of {@code run} a mount on a host that is not among the cluster's hosts, such as
 * a login host. The host joins the finished cluster, so it has no part in the choice of the network
 * or the device, and it stores no files.
 */
final class LocalMount {
  /** A node has to lend something. Pages are taken only when files need them. */
  private static final String MEMORY = "32M";

  /** Mount options that concern the hosts' memory, ports and devices. */
  private static final String OF_LENDERS =
      "(memory|memory-dir|huge-pages|keep-on-disk|disk.cache(.size)?|http|metrics-listen|rdma-device)(=.*)?";

  private final Agents agents;
  private final ClusterRequest options;
  private final Path mountPoint;
  private final boolean wasMounted;

  /** To be made before any host mounts. */
  LocalMount(Agents agents, ClusterRequest options, String mountPoint) {
    this.agents = agents;
    this.options = options;
    this.mountPoint = Path.of(mountPoint);
    this.wasMounted = isMounted();
  }

  private boolean isMounted() {
    MountTable mounts = MountTable.now();
    return mounts.isRegionFs(DefaultDirectories.mountPoint(mountPoint, mounts));
  }

  /** Returns the plan with this host. It may be in it already, under any of its names. */
  ClusterPlan ensure(ClusterPlan plan, String secret, Map<String, AgentCall.Examined> members)
      throws IOException, InterruptedException {
    if (!wasMounted && isMounted()) {
      return plan;
    }
    try {
      return join(plan, secret, members);
    } catch (CommandException e) {
      agents.reporter().say("" + e.getMessage());
      throw new CommandException(
          "the command would run on this host, which cannot mount %s: run it on one of the hosts, or give --no-local-mount if it uses the files only there"
              .formatted(mountPoint),
          e);
    }
  }

  private ClusterPlan join(ClusterPlan plan, String secret, Map<String, AgentCall.Examined> members)
      throws IOException, InterruptedException {
    if (wasMounted) {
      throw new CommandException("another RegionFS is mounted at " + mountPoint + " on this host");
    }
    String host = Addresses.hostName();
    if (plan.member(host).isPresent()) {
      throw new CommandException("the mount of " + host + " is in another mount namespace");
    }
    agents.check(agents.open(List.of(host)).failures());
    String step = "mounting on this host";
    Map<String, AgentCall.Examined> all = new LinkedHashMap<>(members);
    all.put(host, agents.one(step, host, AgentCall.EXAMINE, Agents.NOTHING));
    NetworkSearch.Found network = new NetworkSearch(agents, options, Optional.of(plan)).among(all);

    List<String> mountOptions =
        GenericMountOptions.split(plan.members().get(0).settings().options()).stream()
            .filter(word -> !word.replace('_', '-').matches(OF_LENDERS))
            .toList();
    List<ClusterPlan.Member> hosts = new ArrayList<>(plan.members());
    hosts.add(
        network.member(host, new ClusterPlan.MountSettings(MEMORY, "/dev/shm", mountOptions)));
    ClusterPlan whole = plan.with(hosts);
    agents.all(
        step, List.of(host), AgentCall.JOIN, own -> new AgentCall.Join(whole, secret, false));
    agents.all(step, List.of(host), AgentCall.MOUNT, own -> whole);
    agents.all(step, List.of(host), AgentCall.TAKE_NO_FILES, own -> Agents.NOTHING);
    return whole;
  }
}
