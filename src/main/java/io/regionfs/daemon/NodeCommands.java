package io.regionfs.daemon;

import io.regionfs.admin.ControlCommand;
import io.regionfs.admin.ControlServer;
import io.regionfs.admin.HostMessages;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.monitor.ActivityReport;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;

/** The commands that a running node answers. */
record NodeCommands(
    StatusReport status,
    ActivityReport activity,
    RegionReporter regions,
    QuotaControl quotas,
    TreeControl tree,
    MoveControl moves,
    List<InetSocketAddress> replicas,
    NodeOptions options) {
  List<ControlServer.Handler<?, ?>> handlers() {
    return List.of(
        on(ControlCommand.STATUS, unused -> status.now()),
        on(ControlCommand.ACTIVITY, activity::now),
        on(ControlCommand.REGION, regions::report),
        on(ControlCommand.CHECK_COPIES, regions::checkCopies),
        on(ControlCommand.QUOTA_SET, quotas::set),
        on(ControlCommand.QUOTA_LIST, unused -> quotas.list()),
        on(ControlCommand.QUOTA_CHECK, quotas::check),
        on(ControlCommand.TREE, tree::list),
        on(ControlCommand.MISSING, tree::missing),
        on(ControlCommand.HOSTS, unused -> tree.hosts()),
        on(ControlCommand.HOST_FORGET, tree::forget),
        on(ControlCommand.MOVE, moves::move),
        on(ControlCommand.DRAIN, moves::drain),
        on(ControlCommand.REPLICAS, unused -> service()));
  }

  private static <Q, R> ControlServer.Handler<Q, R> on(
      ControlCommand<Q, R> command, Function<Q, R> function) {
    return new ControlServer.Handler<>(command, function);
  }

  private HostMessages.ServiceAccess service() {
    return new HostMessages.ServiceAccess(
        replicas.stream().map(Addresses::text).toList(),
        Objects.toString(options.secretFile(), null),
        options.fabric().encrypts(),
        options.fabric().wish().name(),
        Objects.toString(options.fabric().device(), null));
  }
}
