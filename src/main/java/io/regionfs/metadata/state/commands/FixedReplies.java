package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.Removal;
import io.regionfs.proto.Reply;
import java.util.List;

/** Replies that are the same for many commands. */
public final class FixedReplies {
  public static final Reply DONE = Reply.getDefaultInstance();
  public static final Reply NOTHING_REMOVED =
      Reply.newBuilder().setRemoval(Removal.getDefaultInstance()).build();
  public static final Reply NO_SUCH_NAME = refusal(Errno.ENOENT, "no such name");
  public static final Reply NO_SUCH_INODE = refusal(Errno.ENOENT, "no such inode");

  private FixedReplies() {}

  public static Reply refusal(Errno errno, String detail) {
    return ErrorReplies.of(errno, detail);
  }

  /** The command waits until these inodes are returned by the nodes that have them. */
  public static Reply delegated(List<Long> inodes) {
    return refusal(Errno.EAGAIN, "delegated to a node").toBuilder().addAllDelegated(inodes).build();
  }

  public static Reply of(RefusedException refusal) {
    String detail = refusal.getMessage();
    return refusal(refusal.errno(), detail == null ? "" : detail);
  }

  /** For a lookup at the holder of a directory, which does not hold the inode. */
  public static Reply onlyName(Entry entry) {
    return Reply.newBuilder()
        .setPage(DirectoryPage.newBuilder().addEntries(entry.record()))
        .build();
  }

  public static Reply attributes(Inode inode) {
    return Reply.newBuilder().setAttributes(inode.attributes()).build();
  }

  /**
   * The reply to a close. {@code atHome} means that the inode still exists and that its home has
   * newer attributes.
   */
  static Reply removal(Removal removal, boolean atHome) {
    return atHome
        ? Reply.newBuilder().setRemoval(removal.toBuilder().setAtHome(true)).build()
        : removal(removal);
  }

  static Reply removal(Removal removal) {
    return removal.getDeadInode() == 0
        ? NOTHING_REMOVED
        : Reply.newBuilder().setRemoval(removal).build();
  }

  /** Replies are kept in the state, so they have to equal those of an older replica. */
  public static Reply asOf(int revision, Reply reply) {
    if (revision >= CommandRevision.NAMES_FREED_PARTS
        || !(reply.hasRemoval() || reply.hasRemovals())) {
      return reply;
    }
    Reply.Builder old = reply.toBuilder();
    if (old.hasRemoval()) {
      old.getRemovalBuilder().clearOtherPrimaries();
    } else {
      old.getRemovalsBuilder()
          .getRemovalsBuilderList()
          .forEach(Removal.Builder::clearOtherPrimaries);
    }
    return old.build();
  }
}
