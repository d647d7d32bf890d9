package io.regionfs.metadata.server.delegations;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.QuotaEntrants;
import io.regionfs.metadata.state.QuotaHolders;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.HostAllowanceList;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Asks nodes that work in delegated directories to send their commands and to return unused
 * allowances of quotas. The nodes keep their directories, and their kernels are not involved, so a
 * WRITE request may wait for this. Also asks homes for the memory of files that enter a quota.
 *
 * <p>These calls bypass the {@code Outbox}: a recall of leases in it may wait for that WRITE
 * request.
 */
public final class AllowanceRecalls {
  private static final Duration ATTEMPT = Duration.ofSeconds(1);
  private static final Duration PAUSE = Duration.ofMillis(100);

  private final TermEventLoop term;
  private final @Nullable NodeCalls nodes;

  /**
   * @param nodes null: nodes cannot be called
   */
  public AllowanceRecalls(TermEventLoop term, @Nullable NodeCalls nodes) {
    this.term = term;
    this.nodes = nodes;
  }

  /**
   * Completes when the answer to a query shows the present use of quotas, apart from the last
   * commands of nodes that are silent for a second.
   */
  public CompletableFuture<Void> before(Query query) {
    boolean showsUse =
        switch (query.getQueryCase()) {
          case QUOTAS, ALLOWANCES, CHECK_QUOTAS -> true;
          case SPACE -> term.names().quotaHolders().mayShowQuota(query.getSpaceAt());
          default -> false;
        };
    return showsUse
        ? fromAll((holders, node) -> List.of())
        : CompletableFuture.completedFuture(null);
  }

  /** Completes when no living node has an unused allowance that the command may need. */
  public CompletableFuture<Void> makeRoomFor(Operation operation) {
    return fromAll((holders, node) -> holders.inTheWayOf(operation, node));
  }

  /**
   * Adds to an operation how much memory the files use that it would put under a quota. While a
   * file is being written, and for a moment after its close, only its home knows that.
   */
  public CompletableFuture<Operation> measure(Operation operation, QuotaEntrants entrants) {
    NodeCalls calls = nodes;
    if (calls == null) {
      return CompletableFuture.completedFuture(operation);
    }
    Operation.Builder measured = operation.toBuilder().clearMeasured();
    return term.forEach(
            entrants.unmeasured().entrySet(),
            file ->
                allocatedBytes(calls, file.getKey(), file.getValue())
                    .thenAccept(bytes -> {
                      if (bytes > 0) {
                        measured
                            .addMeasuredBuilder()
                            .setInode(file.getKey())
                            .setAllocatedBytes(bytes);
                      }
                    }))
        .thenApply(done -> measured.build());
  }

  private CompletableFuture<Long> allocatedBytes(NodeCalls calls, long inode, List<NodeId> hosts) {
    CompletableFuture<Long> sum = CompletableFuture.completedFuture(0L);
    for (NodeId host : hosts) {
      sum = sum.thenCombine(allocatedBytes(calls, inode, host.value()), Long::sum);
    }
    return sum;
  }

  /** Of a host's part of a file; 0 if it has none. Repeats the call while the host lives. */
  private CompletableFuture<Long> allocatedBytes(NodeCalls calls, long inode, int host) {
    if (!term.names().quotaHolders().isLiving(host)) {
      return CompletableFuture.completedFuture(0L);
    }
    HomeCall stat =
        HomeCall.newBuilder()
            .setInode(inode)
            .setStat(Ping.getDefaultInstance())
            .setOnlyMemory(true)
            .build();
    return calls
        .call(host, Request.newBuilder().setHome(stat), ATTEMPT)
        .thenCompose(reply ->
            reply.isPresent()
                ? CompletableFuture.completedFuture(
                    reply.get().getHome().getStat().getAllocatedBytes())
                : term.pause(PAUSE).thenCompose(over -> allocatedBytes(calls, inode, host)));
  }

  /** Chooses the allowances that a node has to return. */
  private interface Choice {
    List<HostAllowance> of(QuotaHolders holders, int node);
  }

  private CompletableFuture<Void> fromAll(Choice choice) {
    NodeCalls calls = nodes;
    if (calls == null) {
      return CompletableFuture.completedFuture(null);
    }
    return CompletableFuture.allOf(
        term.names().quotaHolders().busy().stream()
            .map(node -> term.repeat(() -> recall(calls, node, choice)))
            .toArray(CompletableFuture<?>[]::new));
  }

  /** Yields true if it is to be repeated: the node lives, and has to return something. */
  private CompletableFuture<Boolean> recall(NodeCalls calls, int node, Choice choice) {
    if (!term.names().quotaHolders().busy().contains(node)) {
      return CompletableFuture.completedFuture(false);
    }
    List<HostAllowance> wanted = choice.of(term.names().quotaHolders(), node);
    Recall.Builder recall =
        Recall.newBuilder()
            .setTerm(term.number())
            .setAllowances(HostAllowanceList.newBuilder().addAllAllowances(wanted));
    return calls
        .call(node, Request.newBuilder().setRecall(recall), ATTEMPT)
        .thenCompose(reply ->
            wanted.isEmpty() || reply.filter(AllowanceRecalls::isFinal).isPresent()
                ? CompletableFuture.completedFuture(false)
                : term.pause(PAUSE).thenApply(over -> true));
  }

  /** With ENOSPC, the log has no room for the return. */
  private static boolean isFinal(Reply reply) {
    return reply.getErrno() == 0 || reply.getErrno() == Errno.ENOSPC.code();
  }
}
