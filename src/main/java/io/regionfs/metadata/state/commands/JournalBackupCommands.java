package io.regionfs.metadata.state.commands;

import io.regionfs.metadata.state.commands.OldLogReplay.Ability;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.JournalBackupHosts;
import io.regionfs.proto.Reply;
import java.util.List;
import java.util.function.Supplier;

/**
 * What the service does about the backups of journals: it notes which hosts have a replica of a
 * node's journal, takes the node's commands from them, and then frees the node's directories.
 *
 * <p>A backup may send while the node is at work and sends the same commands. They have numbers, so
 * each is applied once.
 */
public final class JournalBackupCommands {
  private final Inodes inodes;
  private final Delegations delegations;
  private final Nodes nodes;
  private final Supplier<OldLogReplay> old;
  private final Sessions sessions;
  private final DelegatedCommands commands;

  public JournalBackupCommands(
      Inodes inodes,
      Nodes nodes,
      Sessions sessions,
      DelegatedCommands commands,
      Supplier<OldLogReplay> old) {
    this.delegations = inodes.delegations();
    this.inodes = inodes;
    this.nodes = nodes;
    this.old = old;
    this.sessions = sessions;
    this.commands = commands;
  }

  /** Whether an inode is delegated only to a node that replicates its journal. */
  public static boolean concern(Inode inode) {
    return PlacementXattrs.hasReplicas(inode)
        || (inode.layout().version() != 0 && inode.layout().isReplicated());
  }

  /** As {@link DelegatedCommands#run}, of a node or of one of its backups. */
  public Reply run(Delegated batch, int revision) {
    int node = batch.getNode();
    if (batch.getSentBy() != 0) {
      return batch.getJournal() == 0 ? allSent(batch) : inPlaceOfNode(batch, revision);
    }
    List<Integer> awaited =
        batch.getAfterBackups() && batch.getAllReturned() ? awaited(node) : List.of();
    if (!awaited.isEmpty()) {
      return reply(JournalBackupHosts.newBuilder().addAllHosts(awaited).build());
    }
    Reply reply = commands.run(batch, nodes.isLiving(node), revision);
    if (batch.getJournal() == 0 || batch.getAfterBackups()) {
      return reply;
    }
    // New files are made with their backups in sync, which an old node must not see.
    boolean counts =
        batch.hasBackups() && (!nodes.hasOldMember() || old.get().allHave(Ability.COPIES));
    delegations.holderOf(node).setBackups(counts ? batch.getBackups() : null);
    return counts ? reply.toBuilder().setJournalBackups(batch.getBackups()).build() : reply;
  }

  private static Reply reply(JournalBackupHosts backups) {
    return Reply.newBuilder().setJournalBackups(backups).build();
  }

  /** The living hosts that may have commands of a node which the service lacks. */
  public List<Integer> awaited(int node) {
    return delegations.unheardBackups(node).stream().filter(nodes::isLiving).toList();
  }

  /** The node was a member when it applied the commands. What they open does not stay open. */
  private Reply inPlaceOfNode(Delegated batch, int revision) {
    int node = batch.getNode();
    boolean open = delegations.isJournalOf(node, batch.getJournal());
    try {
      return nodes.asLiving(node, () -> commands.run(batch, true, revision));
    } finally {
      if (open && !nodes.isLiving(node)) {
        sessions.endAll(node);
      }
    }
  }

  private Reply allSent(Delegated batch) {
    int node = batch.getNode();
    if (delegations.holderOf(node).backupHasSent(batch.getSentBy(), batch.getBackups().getId())
        && !nodes.isLiving(node)) {
      delegations.ended(node, inodes);
    }
    return FixedReplies.DONE;
  }
}
