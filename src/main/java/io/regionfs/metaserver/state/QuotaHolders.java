package io.regionfs.metaserver.state;

import io.regionfs.metaserver.state.Quota.Use;
import io.regionfs.proto.Create;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Rename;
import io.regionfs.proto.RequestAllowance;
import java.util.List;
import java.util.function.Predicate;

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
  public QuotaEntrants entrants(Operation operation) {
    return new QuotaEntrants(inodes, operation);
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
  public boolean lacksRoom(RequestAllowance ask) {
    return !lackingRoom(ask).isEmpty();
  }

  /** The allowances of a node that may keep a command from finding room. */
  public List<HostAllowance> inTheWayOf(Operation operation, int node) {
    Predicate<Quota> needed =
        switch (operation.getOperationCase()) {
          case CREATE -> lackingRoom(operation.getCreate())::contains;
          case REQUEST_ALLOWANCE -> lackingRoom(operation.getRequestAllowance())::contains;
          default -> quota -> true;
        };
    return quotas.hosts().of(node, needed);
  }

  private List<Quota> lackingRoom(Create create) {
    return inodes.find(create.getParent()) instanceof Directory parent
        ? lackingRoom(quotas.quotas(quotas.within(parent), create.getUid()), Use.ONE_INODE)
        : List.of();
  }

  private List<Quota> lackingRoom(RequestAllowance ask) {
    Inode inode = inodes.find(ask.getInode());
    return inode == null
        ? List.of()
        : lackingRoom(
            quotas.quotas(inode.quota, inode.uid), new Use(0, ask.getLeast() - ask.getHeld()));
  }

  private List<Quota> lackingRoom(List<Quota> all, Use more) {
    return all.stream().filter(quota -> !more.fitsInto(quotas.left(quota))).toList();
  }

  /** Whether a command may change the limits of delegated files, or has just done so. */
  public boolean changesLimits(Operation operation) {
    Rename rename = operation.getRename();
    return operation.hasSetQuota()
        || (!Footprint.movedDirectories(inodes, operation).isEmpty()
            && inodes.find(rename.getOldParent()) instanceof Directory from
            && inodes.find(rename.getNewParent()) instanceof Directory to
            && quotas.within(from) != quotas.within(to));
  }
}
