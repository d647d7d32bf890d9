package io.regionfs.daemon;

import io.regionfs.admin.CommandException;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.monitor.ActivityReport;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The commands that a running node answers. */
record NodeCommands(
    StatusReport status,
    ActivityReport activity,
    RegionReporter regions,
    QuotaControl quotas,
    TreeControl tree,
    MoveControl moves,
    List<InetSocketAddress> replicas,
    NodeOptions options)
    implements ControlServer.Commands {
  @Override
  public Map<String, @Nullable Object> answer(
      String command, Map<String, @Nullable Object> request) {
    return switch (command) {
      case "status" -> status.now();
      case "activity" -> activity.now(request);
      case "region" -> regions.report(request.get("inode"));
      case "check-copies" -> regions.checkCopies(request);
      case "quota-set" -> quotas.set(request);
      case "quota-list" -> quotas.list();
      case "quota-check" -> quotas.check(Boolean.TRUE.equals(request.get("repair")));
      case "tree" -> tree.list(request);
      case "missing" -> tree.missing(request);
      case "hosts" -> tree.hosts();
      case "move" -> moves.move(request);
      case "drain" -> moves.drain(request);
      case "host-forget" -> tree.forget(request);
      case "replicas" -> service();
      default -> throw new CommandException("this node knows no command " + command);
    };
  }

  /** Where the metadata service is, and how this node reaches it. The secret is only named. */
  private Map<String, @Nullable Object> service() {
    Map<String, @Nullable Object> answer = new HashMap<>();
    answer.put("addresses", replicas.stream().map(Addresses::text).toList());
    answer.put("secretFile", Objects.toString(options.secretFile(), null));
    answer.put("encrypts", options.fabric().encrypts());
    answer.put("fabric", options.fabric().wish().name());
    answer.put("rdmaDevice", Objects.toString(options.fabric().device(), null));
    return answer;
  }
}
