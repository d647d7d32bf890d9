package io.regionfs.metadata.server.term;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Calls nodes for one term. Each call is tried once, and its outcome is an event. */
public final class NodeCalls {
  /** The largest number of inodes in one recall. It fits into a message. */
  public static final int MOST_RECALLED = 2000;

  private static final Logger LOG = LoggerFactory.getLogger(NodeCalls.class);

  private final TermEventLoop term;
  private final NodeClients clients;

  /**
   * @param nobodyListens whether the node's host has said that no process serves the port
   */
  private record Outcome(Optional<Reply> reply, boolean nobodyListens) {
    static final Outcome SILENCE = new Outcome(Optional.empty(), false);
  }

  private interface Call {
    Reply make() throws RpcException, InterruptedException;
  }

  public NodeCalls(TermEventLoop term, NodeClients clients) {
    this.term = term;
    this.clients = clients;
  }

  /** Empty if the node did not answer, or is not ready yet. */
  public CompletableFuture<Optional<Reply>> call(
      int node, Request.Builder request, Duration deadline) {
    return send(node, request, deadline)
        .thenApply(sent -> sent.reply.filter(reply -> reply.getErrno() != Errno.EAGAIN.code()));
  }

  /**
   * Has hosts close the connections of a node's processes, except those of one. Any answer will do:
   * an older release cannot do more, and another process has no old peers.
   *
   * @param incarnation of the process that is spared; 0: none is
   * @return false if a host may still have such a connection
   */
  public CompletableFuture<Boolean> fenceAllBut(
      int node, long incarnation, List<Integer> hosts, Duration deadline) {
    Request.Builder request = Request.newBuilder().setIntroduction(Ping.getDefaultInstance());
    request.getSenderBuilder().setNode(node).setIncarnation(incarnation);
    CompletableFuture<Boolean> fenced = CompletableFuture.completedFuture(true);
    for (int host : hosts) {
      fenced =
          fenced.thenCombine(
              send(host, request, deadline),
              (all, sent) -> all && (sent.reply.isPresent() || sent.nobodyListens));
    }
    return fenced;
  }

  /** Whether a node's host says that no process serves the node's port. */
  public CompletableFuture<Boolean> nobodyListens(AddNode node, Duration deadline) {
    return make(node, () -> clients.ping(node, deadline)).thenApply(Outcome::nobodyListens);
  }

  /** Another process at the node's address answers EAGAIN. */
  private CompletableFuture<Outcome> send(int node, Request.Builder request, Duration deadline) {
    Nodes.Member member = term.names().nodes().find(node);
    if (member == null) {
      return CompletableFuture.supplyAsync(() -> Outcome.SILENCE, term);
    }
    AddNode identity = member.identity();
    request.getAddresseeBuilder().setCluster(term.names().clusterId()).setNode(node);
    Request sent = request.setVersion(MetadataProtocol.VERSION).build();
    return make(identity, () -> clients.call(identity, sent, deadline));
  }

  private CompletableFuture<Outcome> make(AddNode node, Call call) {
    return term.offLoop(() -> {
      try {
        return new Outcome(Optional.of(call.make()), false);
      } catch (RpcException | FsException e) {
        LOG.debug("Host {} does not answer: {}", node.getName(), e.getMessage());
        return new Outcome(
            Optional.empty(), e instanceof RpcException failed && failed.nobodyListens());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return Outcome.SILENCE;
      }
    });
  }
}
