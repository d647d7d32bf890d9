package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.model.ReplicaSet.Role;
import io.regionfs.metadata.FileLayouts;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.commands.OldLogReplay.Ability;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Seals;
import io.regionfs.proto.ChangeLayout;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Reply;
import java.util.List;
import java.util.NavigableSet;
import java.util.function.Supplier;

/**
 * Gives new files their layouts, and changes layouts. A change names the version that it expects,
 * so a request that arrives late has no effect.
 *
 * <p>The invariant: a backup is in sync only if it has every change that was acknowledged. Only the
 * primary knows that. So for each part:
 *
 * <table>
 *   <caption>Who may make which change</caption>
 *   <tr><th>change<th>who
 *   <tr><td>a host begins or ends to sync<td>any node
 *   <tr><td>a backup enters or leaves the in-sync set<td>the primary
 *   <tr><td>hand-over: an in-sync backup becomes the primary<td>the primary
 *   <tr><td>fail-over: the same, after the primary has ended or lost the bytes<td>that backup. It
 *       may shrink the in-sync set, which the former primary cannot enter
 *   <tr><td>a component is added or dropped at the end of the file<td>any node
 *   <tr><td>restore: a sealed file with a lost part gets one new part<td>its new primary
 * </table>
 */
public final class LayoutCommands {
  private final Inodes inodes;
  private final Nodes nodes;
  private final Supplier<OldLogReplay> old;

  public LayoutCommands(Inodes inodes, Nodes nodes, Supplier<OldLogReplay> old) {
    this.inodes = inodes;
    this.nodes = nodes;
    this.old = old;
  }

  /** The layout that the maker of an inode asks for. Changes nothing. */
  Layout askedFor(Create create) {
    if (create.getType() != FileType.FILE_TYPE_FILE) {
      return Layout.NONE;
    }
    if (!create.hasLayout()) {
      return create.getStripeHostsCount() == 0
          ? FileLayouts.unversioned(create.getHome(), List.of(), 0, List.of(), 1)
          : old.get().stripesOf(create);
    }
    Layout asked = ProtoConversions.layout(create.getLayout()).withVersion(1);
    LayoutShape.check(asked);
    if (asked.home().value() != create.getHome()) {
      throw new RefusedException(Errno.EINVAL, "the layout does not begin with the home");
    }
    for (int i = 0; i < asked.parts().size(); i++) {
      ReplicaSet part = asked.part(i);
      if (nodes.isForgotten(part.primary().value())) {
        throw new RefusedException(
            Errno.EREMCHG, "node " + part.primary() + " is no member any more");
      }
      // A file from a delegated directory exists already, and must not be refused for a backup.
      for (NodeId host : part.hosts()) {
        if (nodes.isForgotten(host.value())) {
          asked = asked.withPart(i, asked.part(i).without(host));
        }
      }
    }
    return asked;
  }

  /** Gives a new file its layout, after it has inherited its extended attributes. */
  void begin(Inode file, Layout asked) {
    if (file.type() != FileType.FILE_TYPE_FILE) {
      return;
    }
    Layout layout = asked.hasSeveralParts() && !maySpread(file, asked) ? file.layout() : asked;
    inodes.setLayout(file, layout.withWanted(wanted(file)));
  }

  /** Whether a new file may have several parts. If not, it gets a plain layout. */
  private boolean maySpread(Inode file, Layout asked) {
    return (!PlacementXattrs.hasReplicas(file) || asked.version() > 0)
        && (!inodes.quotas().limitBytes(file) || nodes.anyKnowsLayouts())
        && (!nodes.hasOldMember() || old.get().allowsParts(file, asked));
  }

  private static int wanted(Inode file) {
    return Math.max(1, PlacementXattrs.wanted(file));
  }

  /** To be called after a program has changed the inode's extended attributes. */
  void followXattrs(Inode inode) {
    if (inode.type() == FileType.FILE_TYPE_FILE) {
      replace(inode, inode.layout().withWanted(wanted(inode)));
    }
  }

  /**
   * Stores a change that named no version. In the logs from before layouts, the version stays 0.
   */
  public void replace(Inode file, Layout next) {
    if (!next.equals(file.layout())) {
      boolean counts = next.version() > 0 || nodes.anyKnowsLayouts();
      inodes.setLayout(file, next.withVersion(counts ? next.version() + 1 : 0));
    }
  }

  /** The file's change time stays: where its bytes are is no change for programs. */
  public Reply change(ChangeLayout change) {
    Inode file = file(change.getInode());
    Layout before = file.layout();
    Layout next = ProtoConversions.layout(change.getLayout()).withWanted(before.wanted());
    if (next.version() != before.version()) {
      return stale(file, next.version());
    }
    if (CachedInodes.isCached(file) && next.equals(before)) {
      raiseVersion(file);
      return FixedReplies.attributes(file);
    }
    if (change.getRestores()) {
      return restore(file, next, change);
    }
    LayoutShape.checkChange(before, next);
    for (int i = 0; i < next.parts().size(); i++) {
      if (i < before.parts().size()) {
        checkPart(file, before.part(i), next.part(i), change);
      } else {
        requireNotExported(file);
        next.part(i).hosts().forEach(this::requireUsable);
      }
    }
    for (NodeId host : next.hosts()) {
      requireDropped(file, host);
      if (before.partOf(host) >= 0 && before.partOf(host) != next.partOf(host)) {
        throw new RefusedException(Errno.EBUSY, "node " + host + " has another part of the file");
      }
    }
    if (!FileLayouts.isKnownToOldNodes(next)) {
      requireOfAll(Ability.LAYOUTS);
    }
    inodes.setLayout(file, next.withVersion(before.version() + 1));
    inodes.quotas().layoutChanged(file, before);
    return FixedReplies.attributes(file);
  }

