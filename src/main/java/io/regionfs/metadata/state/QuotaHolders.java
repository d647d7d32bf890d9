package io.regionfs.metadata.state;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.Operation;
import java.util.List;

/** Finds what the leader has to recall from nodes because of quotas. Changes nothing. */
public final class QuotaHolders {
  private final Inodes inodes;
  private final Quotas quotas;
  private final Nodes nodes;

  QuotaHolders(Inodes inodes, Nodes nodes) {
    this.inodes = inodes;
    this.quotas = inodes.quotas();
    this.nodes = nodes;
  }

  /** The living nodes that may have changed the use of a quota without the service's knowledge. */
  public List<Integer> busy() {
    return quotas.isEmpty()
        ? List.of()
        : inodes.delegations().busy().stream().filter(nodes::isLiving).toList();
  }

  /** What the operation would put under a further quota of memory. */
  public QuotaEntrants entrants(CommandDescription command) {
    return new QuotaEntrants(inodes, command);
  }

  public boolean isLiving(int node) {
    return nodes.isLiving(node);
  }

  /** Whether a quota reserves room for the node. */
  public boolean hasAllowance(int node) {
    return !quotas.hosts().of(node, quota -> true).isEmpty();
  }

  /** Whether statfs(2) of an inode may show a quota. A new inode may not be known here yet. */
  public boolean mayShowQuota(long id) {
    Inode inode = inodes.find(id);
    return inode == null ? id != 0 : inode.quota != 0 || quotas.isLimited(id);
  }

  /** Whether a quota has too little left for what a home needs. */
  public boolean lacksRoom(Operation ask) {
    return !lackingRoom(ask).isEmpty();
  }

  /** The allowances of a node that may keep a command from finding room. */
  public List<HostAllowance> inTheWayOf(Operation operation, int node) {
    boolean adds = operation.hasRequestAllowance() || CommandDescription.of(operation).makesInode();
    return quotas.hosts().of(node, adds ? lackingRoom(operation)::contains : quota -> true);
  }

  private List<Quota> lackingRoom(Operation operation) {
    QuotaDemand demand = QuotaDemand.of(inodes, operation);
    return demand.quotas().stream()
        .filter(quota -> !demand.use().fitsInto(quotas.left(quota)))
        .toList();
  }

  /** Whether a command may change the limits of delegated files, or has just done so. */
  public boolean changesLimits(CommandDescription command) {
    return command.operation().hasSetQuota()
        || (!Footprint.movedDirectories(inodes, command).isEmpty()
            && inodes.find(command.directories().get(0)) instanceof Directory from
            && inodes.find(command.directories().get(1)) instanceof Directory to
            && quotas.within(from) != quotas.within(to));
  }
}
