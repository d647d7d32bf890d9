package io.regionfs.daemon;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.threads.Environment;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.MoveMessages;
import io.regionfs.daemon.monitor.RenewedValue;
import io.regionfs.memory.HostSurvey;
import io.regionfs.memory.placement.Placer;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.RoomNeed;
import io.regionfs.proto.TakeOver;
import io.regionfs.proto.TakeOverProgress;
import io.regionfs.proto.TakeOverProgressOrBuilder;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.DoubleSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Has files moved to other hosts. The new homes do the work; the caller asks again and again how
 * far they are.
 */
final class MoveControl {
  private static final Duration DEADLINE = Duration.ofSeconds(5);

  private static final Duration REPORT = Duration.ofSeconds(8);
  private static final Duration REPORT_POLL = Duration.ofMillis(50);

  /** With so many reads and writes of programs, moves leave room for them. */
  private static final int BUSY_PER_SECOND = 50;

  private final Environment environment;
  private final MetadataClient metadata;
  private final RpcTransport transport;
  private final HostSurvey survey;
  private final Supplier<Boolean> busy;

  /** Those of the hosts that lend memory now. */
  private final Map<Peer, RpcClient> clients = new ConcurrentHashMap<>();

  private record Peer(NodeId node, InetSocketAddress address) {
    Peer(ClusterNode host) {
      this(host.id(), host.rpc());
    }
  }

  /**
   * @param metadata waits for the service, but not without limit
   * @param transport closes the clients
   * @param busy whether moves leave room for programs now
   */
  MoveControl(
      Environment environment,
      MetadataClient metadata,
      RpcTransport transport,
      HostSurvey survey,
      Supplier<Boolean> busy) {
    this.survey = survey;
    this.busy = busy;
    this.environment = environment;
    this.metadata = metadata;
    this.transport = transport;
  }

  /**
   * @param readsAndWrites of the programs of all hosts, per second
   */
  static Supplier<Boolean> busyWith(Environment environment, DoubleSupplier readsAndWrites) {
    return new RenewedValue<>(
            () -> readsAndWrites.getAsDouble() >= BUSY_PER_SECOND,
            Duration.ofMillis(500),
            environment::nanos,
            environment::execute)
        ::get;
  }

  MoveMessages.Reports move(MoveMessages.Moves request) {
    List<ClusterNode> lenders = metadata.nodes().stream().filter(ClusterNode::isLender).toList();
    forgetOthers(lenders);
    return new MoveMessages.Reports(
        request.files().stream().map(file -> move(file, lenders)).toList());
  }

  private void forgetOthers(List<ClusterNode> lenders) {
    Set<Peer> known = lenders.stream().map(Peer::new).collect(Collectors.toSet());
    for (Peer peer : List.copyOf(clients.keySet())) {
      RpcClient gone = known.contains(peer) ? null : clients.remove(peer);
      if (gone != null) {
        gone.close();
      }
    }
  }

  private static ClusterNode host(String name, List<ClusterNode> lenders) {
    return lenders.stream()
        .filter(node -> node.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new CommandException(
                "no host " + name + " lends memory now: see 'regionfs host list'"));
  }

  private MoveMessages.Report move(MoveMessages.Move wanted, List<ClusterNode> lenders) {
    String target = wanted.target();
    try {
      if (wanted.begun() != 0) {
        TakeOverProgress progress = takeOver(wanted, wanted.begun(), host(target, lenders));
        if (progress.getErrno() == 0) {
          return report(target, progress, wanted.begun(), false);
        }
        // Or the target has moved the file, and started again since.
      }
      Attributes file = metadata.attributes(new InodeId(wanted.inode()));
      if (file.hasOrigin()) {
        throw new FsException(
            Errno.EROFS, "a file of a cache has no home: use 'regionfs prefetch'");
      }
      NodeId from = wanted.from() == 0 ? file.home() : new NodeId((int) wanted.from());
      if (file.type() != FileType.FILE || !mayHaveBytes(from, file.layout())) {
        return skipped(MoveMessages.Skipped.GONE);
      }
      ClusterNode node = target.isEmpty() ? withRoom(file, from, lenders) : host(target, lenders);
      if (node == null) {
        requireStayingCopy(file.layout(), from, lenders);
        return skipped(MoveMessages.Skipped.BACKUP_STAYS);
      }
      target = node.name();
      Layout layout = file.layout();
      boolean onePart = layout.hasSeveralParts();
      if (from.equals(node.id())) {
        long size = onePart ? layout.bytesIn(layout.partOf(from), file.size()) : file.size();
        return report(target, finished(0, "").setSize(size), 0, onePart);
      }
      return report(target, takeOver(wanted, from.value(), node), from.value(), onePart);
    } catch (FsException e) {
      return e.errno() == Errno.ENOENT && wanted.from() != 0
          ? skipped(MoveMessages.Skipped.GONE)
          : report(target, finished(e.errno().code(), e.detail()), 0, false);
    }
  }

  /** All drained hosts may reboot at once. */
  private static void requireStayingCopy(Layout layout, NodeId from, List<ClusterNode> lenders) {
    ReplicaSet part = layout.part(Math.max(0, layout.partOf(from)));
    if (lenders.stream()
        .filter(host -> host.isLoadKnown() && !host.drained())
        .map(ClusterNode::id)
        .noneMatch(host ->
            !host.equals(from) && (host.equals(part.primary()) || part.inSync().contains(host)))) {
      throw new FsException(
          Errno.ENOSPC,
          "its other replicas are on hosts that are drained or away, and no further host has room");
    }
  }

