package io.regionfs.metadata.server.leases;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.EndangeredFiles;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Command;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The files that nodes have open under leases, for one term. Such an open enters the log only if a
 * command may remove or delegate the file. After any other recall, the node stays a holder.
 *
 * <p>Invariant: if a node has a file open and the log has no open for it, then the node has a grant
 * on the file or owes the answer to a recall of it. A command with {@link EndangeredFiles} takes
 * these steps:
 *
 * <ol>
 *   <li>It raises a fence. Until the command is applied, its files get no grants. A fence stands
 *       for names, not for inodes, so it also covers a file that gets such a name meanwhile.
 *   <li>The grants on the files are recalled. An answer lists the files that are open, and these
 *       opens go into the log with the next command. If nobody else has a grant, nothing is sent
 *       and nothing waits. The recall may take further files along: see {@link RemovalSeries}.
 *   <li>A node whose cache lease has expired without an answer is assumed to have the files open.
 *   <li>The command is proposed, behind these opens.
 * </ol>
 *
 * <p>An existing file gets a fenced name only by a rename or a link. These commands have taken the
 * same steps for the file, and their fence stands until the other one covers it.
 *
 * <p>A logged open may be one too many, because the node has closed the file meanwhile or never had
 * it open. So the reply to a renewal names it, and the node closes what it does not use. That reply
 * can be lost. But a needless open holds memory only if the file has no name or may be evicted, and
 * these files are named in every reply.
 */
public final class UnloggedOpens {

  /** An acquisition is refused for this long if a silent node may have one of the files open. */
  private static final int SILENT_PAUSE_MILLIS = 1000;

  /** Of each kind, in the reply to one renewal. They fit into a message. */
  private static final int MOST_AT_ONCE = 1000;

  private final TermEventLoop term;
  private final RecallTracker recalls;
  private final Proposals proposals;
  private final RemovalSeries series;
  private final Set<Fence> standing = new LinkedHashSet<>();

  /** By node: the opens that were applied and that no reply has named yet. */
  private final Map<Integer, Deque<Long>> untold = new HashMap<>();

  /** Keeps new leases from the files of one command. */
  public final class Fence {
    private final Request request;
    private final CommandDescription command;
    private final List<Long> files;

    private Fence(Request request, CommandDescription command) {
      this.request = request;
      this.command = command;
      this.files = EndangeredFiles.of(term.names(), command);
    }

    /** Completes when nobody has a usable lease on the files. */
    public CompletableFuture<Void> recall() {
      ChangedName source = command.source();
      // A node that holds the directory acquires the following files, and that recalls them.
      if (source != null && !files.isEmpty() && !command.operation().hasForwarded()) {
        series.onCommand(request.getNode(), source, term.names().numberOf(source));
      }
      return PendingChange.endOf(recalls.recallAhead(files, request, term.now()));
    }

    /**
     * To be called after the recall. Returns null if the command may be proposed now, or else its
     * reply.
     */
    public @Nullable Reply logOpensOfSilentNodes() {
      for (Map.Entry<Integer, List<Long>> silent : recalls.unanswered(files).entrySet()) {
        if (!opensUnderLeases(silent.getKey())) {
          continue;
        }
        if (command.operation().hasAcquireInodes()) {
          Acquired.Builder none = Acquired.newBuilder().setPauseMillis(SILENT_PAUSE_MILLIS);
          return Reply.newBuilder().setAcquired(none).build();
        }
        silent.getValue().forEach(file -> proposals.openFirst(silent.getKey(), file));
      }
      return null;
    }

    /** To be called when the command has been applied or refused. */
    public void lift() {
      standing.remove(this);
    }
  }

  UnloggedOpens(TermEventLoop term, RecallTracker recalls, Proposals proposals) {
    this.term = term;
    this.recalls = recalls;
    this.proposals = proposals;
    this.series = new RemovalSeries(term, recalls);
  }

  /** The answer to a recall has listed these files as open. Called before it counts as answered. */
  void onClaimed(int node, List<Long> files) {
    Set<Long> fenced = files.isEmpty() ? Set.of() : fenced(term.names(), node);
    for (long file : files) {
      if (term.names().inodes().delegations().isDelegated(file)) {
        continue; // its holder logs its own opens when it returns the file
      }
      boolean safe = !fenced.contains(file) && term.names().hasName(file);
      if (!safe || !recalls.keepAsHolder(node, file)) {
        proposals.openFirst(node, file);
      }
    }
  }

  /** The first of the steps above. */
  public Fence raiseFence(Request request, CommandDescription command) {
    Fence fence = new Fence(request, command);
    standing.add(fence);
    return fence;
  }

  /** Takes all steps for a command of the leader itself. Fails as the proposal does. */
  public CompletableFuture<Reply> guard(
      Operation operation, Supplier<CompletableFuture<Reply>> proposal) {
    Fence fence = raiseFence(Request.getDefaultInstance(), CommandDescription.of(operation));
    return TermEventLoop.attempt(fence::recall)
        .thenApply(over -> fence.logOpensOfSilentNodes())
        .thenCompose(
            reply -> reply == null ? proposal.get() : CompletableFuture.completedFuture(reply))
        .whenComplete((reply, failure) -> fence.lift());
  }

  /** The inodes on which a node may not get a lease now. */
  Set<Long> fenced(Namespace namespace, int node) {
    if (standing.isEmpty()) {
      return Set.of();
    }
    Set<Long> inodes = new HashSet<>();
    for (Fence fence : standing) {
      inodes.addAll(EndangeredFiles.of(namespace, fence.command));
      if (fence.request.getNode() == node) {
        // It gets no recall of these, even if it has stopped waiting for its command.
        inodes.addAll(fence.request.getForgottenList());
      }
    }
    return Collections.unmodifiableSet(inodes);
  }

  /** Whether the node can have files open of which the service does not know. */
  private boolean opensUnderLeases(int node) {
    return term.names().nodes().isLiving(node);
  }

  /** Called when a command was applied. */
  public void applied(Command command, Reply reply) {
    Operation operation = command.getOperation();
    for (Open open : command.getOpensList()) {
      onLogged(open);
    }
    if (operation.hasOpen() && command.getClientId() == 0 && reply.getErrno() == 0) {
      onLogged(operation.getOpen());
    } else if (operation.hasExpireNode()) {
      untold.remove(operation.getExpireNode().getNode());
    }
  }

  private void onLogged(Open open) {
    untold.computeIfAbsent(open.getNode(), node -> new ArrayDeque<>()).add(open.getInode());
  }

  /** The opens that the reply to a node's renewal names. */
  public List<Long> toConfirm(int node, LongPredicate evictable) {
    List<Long> files = new ArrayList<>();
    Deque<Long> waiting = untold.get(node);
    while (waiting != null && !waiting.isEmpty() && files.size() < MOST_AT_ONCE) {
      long file = waiting.remove();
      if (!term.names().isGone(file)) {
        files.add(file);
      }
    }
    if (!opensUnderLeases(node)) {
      return List.of();
    }
    List<Long> kept = EndangeredFiles.keptBy(term.names(), node, evictable);
    // From a random place, so that files in use cannot hide the others for ever.
    int first = kept.isEmpty() ? 0 : term.random().nextInt(kept.size());
    for (int i = 0; i < Math.min(kept.size(), MOST_AT_ONCE); i++) {
      files.add(kept.get((first + i) % kept.size()));
    }
    return List.copyOf(files);
  }
}
