package io.regionfs.metaserver;

import io.regionfs.meta.Revision;
import io.regionfs.metaserver.ReplicatedLog.NotLeading;
import io.regionfs.metaserver.state.QuotaEntrants;
import io.regionfs.metaserver.state.QuotaHolders;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.model.NodeId;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.HostAllowanceList;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Asks nodes that work in delegated directories to send their commands and to return unused
 * allowances of quotas. The nodes keep their directories, and their kernels are not involved, so a
 * WRITE request may wait for this. Also asks homes for the memory of files that enter a quota. Safe
 * for use by many threads; no caller waits.
 */
final class AllowanceRecalls implements AutoCloseable {
  private static final Duration ATTEMPT = Duration.ofSeconds(1);
  private static final long PAUSE_MILLIS = 100;

  private final long term;
  private final Replica replica;
  private final @Nullable NodeCalls nodes;
  private final ExecutorService executor =
      Executors.newCachedThreadPool(DaemonThreads.numbered("allowance-recall"));

  /**
   * @param nodes for calls to nodes, the caller closes it; null: nodes cannot be called
   */
  AllowanceRecalls(long term, Replica replica, @Nullable NodeCalls nodes) {
    this.term = term;
    this.replica = replica;
    this.nodes = nodes;
  }

  /**
   * Completes when the answer to a query shows the present use of quotas, apart from the last
   * commands of nodes that are silent for a second.
   */
  CompletableFuture<Void> before(Query query) {
    boolean showsUse =
        switch (query.getQueryCase()) {
          case QUOTAS, ALLOWANCES, CHECK_QUOTAS -> true;
          case SPACE ->
              replica.read(names -> names.quotaHolders().mayShowQuota(query.getSpaceAt()));
          default -> false;
        };
    return showsUse
        ? fromAll((holders, node) -> List.of())
        : CompletableFuture.completedFuture(null);
  }

  /** Completes when no living node has an unused allowance that the command may need. */
  CompletableFuture<Void> makeRoomFor(Operation operation) {
    return fromAll((holders, node) -> holders.inTheWayOf(operation, node));
  }

  /**
   * Adds to a request's operation how much memory the files use that it would put under a quota.
   * While a file is being written, and for a moment after its close, only its home knows that.
   */
  CompletableFuture<Operation> measured(Request request, Operation operation) {
    NodeCalls calls = nodes;
    boolean moves =
        operation.hasRename() || operation.hasLink() || operation.getSetAttributes().hasUid();
    if (calls == null || !moves || request.getRevision() < Revision.MEASURES_MOVED_FILES) {
      return CompletableFuture.completedFuture(operation);
    }
    QuotaEntrants entrants = replica.read(names -> names.quotaHolders().entrants(operation));
    if (entrants.isEmpty()) {
      return CompletableFuture.completedFuture(operation);
    }
    // Below a directory there may be delegated ones, with files that the service has not heard of.
    CompletableFuture<Void> sent =
        entrants.hasDirectory()
            ? fromAll((holders, node) -> List.of())
            : CompletableFuture.completedFuture(null);
    return sent.thenApplyAsync(done -> measure(calls, operation), this::execute);
  }

  private void execute(Runnable task) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      throw new NotLeading("this replica led before");
    }
  }

  private Operation measure(NodeCalls calls, Operation operation) {
    Operation.Builder measured = operation.toBuilder();
    Map<Long, List<NodeId>> files =
        replica.read(names -> names.quotaHolders().entrants(operation).unmeasured());
    try {
      for (Map.Entry<Long, List<NodeId>> file : files.entrySet()) {
        long bytes = 0;
        for (NodeId primary : file.getValue()) {
          bytes += allocatedBytes(calls, file.getKey(), primary.value());
        }
        if (bytes > 0) {
          measured.addMeasuredBuilder().setInode(file.getKey()).setAllocatedBytes(bytes);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the term is over
      throw new NotLeading("this replica led before");
    }
    return measured.build();
  }

  /** Of a host's part of a file; 0 if it has none. Repeats the call while the host lives. */
  private long allocatedBytes(NodeCalls calls, long inode, int host) throws InterruptedException {
    HomeCall stat =
        HomeCall.newBuilder().setInode(inode).setStat(Ping.getDefaultInstance()).build();
    while (replica.<Boolean>read(names -> names.quotaHolders().isLiving(host))) {
      Reply reply = calls.call(host, Request.newBuilder().setHome(stat), ATTEMPT);
      if (reply != null) {
        return reply.getHome().getStat().getAllocatedBytes();
      }
      Thread.sleep(PAUSE_MILLIS);
    }
    return 0;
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
    try {
      return CompletableFuture.allOf(
          replica.<List<Integer>>read(names -> names.quotaHolders().busy()).stream()
              .map(node -> CompletableFuture.runAsync(() -> recall(calls, node, choice), executor))
              .toArray(CompletableFuture<?>[]::new));
    } catch (RejectedExecutionException e) {
      return CompletableFuture.failedFuture(new NotLeading("this replica led before"));
    }
  }

  /** Repeats the call while the node lives and has to return something. */
  private void recall(NodeCalls calls, int node, Choice choice) {
    try {
      while (replica.<Boolean>read(names -> names.quotaHolders().busy().contains(node))) {
        List<HostAllowance> wanted = replica.read(names -> choice.of(names.quotaHolders(), node));
        Recall.Builder recall =
            Recall.newBuilder()
                .setTerm(term)
                .setAllowances(HostAllowanceList.newBuilder().addAllAllowances(wanted));
        Reply reply = calls.call(node, Request.newBuilder().setRecall(recall), ATTEMPT);
        if (wanted.isEmpty() || (reply != null && reply.getErrno() == 0)) {
          return;
        }
        if (reply != null && reply.getErrno() == Errno.ENOSPC.code()) {
          return; // the log has no room for the return
        }
        Thread.sleep(PAUSE_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the term is over
      throw new NotLeading("this replica led before");
    }
  }

  /** What is still waiting fails with {@link NotLeading}. Does not wait. */
  @Override
  public void close() {
    executor.shutdownNow();
  }
}