  /** The refusal of a change that has expected another version. */
  static Reply stale(Inode file, long expected) {
    String detail =
        "the file's layout has version " + file.layout().version() + ", not " + expected;
    return FixedReplies.refusal(Errno.ESTALE, detail).toBuilder()
        .setCurrentLayout(ProtoConversions.layout(file.layout()))
        .build();
  }

  void raiseVersion(Inode file) {
    inodes.setLayout(file, file.layout().withVersion(file.layout().version() + 1));
  }

  /** For an origin's file, whose bytes a node has written to pending replicas at these hosts. */
  void giveFirstParts(Inode file, Layout filled) {
    LayoutShape.check(filled);
    filled.hosts().forEach(this::requireUsable);
    inodes.setLayout(file, filled.withVersion(filled.version() + 1));
  }

  /**
   * The asker has written all bytes from its cached replica into a new region, or into its own part
   * and that part's backups. All other hosts are told to drop what they have.
   */
  private Reply restore(Inode file, Layout next, ChangeLayout change) {
    Layout before = file.layout();
    NodeId asker = new NodeId(change.getNode());
    if (!Seals.isSealed(file) || !next.equals(before.restoredAt(asker))) {
      throw new RefusedException(Errno.EPERM, "the file cannot be restored like this");
    }
    if (!change.getLost() && before.parts().stream().allMatch(this::hasLivingReplica)) {
      throw new RefusedException(Errno.EBUSY, "the hosts of the file are at work");
    }
    requireNotExported(file);
    requireUsable(asker);
    requireDropped(file, asker);
    for (NodeId host : before.hosts()) {
      if (next.partOf(host) < 0 && !nodes.isForgotten(host.value())) {
        inodes.addDead(host.value(), file.id);
      }
    }
    inodes.setLayout(file, next.withVersion(before.version() + 1));
    inodes.quotas().layoutChanged(file, before);
    return FixedReplies.attributes(file);
  }

  private boolean hasLivingReplica(ReplicaSet part) {
    return part.upToDate().stream().anyMatch(host -> nodes.isLiving(host.value()));
  }

  /** A host that a restore has told to drop its bytes would drop its new ones, too. */
  private void requireDropped(Inode file, NodeId host) {
    NavigableSet<Long> dead = inodes.dead().get(host.value());
    if (dead != null && dead.contains(file.id)) {
      throw new RefusedException(
          Errno.EBUSY, "node " + host + " still has old bytes of the file: try again");
    }
  }

  private void checkPart(Inode file, ReplicaSet before, ReplicaSet next, ChangeLayout change) {
    NodeId asker = new NodeId(change.getNode());
    boolean byPrimary = asker.equals(before.primary());
    if (!next.primary().equals(before.primary())) {
      if (before.roleOf(next.primary()) != Role.IN_SYNC) {
        throw new RefusedException(Errno.EPERM, "node " + next.primary() + " is not in sync");
      }
      if (byPrimary) {
        checkHandOver(file, before.primary(), next.primary());
      } else if (asker.equals(next.primary()) && before.inSync().containsAll(next.inSync())) {
        checkFailOver(before.primary(), asker, change.getLost());
      } else {
        throw notPrimary(before);
      }
    } else if (!byPrimary && !next.inSync().equals(before.inSync())) {
      throw notPrimary(before);
    }
    List<NodeId> upToDate = before.upToDate();
    for (NodeId host : next.inSync()) {
      if (!upToDate.contains(host)) {
        requireUsable(host);
        requireOfAll(Ability.COPIES);
      }
    }
    next.syncing().stream()
        .filter(host -> before.roleOf(host) == Role.NONE)
        .forEach(this::requireUsable);
  }

  private static RefusedException notPrimary(ReplicaSet part) {
    return new RefusedException(
        Errno.EPERM, "only the primary, node " + part.primary() + ", says who is in sync");
  }

  /** EINVAL if the inode is no file. */
  public Inode file(long id) {
    Inode inode = inodes.get(id);
    if (inode.type() != FileType.FILE_TYPE_FILE) {
      throw new RefusedException(Errno.EINVAL, "inode " + inode.id + " is no file");
    }
    return inode;
  }

  public void checkHandOver(Inode file, NodeId from, NodeId to) {
    requireNotExported(file);
    requireUsable(from);
    requireUsable(to);
    requireOfAll(Ability.MOVES);
  }

  /**
   * @param lost whether the primary is alive, but has lost the bytes
   */
  public void checkFailOver(NodeId from, NodeId to, boolean lost) {
    if (!lost && nodes.isLiving(from.value())) {
      throw new RefusedException(Errno.EBUSY, "node " + from + " is at work");
    }
    if (!nodes.isLiving(to.value())) {
      throw new RefusedException(Errno.ENXIO, "node " + to + " is away");
    }
  }

  private void requireNotExported(Inode file) {
    if (inodes.exports().find(file.id) != null) {
      throw new RefusedException(Errno.EBUSY, "the file ends with a process of its host");
    }
  }

  private void requireUsable(NodeId node) {
    Nodes.Member member = nodes.find(node.value());
    if (member == null || !member.isLiving() || member.identity().getReadOnly()) {
      throw new RefusedException(Errno.ENXIO, "node " + node + " is away");
    }
  }

  private void requireOfAll(Ability ability) {
    if (nodes.hasOldMember()) {
      old.get().require(ability);
    }
  }
}
