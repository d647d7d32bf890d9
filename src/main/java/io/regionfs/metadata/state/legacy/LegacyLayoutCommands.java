package io.regionfs.metadata.state.legacy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.model.ReplicaSet.Role;
import io.regionfs.metadata.FileLayouts;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.commands.LayoutCommands;
import io.regionfs.metadata.state.commands.OldLogReplay.Ability;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.MoveFile;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetCopies;
import io.regionfs.proto.TakeHome;
import java.util.HashSet;
import java.util.List;

/** Translates the commands of releases without layouts into changes of the layout. */
final class LegacyLayoutCommands {
  private final Inodes inodes;
  private final Nodes nodes;
  private final LayoutCommands layouts;
  private final LegacyNodes oldNodes;

  LegacyLayoutCommands(Inodes inodes, Nodes nodes, LayoutCommands layouts, LegacyNodes oldNodes) {
    this.inodes = inodes;
    this.nodes = nodes;
    this.layouts = layouts;
    this.oldNodes = oldNodes;
  }

  /** The layout of a new file whose command names a home and stripes. */
  static Layout stripesOf(Create create) {
    List<Integer> hosts = create.getStripeHostsList();
    boolean possible =
        create.getStripeBytes() > 0
            && hosts.size() > 1
            && hosts.get(0) == create.getHome()
            && new HashSet<>(hosts).size() == hosts.size();
    if (!possible) {
      throw new RefusedException(Errno.EINVAL, "stripes that no file can have");
    }
    return FileLayouts.unversioned(create.getHome(), List.of(), create.getStripeBytes(), hosts, 1);
  }

  Reply setCopies(SetCopies set) {
    NodeId primary = new NodeId(set.getHome());
    Inode file = inodes.get(set.getInode());
    int index = partWithPrimary(file, primary);
    Layout layout = file.layout();
    List<NodeId> backups = ProtoConversions.nodes(set.getCopiesList());
    for (NodeId host : backups) {
      Role role = layout.roleOf(host);
      boolean taken = role == Role.PRIMARY || (role != Role.NONE && layout.partOf(host) != index);
      if (taken || (role != Role.IN_SYNC && !nodes.isLiving(host.value()))) {
        throw new RefusedException(Errno.ENXIO, "node " + host + " cannot have a copy");
      }
    }
    if (!backups.isEmpty()) {
      oldNodes.require(Ability.COPIES);
    }
    layouts.replace(file, layout.withPart(index, layout.part(index).withInSync(backups)));
    return FixedReplies.DONE;
  }

  Reply takeHome(TakeHome take) {
    NodeId from = new NodeId(take.getFrom());
    NodeId to = new NodeId(take.getTo());
    Inode file = inodes.get(take.getInode());
    int index = partWithPrimary(file, from);
    ReplicaSet part = file.layout().part(index);
    if (part.roleOf(to) != Role.IN_SYNC) {
      throw new RefusedException(Errno.ESTALE, "the copy at node " + to + " is old");
    }
    layouts.checkFailOver(from, to, take.getLost());
    ReplicaSet next = part.promote(to).without(from);
    return replace(file, index, take.getAdoptsCopies() ? next : next.withInSync(List.of()));
  }

  /** The change time is the fence: an old home changes it before it serves the file again. */
  Reply move(MoveFile move) {
    NodeId from = new NodeId(move.getFrom());
    NodeId to = new NodeId(move.getTo());
    Inode file = layouts.file(move.getInode());
    int index = partWithPrimary(file, from);
    layouts.checkHandOver(file, from, to);
    if (file.ctime() != ProtoConversions.nanos(move.getCtime())) {
      throw new RefusedException(Errno.ESTALE, "the file's attributes have changed");
    }
    Layout layout = file.layout();
    int other = layout.partOf(to);
    if (layout.hasSeveralParts() && other >= 0 && (other != index || to.equals(from))) {
      throw new RefusedException(Errno.EBUSY, "the new home has other stripes of the file");
    }
    ReplicaSet next = layout.part(index).promote(to);
    return replace(file, index, layout.roleOf(to) == Role.IN_SYNC ? next : next.without(from));
  }

  private Reply replace(Inode file, int index, ReplicaSet part) {
    layouts.replace(file, file.layout().withPart(index, part));
    return FixedReplies.attributes(file);
  }

  private static int partWithPrimary(Inode file, NodeId node) {
    if (file.type() != FileType.FILE_TYPE_FILE || file.layout().roleOf(node) != Role.PRIMARY) {
      throw new RefusedException(Errno.ESTALE, "the file is not at node " + node);
    }
    return file.layout().partOf(node);
  }
}
