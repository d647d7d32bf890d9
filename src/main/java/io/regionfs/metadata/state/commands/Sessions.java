package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.Opens;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Seals;
import io.regionfs.proto.AttributesList;
import io.regionfs.proto.Close;
import io.regionfs.proto.CloseFiles;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.FileRights;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Open;
import io.regionfs.proto.OpenFiles;
import io.regionfs.proto.Removal;
import io.regionfs.proto.RemovalList;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Resumed;
import io.regionfs.proto.Resumption;
import io.regionfs.proto.Settle;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Carries out opens and closes, and keeps the write sessions of files.
 *
 * <p>The values that end a write session are trusted only if no other node can have written since
 * they were read. If several nodes wrote an inode at the same time, it stays {@code atHome} after
 * the last close, until a settle command brings the home's values.
 */
public final class Sessions {
  private final Inodes inodes;
  private final Nodes nodes;
  private final Supplier<OldLogReplay> old;
  private final ExportCommands exports;
  private final Seals seals;
  private final LostMappers lostMappers;

  public Sessions(
      Inodes inodes, Nodes nodes, Supplier<OldLogReplay> old, ExportCommands exports, Seals seals) {
    this.seals = seals;
    this.exports = exports;
    this.inodes = inodes;
    this.nodes = nodes;
    this.old = old;
    this.lostMappers = new LostMappers(inodes);
  }

  /**
   * ESTALE if the node is not a member, because its lease has expired for example. What it opened
   * would never be closed.
   */
  public void checkMember(int node) {
    if (!nodes.isLiving(node)) {
      throw new RefusedException(Errno.ESTALE, "node " + node + " is not a member");
    }
  }

  public Reply open(Open open, CommandTime now) {
    checkMember(open.getNode());
    Inode inode = inodes.get(open.getInode());
    exports.checkLives(inode.id);
    if (open.getWrite() && inode.type() != FileType.FILE_TYPE_FILE) {
      throw new RefusedException(Errno.EISDIR, "only files are written");
    }
    boolean writes = open.getWrite() && !CachedInodes.isCached(inode); // its copy-up comes first
    if (writes) {
      seals.beforeWriting(inode);
      if (now.revision() < CommandRevision.FENCES_LAPSED_WRITES) {
        nodes.lapsedWrites().end(open.getNode(), inode.id);
      }
    }
    Reply reply = FixedReplies.attributes(inode);
    begin(inode, open.getNode(), writes);
    if (writes && open.getMapper() != 0) {
      Objects.requireNonNull(inode.opens).addMapper(open.getNode(), open.getMapper());
      lostMappers.remove(inode, open.getMapper());
    }
    return reply;
  }

  /** Makes an open on behalf of a node, unless the node or the file is gone. */
  public void openIfPossible(Open open) {
    Inode inode = inodes.find(open.getInode());
    if (inode != null
        && nodes.isLiving(open.getNode())
        && !inodes.delegations().isDelegated(inode.id)) {
      begin(inode, open.getNode(), false);
    }
  }

  /**
   * Applies the closes that a command carries, if all are still right, and says so in its reply.
   */
  public Reply closeAfter(Reply reply, CloseFiles files, CommandTime now) {
    for (Close close : files.getClosesList()) {
      Inode inode = inodes.find(close.getInode());
      if (inodes.delegations().isDelegated(close.getInode())
          || (inode != null && inode.mtime() != ProtoConversions.nanos(close.getMtimeBefore()))) {
        return reply;
      }
    }
    return reply.toBuilder().setClosed(close(files, now).getRemovals()).build();
  }

