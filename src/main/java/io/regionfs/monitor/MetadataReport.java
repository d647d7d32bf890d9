package io.regionfs.monitor;

import io.regionfs.admin.HostMessages;
import io.regionfs.admin.ReplicaCalls;
import io.regionfs.client.Addresses;
import io.regionfs.meta.Metadata;
import io.regionfs.model.FsException;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.rpc.RpcTransport;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Describes the metadata service and the cluster, for a node's status. If the service does not
 * answer soon, the report says so.
 */
public final class MetadataReport {
  private final RpcTransport transport;
  private final List<InetSocketAddress> addresses;
  private final Metadata impatient;

  /**
   * @param addresses the addresses of replicas
   * @param impatient a client that fails soon instead of waiting until the service answers
   */
  public MetadataReport(
      RpcTransport transport, List<InetSocketAddress> addresses, Metadata impatient) {
    this.transport = transport;
    this.addresses = List.copyOf(addresses);
    this.impatient = impatient;
  }

  /**
   * Adds what the service answers.
   *
   * @param metadata the part of {@code status} about the service
   * @param capacity the part about memory
   */
  public void addTo(
      Map<String, @Nullable Object> metadata,
      Map<String, @Nullable Object> status,
      Map<String, @Nullable Object> capacity) {
    try {
      Metadata.ServiceReport service = impatient.service();
      Metadata.Space space = impatient.space();
      status.put("nodes", impatient.nodes().stream().map(HostMessages.Host::of).toList());
      capacity.put("clusterBytes", space.capacityBytes());
      capacity.put("clusterUsedBytes", space.usedBytes());
      metadata.put("reachable", true);
      metadata.put("leader", service.leader());
      metadata.put("inodes", service.inodes());
      metadata.put("commands", service.commands());
      metadata.put("queries", service.queries());
      metadata.put("locks", service.locks());
      metadata.put("uptimeSeconds", service.uptimeSeconds());
    } catch (FsException e) {
      status.put("nodes", List.of());
      metadata.put("reachable", false);
      metadata.put("error", e.getMessage());
    }
    addReplicas(metadata);
  }

  private void addReplicas(Map<String, @Nullable Object> metadata) {
    List<ReplicaCalls.Answer> answers;
    try (ReplicaCalls replicas = new ReplicaCalls(transport, addresses)) {
      answers = replicas.status();
    }
    List<Map<String, @Nullable Object>> list = new ArrayList<>();
    List<String> trouble = new ArrayList<>();
    long term = 0;
    for (ReplicaCalls.Answer answer : answers) {
      AdministrationReply reply = answer.reply();
      Map<String, @Nullable Object> one = new LinkedHashMap<>();
      one.put("id", (long) answer.id());
      one.put("address", Addresses.text(answer.address()));
      one.put("reachable", reply != null);
      one.put("leads", answer.leads());
      list.add(one);
      String wrong = reply == null ? "does not answer" : reply.getTrouble();
      if (!wrong.isEmpty()) {
        trouble.add("replica " + answer.id() + " " + wrong);
      }
      term = Math.max(term, reply == null ? 0 : reply.getTerm());
    }
    metadata.put("term", term);
    metadata.put("replicas", list);
    metadata.put("trouble", String.join("; ", trouble));
  }
}
