package io.regionfs.metaserver;

import io.regionfs.metaserver.state.EndangeredFiles;
import io.regionfs.metaserver.state.Nodes;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.proto.Command;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Opens files on behalf of nodes, for one term: those that a node has open under a lease that is
 * recalled, and those that a silent node may have open.
 *
 * <p>Such an open may be one too many, because the node has closed the file meanwhile or never had
 * it open. So the reply to a renewal names it, and the node closes what it does not use. That reply
 * can be lost. But a needless open holds memory only if the file has no name, and these files are
 * named in every reply.
 */
final class ProxyOpens {
  /** Of each kind, in the reply to one renewal. They fit into a message. */
  private static final int MOST_AT_ONCE = 1000;

  private final Term term;
  private final Replica replica;
  private final Proposals proposals;

  /** By node: the opens that were applied and that no reply has named yet. */
  private final Map<Integer, Deque<Long>> untold = new HashMap<>();

  ProxyOpens(Term term, Replica replica, Proposals proposals) {
    this.term = term;
    this.replica = replica;
    this.proposals = proposals;
  }

  /** Whether the node can have files open of which the service does not know. */
  boolean opensUnderLeases(int node) {
    return replica.read(
        namespace -> {
          Nodes.Member member = namespace.nodes().find(node);
          return member != null && member.isLiving() && member.identity().getOpensUnderLeases();
        });
  }

  /**
   * Opens files for a node. Every command that is proposed later follows these opens in the log.
   */
  void open(int node, Collection<Long> files) {
    if (!files.isEmpty()) {
      proposals.proposeOpens(files.stream().map(file -> operation(node, file)).toList());
    }
  }

  private static Operation operation(int node, long file) {
    return Operation.newBuilder().setOpen(Open.newBuilder().setNode(node).setInode(file)).build();
  }

  /** Called when a command was applied. */
  void applied(Command command, Reply reply) {
    Operation operation = command.getOperation();
    if (operation.hasOpen() && command.getClientId() == 0 && reply.getErrno() == 0) {
      Open open = operation.getOpen();
      untold.computeIfAbsent(open.getNode(), node -> new ArrayDeque<>()).add(open.getInode());
    } else if (operation.hasExpireNode()) {
      untold.remove(operation.getExpireNode().getNode());
    }
  }

  /** The opens that the reply to a node's renewal names. */
  List<Long> toConfirm(int node) {
    List<Long> files = new ArrayList<>();
    Deque<Long> waiting = untold.get(node);
    while (waiting != null && !waiting.isEmpty() && files.size() < MOST_AT_ONCE) {
      files.add(waiting.remove());
    }
    if (!opensUnderLeases(node)) {
      return List.of();
    }
    List<Long> nameless = replica.read(names -> EndangeredFiles.namelessOpenBy(names, node));
    // From a random place, so that files in use cannot hide the others for ever.
    int first = nameless.isEmpty() ? 0 : term.random().nextInt(nameless.size());
    for (int i = 0; i < Math.min(nameless.size(), MOST_AT_ONCE); i++) {
      files.add(nameless.get((first + i) % nameless.size()));
    }
    return files;
  }
}
