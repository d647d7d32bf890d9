package io.regionfs.metaserver;

import io.regionfs.metaserver.state.EndangeredFiles;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Keeps commands from removing or delegating a file that a node has open under a lease, for one
 * term.
 *
 * <p>Invariant: if a node has a file open and the log has no open for it, then the node has a grant
 * on the file or owes the answer to a recall of it. A command with {@link EndangeredFiles} takes
 * these steps:
 *
 * <ol>
 *   <li>It raises a fence. Until the command is applied, its files get no grants. A fence stands
 *       for names, not for inodes, so it also covers a file that gets such a name meanwhile.
 *   <li>The grants on the files are recalled. An answer lists the files that are open, and {@link
 *       Outbox} has these opens proposed before the recall counts as answered. If nobody else has a
 *       grant, nothing is sent and nothing waits.
 *   <li>A node whose cache lease has expired without an answer is assumed to have the files open.
 *   <li>The command is proposed, behind these opens.
 * </ol>
 *
 * <p>An existing file gets a fenced name only by a rename or a link. These commands have taken the
 * same steps for the file, and their fence stands until the other one covers it.
 */
final class RemovalFences {
  private static final CompletableFuture<Void> NOW = CompletableFuture.completedFuture(null);

  /** An acquisition is refused for this long if a silent node may have one of the files open. */
  private static final int SILENT_PAUSE_MILLIS = 1000;

  private final Replica replica;
  private final RecallTracker recalls;
  private final ProxyOpens opens;
  private final LongSupplier clock;
  private final Set<Fence> standing = new LinkedHashSet<>();

  private static final class Fence {
    final Request request;
    final Operation operation;

    Fence(Request request, Operation operation) {
      this.request = request;
      this.operation = operation;
    }
  }

  /**
   * @param clock of leases, in nanoseconds
   */
  RemovalFences(Replica replica, RecallTracker recalls, ProxyOpens opens, LongSupplier clock) {
    this.replica = replica;
    this.recalls = recalls;
    this.opens = opens;
    this.clock = clock;
  }

  /**
   * Proposes a command when all opens of its files are in the log. Fails as the proposal does.
   *
   * @param proposal completes when the command has been applied or refused
   */
  CompletableFuture<Reply> guard(
      Request request, Operation operation, Supplier<CompletableFuture<Reply>> proposal) {
    if (!EndangeredFiles.mayExist(operation)) {
      return proposal.get();
    }
    Fence fence = new Fence(request, operation);
    standing.add(fence);
    return Term.attempt(() -> recall(fence))
        .thenCompose(files -> propose(fence, files, proposal))
        .whenComplete((reply, failure) -> standing.remove(fence));
  }

  /** Completes with the command's files when nobody has a usable lease on them. */
  private CompletableFuture<List<Long>> recall(Fence fence) {
    Request request = fence.request;
    List<Long> files = replica.read(namespace -> EndangeredFiles.of(namespace, fence.operation));
    PendingChange hold =
        recalls.recallAhead(
            files, request.getNode(), request.getForgottenList()::contains, clock.getAsLong());
    return (hold == null ? NOW : hold.done()).thenApply(over -> files);
  }

  private CompletableFuture<Reply> propose(
      Fence fence, List<Long> files, Supplier<CompletableFuture<Reply>> proposal) {
    for (Map.Entry<Integer, List<Long>> silent : recalls.unanswered(files).entrySet()) {
      if (!opens.opensUnderLeases(silent.getKey())) {
        continue;
      }
      if (fence.operation.hasAcquireInodes()) {
        Acquired.Builder none = Acquired.newBuilder().setPauseMillis(SILENT_PAUSE_MILLIS);
        return CompletableFuture.completedFuture(Reply.newBuilder().setAcquired(none).build());
      }
      opens.open(silent.getKey(), silent.getValue());
    }
    return proposal.get();
  }

  /** The inodes on which a node may not get a lease now. */
  Set<Long> fenced(Namespace namespace, int node) {
    if (standing.isEmpty()) {
      return Set.of();
    }
    Set<Long> inodes = new HashSet<>();
    for (Fence fence : standing) {
      inodes.addAll(EndangeredFiles.of(namespace, fence.operation));
      if (fence.request.getNode() == node) {
        // It gets no recall of these, even if it has stopped waiting for its command.
        inodes.addAll(fence.request.getForgottenList());
      }
    }
    return inodes;
  }
}
