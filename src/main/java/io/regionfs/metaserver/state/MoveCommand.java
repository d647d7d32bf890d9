package io.regionfs.metaserver.state;

import io.regionfs.meta.Messages;
import io.regionfs.model.Errno;
import io.regionfs.proto.FileType;
import io.regionfs.proto.MoveFile;
import io.regionfs.proto.Reply;
import java.util.List;

/**
 * Gives a file a new home. The old home asks for this while it serves nobody, and serves again if
 * it is refused. So a request that arrives late must not succeed: an old home that has restarted
 * changes the file's ctime before it serves the file again.
 */
final class MoveCommand {
  private MoveCommand() {}

  static Reply run(MoveFile move, Inodes inodes, Nodes nodes) {
    Inode inode = inodes.get(move.getInode());
    if (inode.type() != FileType.FILE_TYPE_FILE) {
      throw new RefusedException(Errno.EINVAL, "inode " + inode.id + " is no file");
    }
    List<Integer> stripes = StripedFiles.hosts(inode);
    if (inode.home != move.getFrom() && !stripes.contains(move.getFrom())) {
      throw new RefusedException(Errno.ESTALE, "the file is not at node " + move.getFrom());
    }
    if (inodes.exports().find(inode.id) != null) {
      throw new RefusedException(Errno.EBUSY, "the file ends with a process of its host");
    }
    requireUsable(move.getFrom(), nodes);
    requireUsable(move.getTo(), nodes);
    for (Nodes.Member member : nodes.all()) {
      if (member.isLiving() && !member.identity().getFollowsFiles()) {
        throw new RefusedException(
            Errno.EOPNOTSUPP,
            "host "
                + member.identity().getName()
                + " would not find the file again: upgrade RegionFS there first");
      }
    }
    if (inode.ctime() != Messages.nanos(move.getCtime())) {
      throw new RefusedException(Errno.ESTALE, "the file's attributes have changed");
    }
    if (stripes.contains(move.getTo())) {
      throw new RefusedException(Errno.EBUSY, "the new home has other stripes of the file");
    }
    if (stripes.isEmpty()) {
      inodes.move(inode, move.getTo());
      CopyCommands.swap(inodes, inode, move.getFrom());
    } else {
      StripedFiles.move(inodes, inode, move.getFrom(), move.getTo());
    }
    return FixedReplies.attributes(inode);
  }

  private static void requireUsable(int node, Nodes nodes) {
    Nodes.Member member = nodes.find(node);
    if (member == null || !member.isLiving() || member.identity().getReadOnly()) {
      throw new RefusedException(Errno.ENXIO, "node " + node + " is away");
    }
  }
}
