package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.BlockedPath;
import io.regionfs.proto.BlockedPaths;
import io.regionfs.proto.Reply;
import java.util.List;

/** Lists the topmost inodes that are delegated to each node that has ended. Changes nothing. */
final class BlockedTrees {
  static final int MOST_PER_HOST = 20;

  private static final int MOST_BYTES = RpcTransport.MAX_MESSAGE_BYTES / 2;

  private BlockedTrees() {}

  static Reply list(Inodes inodes, Nodes nodes) {
    Delegations delegations = inodes.delegations();
    BlockedPaths.Builder answer = BlockedPaths.newBuilder();
    int room = MOST_BYTES;
    long all = 0;
    for (int node : delegations.nodes().filter(id -> !nodes.isLiving(id)).sorted().toArray()) {
      List<Inode> tops =
          delegations.of(node).filter(id -> isTop(inodes, id, node)).mapToObj(inodes::get).toList();
      all += tops.size();
      for (Inode top : tops.subList(0, Math.min(tops.size(), MOST_PER_HOST))) {
        BlockedPath path =
            BlockedPath.newBuilder().setPath(pathOf(top)).setHost(nodes.nameOf(node)).build();
        if (path.getSerializedSize() <= room) {
          room -= path.getSerializedSize();
          answer.addPaths(path);
        }
      }
    }
    return Reply.newBuilder()
        .setBlockedPaths(answer.setOmitted(all - answer.getPathsCount()))
        .build();
  }

  /** False also if the inode has no name, or only hard links that a walk would have to find. */
  private static boolean isTop(Inodes inodes, long id, int node) {
    Inode at = inodes.find(id);
    while (at != null && at.namedIn != null) {
      at = at.namedIn;
      if (inodes.delegations().holder(at.id) == node) {
        return false;
      }
    }
    return at != null && at.id == InodeId.ROOT.value();
  }

  static ByteString pathOf(Inode inode) {
    ByteString slash = ByteString.copyFromUtf8("/");
    ByteString path = ByteString.EMPTY;
    for (Inode at = inode; at != null && at.name != null; at = at.namedIn) {
      path = slash.concat(at.name.name()).concat(path);
    }
    return path.isEmpty() ? slash : path;
  }
}
