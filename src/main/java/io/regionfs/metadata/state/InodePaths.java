package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.PathsOfInodes;
import io.regionfs.proto.Reply;

/** Tells the present paths of inodes, for display. Changes nothing. */
final class InodePaths {
  private static final int MOST_BYTES = RpcTransport.MAX_MESSAGE_BYTES / 2;

  /** The key and the lengths of an entry of the answer. */
  private static final int BYTES_BESIDE_A_PATH = 20;

  private InodePaths() {}

  /** Leaves out a delegated inode, whose holder may have renamed it, and what does not fit. */
  static Reply of(InodeList wanted, Inodes inodes) {
    PathsOfInodes.Builder answer = PathsOfInodes.newBuilder();
    int room = MOST_BYTES;
    for (long id : wanted.getInodesList()) {
      Inode inode = inodes.find(id);
      if (inode != null && inode.name != null && !inodes.delegations().isDelegated(id)) {
        ByteString path = BlockedTrees.pathOf(inode);
        room -= path.size() + BYTES_BESIDE_A_PATH;
        if (room < 0) {
          break;
        }
        answer.putPaths(id, path);
      }
    }
    return Reply.newBuilder().setPaths(answer).build();
  }
}
