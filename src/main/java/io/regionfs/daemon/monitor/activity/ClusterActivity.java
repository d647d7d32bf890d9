package io.regionfs.daemon.monitor.activity;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Activity;
import io.regionfs.proto.ActivityQuery;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Asks all living nodes what they do. Keeps its connections, because it is usually called every few
 * seconds. Safe for use by many threads.
 */
public final class ClusterActivity implements AutoCloseable {
  /** Enough for a node that is busy, and for a first connection. */
  private static final Duration DEADLINE = Duration.ofSeconds(2);

  private static final int THREADS = 16;

  private final RpcTransport transport;
  private final Map<NodeId, RpcHandler> local;
  private final ExecutorService threads;

  @GuardedBy("this")
  private final Map<NodeId, Peer> peers = new HashMap<>();

  private record Peer(InetSocketAddress address, RpcClient client) {}

  /**
   * What a node has answered.
   *
   * @param activity null: nothing
   * @param failure why there is no answer, for display; empty if there is one or the node is down
   */
  public record Host(ClusterNode node, @Nullable Activity activity, String failure) {}

  /** The caller closes the transport, after this object. */
  public ClusterActivity(RpcTransport transport) {
    this(transport, Map.of());
  }

  /**
   * @param local the node of this process. It is asked without the device, which may have failed
   */
  public ClusterActivity(RpcTransport transport, Map<NodeId, RpcHandler> local) {
    this.local = local;
    this.transport = transport;
    threads = DaemonThreads.pool(THREADS, "activity-ask");
  }

  /**
   * Asks the living ones of these nodes, all at once. Keeps their order. Programs without a mount
   * are left out, unless the query asks for locks.
   */
  public List<Host> ask(List<ClusterNode> nodes, ActivityQuery query) {
    List<Host> hosts =
        askSome(nodes.stream().filter(node -> !node.program() || query.hasLocks()).toList(), query);
    closeOthers(nodes);
    return hosts;
  }

  /** As {@link #ask}, but the connections to other nodes stay. */
  public List<Host> askSome(List<ClusterNode> nodes, ActivityQuery query) {
    Request request = Request.newBuilder().setClientId(1).setActivity(query).build();
    List<CompletableFuture<Host>> answers = new ArrayList<>();
    for (ClusterNode node : nodes) {
      answers.add(
          node.alive()
              ? CompletableFuture.supplyAsync(() -> ask(node, request), threads)
              : CompletableFuture.completedFuture(new Host(node, null, "")));
    }
    return answers.stream().map(CompletableFuture::join).toList();
  }

  private Host ask(ClusterNode node, Request request) {
    try {
      Reply reply = call(node, request);
      if (reply.getErrno() == 0) {
        return new Host(node, reply.getActivity(), "");
      }
      return new Host(
          node,
          null,
          reply.getErrno() == Errno.EINVAL.code()
              ? "its version does not tell what it does"
              : reply.getDetail());
    } catch (RpcException e) {
      return new Host(node, null, "does not answer: " + e.getMessage());
    } catch (ExecutionException | TimeoutException e) {
      return new Host(node, null, "does not answer");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return new Host(node, null, "interrupted");
    }
  }

  private Reply call(ClusterNode node, Request request)
      throws RpcException, InterruptedException, ExecutionException, TimeoutException {
    RpcHandler here = local.get(node.id());
    if (here == null) {
      return client(node).call(request, DEADLINE);
    }
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    here.handle(request, reply::complete);
    return reply.get(DEADLINE.toMillis(), TimeUnit.MILLISECONDS);
  }

  @SuppressWarnings("MustBeClosedChecker") // closeOthers closes it
  private synchronized RpcClient client(ClusterNode node) {
    Peer known = peers.get(node.id());
    if (known != null && known.address.equals(node.rpc())) {
      return known.client;
    }
    if (known != null) {
      known.client.close();
    }
    Peer made = new Peer(node.rpc(), transport.clientOf(node.id(), node.rpc(), node.readOnly()));
    peers.put(node.id(), made);
    return made.client;
  }

  /** Closes the connections to nodes that are gone. */
  private synchronized void closeOthers(List<ClusterNode> nodes) {
    Set<NodeId> alive = new HashSet<>();
    nodes.stream().filter(ClusterNode::alive).forEach(node -> alive.add(node.id()));
    peers
        .entrySet()
        .removeIf(peer -> {
          boolean gone = !alive.contains(peer.getKey());
          if (gone) {
            peer.getValue().client.close();
          }
          return gone;
        });
  }

  @Override
  public void close() {
    threads.shutdownNow();
    closeOthers(List.of());
  }
}
