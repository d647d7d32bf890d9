package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Device;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Seals;
import io.regionfs.metadata.state.records.Symlink;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.Link;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Reply;
import java.util.List;
import java.util.function.LongSupplier;

/** Creates and removes names. Every command checks everything before it changes anything. */
public final class NameCommands {
  private static final int SET_GROUP_ID = 02000;
  private static final int MAX_TARGET_BYTES = 4095;

  /** The largest number of names of one file, as in ext4. */
  private static final int MAX_LINKS = 65_000;

  private final Inodes inodes;
  private final Nodes nodes;
  private final Sessions sessions;
  private final InodeCommands inodeCommands;
  private final LayoutCommands layouts;
  private final QuotaCommands quotaCommands;

  public NameCommands(
      Inodes inodes,
      Nodes nodes,
      Sessions sessions,
      InodeCommands inodeCommands,
      LayoutCommands layouts,
      QuotaCommands quotaCommands) {
    this.quotaCommands = quotaCommands;
    this.layouts = layouts;
    this.inodes = inodes;
    this.nodes = nodes;
    this.sessions = sessions;
    this.inodeCommands = inodeCommands;
  }

  /**
   * @param newInode gives the number of the new inode, once it is sure that there will be one
   */
  public Reply create(Create create, LongSupplier newInode, CommandTime now) {
    Directory parent =
        create.getUnnamed()
            ? inodes.directory(create.getParent())
            : parentOfNew(create.getParent(), create.getName());
    checkType(create);
    if (create.getType() == FileType.FILE_TYPE_FILE && nodes.isForgotten(create.getHome())) {
      boolean own = create.getOpenBy() == 0 || create.getOpenBy() == create.getHome();
      throw new RefusedException(
          own ? Errno.ESTALE : Errno.EREMCHG,
          "node " + create.getHome() + " is no member any more");
    }
    if (create.hasParentHome() && !create.getParentHome().equals(InodeCommands.homeOfNew(parent))) {
      throw new RefusedException(
          Errno.EREMCHG, "the directory's " + Metadata.HOME + " is another than the home's");
    }
    if (create.hasParentHome()
        && !create.getParentStripe().equals(PlacementXattrs.stripe(parent))) {
      throw new RefusedException(
          Errno.EREMCHG, "the directory's " + Metadata.STRIPE + " is another than the file's");
    }
    Layout layout = layouts.askedFor(create);
    boolean open = create.getOpenBy() != 0;
    if (open) {
      sessions.checkMember(create.getOpenBy());
    }
    long quota = inodes.quotas().within(parent);
    inodes.quotas().checkRoom(quota, create.getUid());
    Inode inode = make(create, newInode.getAsLong(), parent, now.nanos());
    inode.quota = quota;
    if (create.getType() == FileType.FILE_TYPE_FILE) {
      inode.renewDataVersion(now);
    }
    if (create.hasExporter() && create.getType() == FileType.FILE_TYPE_FILE) {
      inodes.exports().add(inode.id, inode.home(), create.getExporter());
    }
    if (create.getUnnamed()) {
      inode.links = 0;
      inode.setLinkable(create.getLinkable());
      inodes.put(inode);
    } else {
      inodes.add(inode, parent, create.getName());
      parent.modified(now);
    }
    inodes.quotas().added(inode);
    inodeCommands.inherit(parent, create, inode);
    layouts.begin(inode, layout);
    if (inode.isDirectory()) {
      parent.links++;
    }
    Reply reply = FixedReplies.attributes(inode);
    if (open) {
      sessions.begin(inode, create.getOpenBy(), create.getOpenForWrite());
    }
    return inode.isDirectory()
            && nodes.isLiving(holderOf(create).getNode())
            && (create.getTakesAllowances() || !inodes.quotas().coverAny(inode))
            && (create.getReplicatesJournal() || !JournalBackupCommands.concern(inode))
            && (create.getKnowsSeals() || !Seals.concern(inode))
            && PlacementXattrs.stripe(inode).isEmpty()
            && !EvictionRule.of(inodes, parent).applies()
        ? delegated(inode, create, reply)
        : reply;
  }

  private static JournalEpoch holderOf(Create create) {
    return create.hasHolder()
        ? create.getHolder()
        : JournalEpoch.newBuilder()
            .setNode(create.getDelegateTo())
            .setJournal(create.getJournal())
            .build();
  }

  private Reply delegated(Inode directory, Create create, Reply reply) {
    boolean added = inodes.delegations().add(List.of(directory.id), holderOf(create));
    return added ? reply.toBuilder().setDelegation(directory.record()).build() : reply;
  }

