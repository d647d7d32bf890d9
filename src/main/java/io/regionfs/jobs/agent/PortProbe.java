package io.regionfs.jobs.agent;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.client.Addresses;
import io.regionfs.client.PortClaim;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;

/**
 * Claims the ports of a host while the agent lives, and listens there until its processes start.
 * Other agents connect to them, so a firewall or a wrong network is found before anything runs. A
 * host has the same ports on all of its links. The failure of its first link is thrown; that of a
 * further link is part of the answer.
 */
final class PortProbe {
  private final List<PortClaim> claims = new ArrayList<>();
  private final List<LinkProbe> links = new CopyOnWriteArrayList<>();

  /** Gives up the ports of an earlier call. */
  synchronized AgentCall.Ports listen(AgentCall.Listen request)
      throws IOException, InterruptedException {
    release();
    dropClaims();
    List<InetAddress> addresses = parse(request.ip(), request.furtherIps());
    int node = claim(addresses, Addresses.DEFAULT_PORT);
    int replica = claim(addresses, node + 2);
    RdmaOptions rdma = request.rdma();
    ProbedDevices devices =
        rdma == null ? null : new ProbedDevices(rdma, addresses, request.hosts());
    AgentCall.LentToken first = open(addresses.get(0), request.token(), node, replica, devices);
    List<AgentCall.FurtherLink> further = new ArrayList<>();
    for (InetAddress address : addresses.subList(1, addresses.size())) {
      try {
        AgentCall.LentToken lent = open(address, request.token(), node, replica, devices);
        further.add(new AgentCall.FurtherLink(lent, ""));
      } catch (IOException e) {
        String failure =
            "cannot listen at %s: %s".formatted(address.getHostAddress(), e.getMessage());
        further.add(new AgentCall.FurtherLink(null, failure));
      }
    }
    return new AgentCall.Ports(node, replica, first, further);
  }

  private AgentCall.@Nullable LentToken open(
      InetAddress address, String token, int node, int replica, @Nullable ProbedDevices devices)
      throws IOException {
    LinkProbe link = new LinkProbe(address, token);
    links.add(link);
    return link.listen(node, replica, devices == null ? null : devices.at(address));
  }

  private static List<InetAddress> parse(String first, List<String> further) throws IOException {
    List<InetAddress> addresses = new ArrayList<>(List.of(InetAddress.getByName(first)));
    for (String ip : further) {
      addresses.add(InetAddress.getByName(ip));
    }
    return addresses;
  }

  /** Leaves out further addresses at which the host cannot listen at all. */
  private int claim(List<InetAddress> addresses, int from) {
    InetAddress first = addresses.get(0);
    List<PortClaim> made =
        PortClaim.from(
            addresses.stream()
                .filter(one -> one.equals(first) || Addresses.isFree(one, 0))
                .toList(),
            from);
    if (made.isEmpty()) {
      throw new CommandException(
          "no free ports at %s from %d on: choose another --network"
              .formatted(first.getHostAddress(), from));
    }
    claims.addAll(made);
    return made.get(0).port();
  }

  synchronized void dropClaims() {
    claims.forEach(PortClaim::close);
    claims.clear();
  }

  /** For a replica on a member. The node's ports are left out, because it may be restarting. */
  synchronized String freeAddress(ClusterPlan.Member member) throws IOException {
    dropClaims(); // the processes that needed them have started
    List<InetAddress> addresses = parse(member.ip(), member.furtherIps());
    int port = claim(addresses, Addresses.DEFAULT_PORT);
    return ClusterPlan.socket(
        member.ip(), port == member.port() ? claim(addresses, port + 2) : port);
  }

  /**
   * Tries all links at once, so the time-outs of dead ones do not add up.
   *
   * @throws CommandException naming the first peer that does not answer on the first link
   */
  AgentCall.Reached reach(AgentCall.Reach request) throws InterruptedException {
    List<LinkProbe> open = List.copyOf(links);
    List<FutureTask<String>> attempts = new ArrayList<>();
    for (int link = 0; link < open.size(); link++) {
      LinkProbe probe = open.get(link);
      List<AgentCall.Peer> peers = link == 0 ? request.peers() : request.further().get(link - 1);
      FutureTask<String> attempt = new FutureTask<>(() -> failureOf(probe, peers));
      attempts.add(attempt);
      var _ = DaemonThreads.start(attempt, "link-probe");
    }
    List<String> failures = new ArrayList<>();
    for (FutureTask<String> attempt : attempts) {
      try {
        failures.add(attempt.get()); // each step of a probe has a deadline
      } catch (ExecutionException e) {
        throw new IllegalStateException("the probe of a link has crashed", e.getCause());
      }
    }
    if (!failures.get(0).isEmpty()) {
      throw new CommandException(failures.get(0));
    }
    return new AgentCall.Reached(List.copyOf(failures.subList(1, failures.size())));
  }

  private static String failureOf(LinkProbe link, List<AgentCall.Peer> peers)
      throws InterruptedException {
    try {
      link.reach(peers);
      return "";
    } catch (CommandException e) {
      return String.valueOf(e.getMessage());
    }
  }

  synchronized void release() throws IOException, InterruptedException {
    for (LinkProbe link : links) {
      link.close();
    }
    links.clear();
  }
}
