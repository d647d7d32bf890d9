package io.regionfs.metadata.server.delegations;

import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.server.term.Alarm;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.HostAllowanceList;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Releases the reserved trees of nodes that ended in the middle of their work and have not come
 * back in time. Their allowances of quotas end at once. Each leader counts the time anew, because a
 * node cannot come back while the service is away.
 *
 * <p>The homes of files ask whether a node that has buffered writes is released in the same way.
 */
public final class AbsentHolders {
  private static final Logger LOG = LoggerFactory.getLogger(AbsentHolders.class);

  private final Proposals proposals;
  private final TermEventLoop term;
  private final Duration releaseAfter;
  private final Duration pause;
  private final Alarm nextSweep;

  /** When the directories of each absent holder are released, by {@link TermEventLoop#now}. */
  private final Map<Integer, Long> due = new HashMap<>();

  /** When each node that has ended in this term is released, whether it has directories or not. */
  private final Map<Integer, Long> releasedAt = new HashMap<>();

  /** The same for those that have ended earlier. */
  private final long othersReleasedAt;

  /**
   * @param pause before a command that has failed is repeated
   */
  public AbsentHolders(
      Proposals proposals, TermEventLoop term, Duration releaseAfter, Duration pause) {
    this.proposals = proposals;
    this.term = term;
    this.releaseAfter = releaseAfter;
    this.pause = pause;
    this.othersReleasedAt = term.now() + releaseAfter.toNanos();
    this.nextSweep = new Alarm(term, this::sweep);
    nextSweep.setWithin(pause);
  }

  /** Called when a command was applied. */
  public void applied(Operation operation) {
    if (operation.hasExpireNode()) {
      releasedAt.putIfAbsent(
          operation.getExpireNode().getNode(), term.now() + releaseAfter.toNanos());
    } else if (operation.getDelegated().getAllReturned()) {
      releasedAt.put(operation.getDelegated().getNode(), term.now());
    }
    if (!releasedAt.isEmpty()
        && (operation.hasAddNode()
            || operation.hasExpireNode()
            || operation.getDelegated().getAllReturned())) {
      Nodes nodes = term.names().nodes();
      releasedAt.keySet().removeIf(node -> nodes.isLiving(node) || nodes.find(node) == null);
    }
    if (operation.hasExpireNode() || (operation.hasAddNode() && !due.isEmpty())) {
      nextSweep.setWithin(Duration.ZERO);
    }
  }

  /** Answers the question whether a node is released. */
  public Reply answer(int node) {
    Nodes nodes = term.names().nodes();
    boolean isDue = term.now() - releasedAt.getOrDefault(node, othersReleasedAt) >= 0;
    return Reply.newBuilder()
        .setReleased(nodes.find(node) == null || (!nodes.isLiving(node) && isDue))
        .build();
  }

  private void sweep() {
    List<Integer> absent = absent(term.names());
    due.keySet().retainAll(absent);
    long now = term.now();
    for (int node : absent) {
      long left = due.computeIfAbsent(node, _ -> now + releaseAfter.toNanos()) - now;
      boolean allowance = term.names().quotaHolders().hasAllowance(node);
      nextSweep.setWithin(left <= 0 || allowance ? pause : Duration.ofNanos(left));
      if (left <= 0) {
        release(node);
      } else if (allowance && !term.names().awaitsJournalOf(node)) {
        propose(Delegated.newBuilder().setAllowances(HostAllowanceList.getDefaultInstance()), node);
      }
    }
  }

  private static List<Integer> absent(Namespace names) {
    return names
        .inodes()
        .delegations()
        .nodes()
        .filter(node -> !names.nodes().isLiving(node))
        .boxed()
        .toList();
  }

  private void release(int node) {
    LOG.warn(
        "Host {} ({}) has been away for {} s: releasing its directories without its last changes",
        node,
        term.names().nodes().nameOf(node),
        releaseAfter.toSeconds());
    propose(Delegated.newBuilder().setAllReturned(true), node);
  }

  private void propose(Delegated.Builder inPlaceOfNode, int node) {
    inPlaceOfNode.setNode(node).setIfAbsent(true);
    proposals.proposeUnanswered(
        Operation.newBuilder().setDelegated(inPlaceOfNode).build(), CommandRevision.LATEST);
  }

  /** Adds to the counts of files how long the directories of absent nodes still wait. */
  public Reply withTimes(Reply counts) {
    List<Integer> absent = counts.getFileGroups().getAbsentWithDirectoriesList();
    if (absent.isEmpty()) {
      return counts;
    }
    Reply.Builder reply = counts.toBuilder();
    long now = term.now();
    for (int node : absent) {
      Duration left = Duration.ofNanos(due.getOrDefault(node, now + releaseAfter.toNanos()) - now);
      reply.getFileGroupsBuilder().putReleaseSeconds(node, (int) Math.max(0, left.toSeconds()));
    }
    return reply.build();
  }
}