  /** What a lease on the file allows the node; null if it may have none. */
  public @Nullable FileRights rightsOf(Inode file, int node) {
    Opens opens = file.opens;
    boolean othersWrite = file.isAtHome() && (opens == null || opens.onlyWriter() != node);
    if (othersWrite && inodes.exports().find(file.id) != null) {
      return null; // it can end with its home, without a recall before
    }
    FileRights.Logged logged = FileRights.Logged.LOGGED_NOTHING;
    if (opens != null && opens.isOpenBy(node)) {
      logged =
          opens.writes(node)
              ? FileRights.Logged.LOGGED_WRITE_SESSION
              : FileRights.Logged.LOGGED_OPEN;
    }
    return FileRights.newBuilder()
        .setOthersWrite(othersWrite)
        .setLogged(logged)
        .setMayCloseLate(!inodes.quotas().coverAny(file) && !Seals.isPending(file))
        .build();
  }

  /** Opens those files for reading whose attributes here are current. */
  public Reply open(OpenFiles files) {
    checkMember(files.getNode());
    AttributesList.Builder opened = AttributesList.newBuilder();
    for (long id : files.getInodesList()) {
      Inode inode = inodes.find(id);
      if (inode != null
          && inode.type() == FileType.FILE_TYPE_FILE
          && inode.links > 0
          && !inode.isAtHome()
          && inodes.exports().find(id) == null
          && !inodes.delegations().isDelegated(id)) {
        opened.addAttributes(inode.attributes());
        begin(inode, files.getNode(), false);
      }
    }
    return Reply.newBuilder().setOpened(opened).build();
  }

  public void begin(Inode inode, int node, boolean write) {
    inodes.touch(inode);
    if (inode.opens == null) {
      inode.opens = new Opens();
    }
    inode.opens.open(node, write);
    if (write && nodes.lapsedWrites().hasFile(inode.id)) {
      inode.opens.share();
    }
    inode.setAtHome(inode.isAtHome() || write);
    nodes.opened(node, inode.id);
  }

  /**
   * Closes an inode for a node. An inode that is not open or does not exist any more is no error.
   */
  public Reply close(Close close, CommandTime now) {
    Inode inode = inodes.find(close.getInode());
    if (inode == null) {
      return FixedReplies.NOTHING_REMOVED;
    }
    inodes.touch(inode);
    if (close.hasAtime()) {
      inode.readAt(ProtoConversions.nanos(close.getAtime()));
    }
    boolean wrote = inode.opens != null && inode.opens.writes(close.getNode());
    endSession(inode, close, now);
    if (wrote) {
      seals.writerClosed(inode);
    }
    if (close.getWrite()) {
      return FixedReplies.attributes(inode);
    }
    nodes.closed(close.getNode(), inode.id);
    Removal removal = end(inode, close.getNode());
    return FixedReplies.removal(removal, inode.isAtHome() && !inode.isDead());
  }

  public Reply close(CloseFiles files, CommandTime now) {
    RemovalList.Builder freed = RemovalList.newBuilder();
    for (Close close : files.getClosesList()) {
      Removal removal = close(close, now).getRemoval();
      if (removal.getDeadInode() != 0) {
        freed.addRemovals(removal);
      }
    }
    return Reply.newBuilder().setRemovals(freed).build();
  }

  private void endSession(Inode inode, Close close, CommandTime now) {
    long bytes = inodes.quotas().allowances().of(inode);
    boolean alone = inode.opens != null && !inode.opens.isShared();
    boolean ended = inode.opens != null && inode.opens.closeWrite(close.getNode());
    if (!close.hasSettled()) {
      return;
    }
    if (ended && alone) {
      inode.settle(close.getSettled(), now);
      inode.setAtHome(false);
    } else if (ended) {
      inode.settleIfLater(close.getSettled(), now);
    }
    inodes.quotas().settled(inode, bytes);
  }

  private Removal end(Inode inode, int node) {
    if (inode.opens != null) {
      inodes.touch(inode);
      if (inode.opens.locks() != null) {
        old.get().endLocks(inode, node);
      }
      inode.opens.close(node);
      if (!inode.opens.isOpen()) {
        inode.opens = null;
      }
    }
    return inodes.removeIfDead(inode);
  }

