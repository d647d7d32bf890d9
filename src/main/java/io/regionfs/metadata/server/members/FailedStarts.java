package io.regionfs.metadata.server.members;

import io.regionfs.metadata.server.delegations.JournalRecalls;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.Operation;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;

/**
 * Takes a new host off the list of nodes if its mount has failed after it joined. A host that was
 * listed before stays, and so does one that has been given a file. Only the leader that has added a
 * host knows it as new. Confined to the event loop.
 */
final class FailedStarts {
  private final TermEventLoop term;
  private final Proposals proposals;
  private final JournalRecalls journals;
  private final Duration cacheLease;
  private final Runnable changed;

  /** The nodes that this leader has added, and that have ended only by failed starts, if at all. */
  private final Set<Integer> newNodes = new HashSet<>();

  /**
   * @param changed runs after a node has been forgotten
   */
  FailedStarts(
      TermEventLoop term,
      Proposals proposals,
      JournalRecalls journals,
      Duration cacheLease,
      Runnable changed) {
    this.term = term;
    this.proposals = proposals;
    this.journals = journals;
    this.cacheLease = cacheLease;
    this.changed = changed;
  }

  void onAdded(int node) {
    newNodes.add(node);
  }

  /** The node has left after it served its mount, or its lease has expired. */
  void onEnded(int node) {
    newNodes.remove(node);
  }

  /**
   * The node has left. Others may choose it as a home until their next renewal, and may have such
   * creates in their journals. These must be committed while the node is still listed.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // after a failure, the host stays listed as down
  void onStartFailed(int node) {
    Nodes.Member member = term.names().nodes().find(node);
    if (member != null && newNodes.contains(node)) {
      long process = member.identity().getIncarnation();
      term.pause(cacheLease)
          .thenCompose(passed -> journals.recallAll())
          .thenRun(() -> forgetUnlessBack(node, process));
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // as above
  private void forgetUnlessBack(int node, long process) {
    Nodes.Member member = term.names().nodes().find(node);
    if (member != null && member.identity().getIncarnation() == process) {
      newNodes.remove(node);
      proposals.propose(Operation.newBuilder().setForgetNode(node).build()).thenRun(changed);
    }
  }
}
