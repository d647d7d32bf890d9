package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Exports.Exported;
import io.regionfs.metadata.state.records.Exports.Place;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.MutationListener;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.ExportFile;
import io.regionfs.proto.ExportList;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Removal;
import io.regionfs.proto.Reply;
import java.util.List;

/**
 * Commands and queries for files that exist only as long as a process at their home. When the
 * process or the home ends, the file is ended: its names are removed, it cannot be opened any more,
 * and the nodes that have it open are told.
 */
public final class ExportCommands {
  /** The largest number of exports in a list. It fits into a message. */
  public static final int MOST_AT_ONCE = 500;

  private final Inodes inodes;
  private final Nodes nodes;
  private final MutationListener mutations;

  public ExportCommands(Inodes inodes, Nodes nodes, MutationListener mutations) {
    this.inodes = inodes;
    this.nodes = nodes;
    this.mutations = mutations;
  }

  /**
   * Ties a file to a process, or frees it from one. EINVAL if it is no regular file; ESTALE if it
   * was ended.
   */
  public Reply export(ExportFile ask) {
    Inode inode = inodes.get(ask.getInode());
    if (inode.type() != FileType.FILE_TYPE_FILE) {
      throw new RefusedException(Errno.EINVAL, "only files are exported");
    }
    checkLives(inode.id);
    inodes.exports().remove(inode.id);
    if (ask.hasExporter()) {
      if (!nodes.isLiving(inode.home())) {
        throw new RefusedException(Errno.ESTALE, "the home is not a member");
      }
      inodes.exports().add(inode.id, inode.home(), ask.getExporter());
      inodes.forEachNameOf(inode, inodes.exports()::entered);
    }
    return FixedReplies.DONE;
  }

  /** ESTALE if the file was ended. */
  void checkLives(long inode) {
    Exported exported = inodes.exports().find(inode);
    if (exported != null && exported.isEnded()) {
      throw new RefusedException(
          Errno.ESTALE, "the process that exported inode " + inode + " has ended");
    }
  }

  /**
   * Ends a file, if it is exported. Names in delegated directories stay until it is ended again.
   */
  public Reply end(long id, CommandTime now) {
    Exported exported = inodes.exports().find(id);
    Inode inode = inodes.find(id);
    if (exported == null || inode == null || (exported.isEnded() && inode.links == 0)) {
      return FixedReplies.NOTHING_REMOVED;
    }
    exported.end();
    if (inode.opens != null) {
      mutations.tell(inode.id, inode.opens.nodes());
    }
    inodes.touch(inode);
    inode.changed(now);
    Removal removal = Removal.getDefaultInstance();
    for (Place place : exported.names()) {
      if (inodes.get(place.directory()) instanceof Directory parent
          && !inodes.delegations().isHeldSingly(parent.id)) {
        inodes.strike(parent, place.entry());
        parent.modified(now);
        removal = inodes.unlinked(inode, parent, now);
      }
    }
    return FixedReplies.removal(removal);
  }

  /** Ends all exported files of a home that is gone. */
  public void endAll(int home, CommandTime now) {
    for (Exported exported : inodes.exports().at(home, 0, Integer.MAX_VALUE)) {
      var _ = end(exported.inode(), now);
    }
  }

  /**
   * The export of the inode. The list is empty if the file does not depend on a process. ENOENT if
   * there is no such inode.
   */
  public Reply exportOf(long id) {
    Inode inode = inodes.get(id);
    Exported exported = inodes.exports().find(inode.id);
    ExportList.Builder list = ExportList.newBuilder();
    if (exported != null) {
      list.addExports(exported.record());
    }
    return Reply.newBuilder().setExports(list).build();
  }

  /**
   * The exports at this home that have not ended, in ascending order, as many as fit into a
   * message.
   */
  public Reply exportsAt(int home, long after) {
    ExportList.Builder list = ExportList.newBuilder();
    List<Exported> found = inodes.exports().at(home, after, MOST_AT_ONCE + 1);
    found.stream().limit(MOST_AT_ONCE).forEach(exported -> list.addExports(exported.record()));
    list.setMore(found.size() > MOST_AT_ONCE);
    return Reply.newBuilder().setExports(list).build();
  }
}