  /**
   * Takes the values that the home reported. They are ignored while a node writes the inode,
   * because newer ones will follow, and if the inode was settled already.
   */
  public Reply settle(Settle values, CommandTime now) {
    Inode inode = inodes.get(values.getInode());
    if (awaitsSettling(inode)) {
      long bytes = inodes.quotas().allowances().of(inode);
      inodes.touch(inode);
      inode.settle(values, now);
      inode.setAtHome(false);
      seals.settled(inode);
      inodes.quotas().settled(inode, bytes);
    }
    return FixedReplies.DONE;
  }

  /** Whether only the home knows the file's size and times, although no node can write it. */
  public boolean awaitsSettling(Inode inode) {
    boolean written = inode.opens != null && inode.opens.isWritten();
    return inode.isAtHome() && !written && !nodes.lapsedWrites().hasFile(inode.id);
  }

  /**
   * Ends all opens and locks of a node. Its write sessions become {@link
   * io.regionfs.metadata.state.records.LapsedWrites}, and its writable mappings {@link
   * LostMappers}.
   */
  public void endAll(int node) {
    inodes.lockMarks().endOfNode(node);
    inodes.lockRights().of(node).forEach(inodes.lockRights()::remove);
    List<Long> opened = nodes.forgetOpens(node);
    for (long id : opened) {
      Inode inode = inodes.find(id);
      if (inode != null) {
        if (inode.opens != null && inode.opens.writes(node)) {
          nodes.onWriteLapsed(node, id);
          markIfMapped(inode, inode.opens.mapper(node));
        }
        end(inode, node);
      }
    }
  }

  private void markIfMapped(Inode file, long mapper) {
    if (mapper != 0) {
      lostMappers.add(file, mapper);
    }
  }

  /**
   * Keeps those opens and locks of a node that its new process has taken over; see {@link
   * Resumption}.
   */
  public Resumed resume(Nodes.Member member, Resumption kept) {
    int node = member.id();
    for (long id : kept.getFilesList()) {
      Inode inode = inodes.find(id);
      if (inode != null && inode.type() == FileType.FILE_TYPE_FILE && mayResume(inode, node)) {
        begin(inode, node, false);
      }
    }
    Set<Long> files = new HashSet<>(kept.getFilesList());
    Set<Long> written = new HashSet<>(kept.getWrittenList());
    Map<Long, List<FileLock>> locked =
        kept.getLocksList().stream().collect(Collectors.groupingBy(FileLock::getInode));
    Map<Long, List<FileLock>> waits =
        kept.getWaitsList().stream().collect(Collectors.groupingBy(FileLock::getInode));
    if (!inodes.lockRights().of(node).isEmpty()) {
      old.get().endLockRights(node, kept);
    }
    Set<FileLock> held = new HashSet<>();
    for (long id :
        member.opens().filter(id -> id >= kept.getFirst() && id <= kept.getLast()).toList()) {
      Inode inode = inodes.find(id);
      if (inode == null || inode.opens == null || !files.contains(id)) {
        nodes.closed(node, id);
        if (inode != null) {
          end(inode, node);
        }
        continue;
      }
      if (inode.opens.writes(node) && !written.contains(id)) {
        inodes.touch(inode);
        inode.opens.closeWrite(node);
      }
      if (inode.opens.locks() != null) {
        List<FileLock> repeated = waits.getOrDefault(id, List.of());
        held.addAll(old.get().keepLocks(inode, node, locked.getOrDefault(id, List.of()), repeated));
      }
    }
    Resumed.Builder resumed = Resumed.newBuilder();
    IntStream.range(0, kept.getLocksCount())
        .filter(i -> !held.contains(kept.getLocks(i)))
        .forEach(resumed::addLostLocks);
    return resumed.build();
  }

  /**
   * Whether the file may be open under a lease of the node. Another node's delegation has ended all
   * leases.
   */
  private boolean mayResume(Inode inode, int node) {
    boolean open = inode.opens != null && inode.opens.isOpenBy(node);
    return !open
        && !inode.isDead()
        && (!inodes.delegations().isDelegated(inode.id)
            || inodes.delegations().holder(inode.id) == node);
  }
}