  /** A small backup is not in the layout while it is being filled. Its primary knows of it. */
  private static boolean mayHaveBytes(NodeId host, Layout layout) {
    return layout.partOf(host) >= 0
        || (!layout.hasSeveralParts() && layout.part(0).lacksReplicas());
  }

  /** Null if only a backup is to move, and no host can take it. */
  private @Nullable ClusterNode withRoom(Attributes file, NodeId from, List<ClusterNode> lenders) {
    long share = file.allocatedBytes() / file.layout().parts().size();
    Placer placer = Placer.among(askForRoom(file.layout(), from, share));
    int emptied =
        placer.except(file.layout().hosts()).emptiest(1, share).isEmpty()
            ? metadata
                .evictions()
                .makeRoom(RoomNeed.ROOM_NEED_REPLICA, from, share, file.inode())
                .getHost()
            : 0;
    return (emptied != 0
            ? Optional.of(new NodeId(emptied))
            : placer.forMove(environment.random(), file.layout(), from, share))
        .flatMap(id -> lenders.stream().filter(node -> node.id().equals(id)).findAny())
        .orElse(null);
  }

  /** The host that the hints suggest if it has room; otherwise all that answer. */
  private List<ClusterNode> askForRoom(Layout layout, NodeId from, long bytes) {
    List<ClusterNode> likely = new ArrayList<>(survey.hints());
    likely.removeIf(
        host -> layout.partOf(host.id()) >= 0 || host.id().equals(from) || !host.hasRoomFor(bytes));
    if (!likely.isEmpty()) {
      NodeId chosen =
          Placer.among(likely).forMove(environment.random(), layout, from, bytes).orElseThrow();
      likely.removeIf(host -> !host.id().equals(chosen));
      HostSurvey.Answers answers = survey.ask(likely);
      if (!answers.best(1, host -> host.hasRoomFor(bytes)).isEmpty()) {
        return answers.hosts();
      }
    }
    survey.awaitRemovals();
    return survey.askAll(any -> true, false).hosts();
  }

  private static MoveMessages.Report skipped(MoveMessages.Skipped why) {
    return new MoveMessages.Report("", 0, 0, 0, true, "", why, null);
  }

  private TakeOverProgress takeOver(MoveMessages.Move wanted, long from, ClusterNode to) {
    TakeOver ask =
        TakeOver.newBuilder()
            .setFrom((int) from)
            .setTicket(wanted.ticket())
            .setThrottled(busy.get())
            .build();
    HomeCall call = HomeCall.newBuilder().setInode(wanted.inode()).setTakeOver(ask).build();
    return call(to, call).getTakeOver();
  }

  private static TakeOverProgress.Builder finished(int errno, String detail) {
    return TakeOverProgress.newBuilder().setFinished(true).setErrno(errno).setDetail(detail);
  }

  /** Has a host take no new files, or take them again. Names some that it has. */
  MoveMessages.Draining drain(MoveMessages.Drain request) {
    String name = request.host();
    for (ClusterNode node : metadata.nodes()) {
      if (node.name().equals(name) && node.alive()) {
        HomeReply reply =
            call(node, HomeCall.newBuilder().setTakeNoFiles(request.drains()).build());
        awaitReport(node, request.drains());
        return new MoveMessages.Draining(node.id().value(), reply.getRemaining().getInodesList());
      }
    }
    throw new CommandException("no host " + name + " is up: see 'regionfs host list'");
  }

  /** Waits until the host has told the metadata service, from which all others learn it. */
  private void awaitReport(ClusterNode host, boolean drained) {
    long start = environment.nanos();
    while (true) {
      long waited = environment.nanos() - start;
      for (ClusterNode now : metadata.nodes()) {
        boolean reported = !now.fabric().isEmpty() && now.drained() == drained;
        if (now.id().equals(host.id()) && reported) {
          return;
        }
      }
      if (waited > REPORT.toNanos()) {
        throw new CommandException(
            host.name() + " does not reach the metadata service: run this again when it does");
      }
      environment.sleep(REPORT_POLL, e -> new CommandException("the mount is ending", e));
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // closed by the transport, or when the host is gone
  private HomeReply call(ClusterNode node, HomeCall call) {
    try {
      RpcClient client =
          clients.computeIfAbsent(
              new Peer(node), peer -> transport.clientOf(peer.node, peer.address, false));
      Reply reply =
          client.call(Request.newBuilder().setClientId(1).setHome(call).build(), DEADLINE);
      if (reply.getErrno() != 0) {
        throw new FsException(Errno.of(reply.getErrno()), reply.getDetail());
      }
      return reply.getHome();
    } catch (RpcException e) {
      throw new CommandException(node.name() + " does not answer: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      throw new CommandException("the mount is ending", e);
    }
  }

  private static MoveMessages.Report report(
      String target, TakeOverProgressOrBuilder progress, long from, boolean onePart) {
    String error = progress.getErrno() == 0 ? "" : progress.getDetail();
    return new MoveMessages.Report(
        target,
        from,
        progress.getCopied(),
        progress.getSize(),
        progress.getFinished(),
        error,
        null,
        onePart ? true : null);
  }
}