  /** Returns the directory for a new name. EEXIST if the name exists. */
  private Directory parentOfNew(long id, ByteString name) {
    Inodes.checkName(name);
    Directory parent = inodes.directory(id);
    if (parent.find(name) != null) {
      throw new RefusedException(Errno.EEXIST, "the name exists");
    }
    return parent;
  }

  private static void checkType(Create create) {
    ByteString target = create.getTarget();
    switch (create.getType()) {
      case FILE_TYPE_FILE,
          FILE_TYPE_DIRECTORY,
          FILE_TYPE_FIFO,
          FILE_TYPE_SOCKET,
          FILE_TYPE_CHARACTER_DEVICE,
          FILE_TYPE_BLOCK_DEVICE -> {
        if (!target.isEmpty()) {
          throw new RefusedException(Errno.EINVAL, "a target for what is no symlink");
        }
      }
      case FILE_TYPE_SYMLINK -> {
        if (target.isEmpty()) {
          throw new RefusedException(Errno.ENOENT, "a symlink without target");
        }
        if (target.size() > MAX_TARGET_BYTES) {
          throw new RefusedException(Errno.ENAMETOOLONG, "target of " + target.size() + " bytes");
        }
      }
      default -> throw new RefusedException(Errno.EINVAL, "unknown type of inode");
    }
    if (create.getOpenBy() != 0 && create.getType() != FileType.FILE_TYPE_FILE) {
      throw new RefusedException(Errno.EINVAL, "only a file is opened as it is made");
    }
    if (create.getUnnamed() && create.getOpenBy() == 0) {
      throw new RefusedException(Errno.EINVAL, "neither a name nor an open would keep it");
    }
  }

  /**
   * Creates the inode. In a set-group-id directory, new inodes get the directory's group, and new
   * directories also get the bit: inode(7).
   */
  private static Inode make(Create create, long id, Directory parent, long now) {
    boolean inherits = (parent.mode() & SET_GROUP_ID) != 0;
    int gid = inherits ? parent.gid : create.getGid();
    int mode = InodeCommands.modeOfNew(parent, create);
    return switch (create.getType()) {
      case FILE_TYPE_DIRECTORY -> {
        int directoryMode = mode | (inherits ? SET_GROUP_ID : 0);
        yield new Directory(id, parent.id, create, gid, directoryMode, now);
      }
      case FILE_TYPE_SYMLINK -> new Symlink(id, create, gid, mode, now);
      case FILE_TYPE_CHARACTER_DEVICE, FILE_TYPE_BLOCK_DEVICE ->
          new Device(id, create, gid, mode, now);
      default -> new Inode(id, create, gid, mode, now);
    };
  }

  public Reply link(Link link, CommandTime now) {
    Inode inode = inodes.get(link.getInode());
    if (inode.isDirectory()) {
      throw new RefusedException(Errno.EPERM, "a hard link to a directory");
    }
    Directory parent = parentOfNew(link.getParent(), link.getName());
    if (inode.links == 0 && !inode.isLinkable()) {
      throw new RefusedException(Errno.ENOENT, "the file has no name any more");
    }
    if (inode.links >= MAX_LINKS) {
      throw new RefusedException(Errno.EMLINK, "the file has " + inode.links + " names");
    }
    quotaCommands.linked(inode, parent);
    inodes.enter(parent, link.getName(), inode);
    parent.modified(now);
    inodes.touch(inode);
    inode.links++;
    inode.setLinkable(false);
    inode.changed(now);
    return FixedReplies.attributes(inode);
  }

  public Reply remove(Remove remove, CommandTime now) {
    Inodes.checkName(remove.getName());
    Directory parent = inodes.directory(remove.getParent());
    Entry entry = parent.find(remove.getName());
    if (entry == null) {
      return FixedReplies.NO_SUCH_NAME;
    }
    Inode inode = inodes.of(entry);
    if (remove.getDirectory()) {
      if (!(inode instanceof Directory directory)) {
        throw new RefusedException(Errno.ENOTDIR, "not a directory");
      }
      if (!directory.isEmpty()) {
        throw new RefusedException(Errno.ENOTEMPTY, "directory not empty");
      }
    } else if (inode.isDirectory()) {
      throw new RefusedException(Errno.EISDIR, "a directory");
    }
    inodes.strike(parent, entry);
    parent.modified(now);
    return FixedReplies.removal(inodes.unlinked(inode, parent, now));
  }
}
