package io.regionfs.metaserver.state;

import com.google.protobuf.ByteString;
import io.regionfs.meta.Messages;
import io.regionfs.model.Credentials;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.PermissionRules;
import io.regionfs.model.ProtectedInode;
import io.regionfs.proto.Caller;
import io.regionfs.proto.Create;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Rename;
import io.regionfs.proto.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether somebody may do what a command does. The leader does this before it proposes the
 * command; it is no part of the state machine.
 */
final class CallerCheck implements PermissionRules.Inodes {
  private static final String USER_XATTR = "user.";

  private final Inodes inodes;

  private CallerCheck(Inodes inodes) {
    this.inodes = inodes;
  }

  /** Null if the caller may do it, or if it is impossible for another reason. */
  static @Nullable Reply refusal(Inodes inodes, Caller caller, Operation operation) {
    Credentials who = Messages.credentials(caller);
    if (who.uid() == 0) {
      return null; // the kernel knows which capabilities root has
    }
    try {
      check(new PermissionRules(new CallerCheck(inodes), who), who, operation);
      return null;
    } catch (FsException e) {
      return e.errno() == Errno.EACCES || e.errno() == Errno.EPERM
          ? FixedReplies.refusal(e.errno(), e.detail()).toBuilder()
              .setCallerIncomplete(!who.complete())
              .build()
          : null;
    }
  }

  private static void check(PermissionRules rules, Credentials who, Operation operation) {
    switch (operation.getOperationCase()) {
      case CREATE -> {
        Create create = operation.getCreate();
        if (create.getUid() != who.uid() || create.getGid() != who.gid()) {
          throw new FsException(Errno.EPERM, "a new inode belongs to whoever makes it");
        }
        rules.add(
            new InodeId(create.getParent()), Messages.type(create.getType()), create.getDevice());
      }
      case LINK -> rules.add(new InodeId(operation.getLink().getParent()), FileType.FILE, 0);
      case REMOVE ->
          rules.remove(
              new InodeId(operation.getRemove().getParent()),
              name(operation.getRemove().getName()));
      case RENAME -> {
        Rename rename = operation.getRename();
        rules.rename(
            new InodeId(rename.getOldParent()),
            name(rename.getOldName()),
            new InodeId(rename.getNewParent()),
            name(rename.getNewName()),
            rename.getFlags());
      }
      case SET_ATTRIBUTES ->
          rules.change(
              new InodeId(operation.getSetAttributes().getInode()),
              Messages.change(operation.getSetAttributes()));
      case SET_XATTR -> {
        String name = operation.getSetXattr().getName().toStringUtf8();
        if (!isOfSecurityModule(name)) {
          rules.setXattr(new InodeId(operation.getSetXattr().getInode()), name);
        }
      }
      case REMOVE_XATTR -> {
        String name = operation.getRemoveXattr().getName().toStringUtf8();
        if (!isOfSecurityModule(name)) {
          rules.removeXattr(new InodeId(operation.getRemoveXattr().getInode()), name);
        }
      }
      case EXPORT_FILE -> // by the attribute user.regionfs.lifetime
          rules.setXattr(new InodeId(operation.getExportFile().getInode()), USER_XATTR);
      default -> {} // needs no right, or is for the homes to check
    }
  }

  /** The kernel sets such attributes itself, while any program closes or makes a file. */
  private static boolean isOfSecurityModule(String name) {
    return name.startsWith("security.") && !name.equals("security.capability");
  }

  private static Name name(ByteString name) {
    return Name.of(name.toByteArray());
  }

  @Override
  public ProtectedInode get(InodeId id) {
    Inode inode = inodes.find(id.value());
    if (inode == null) {
      throw new FsException(Errno.ENOENT, "no inode " + id);
    }
    return protectedInode(inode);
  }

  static ProtectedInode protectedInode(Inode inode) {
    return new ProtectedInode(
        new InodeId(inode.id),
        Messages.type(inode.type()),
        inode.mode(),
        inode.uid,
        inode.gid,
        () -> acl(inode));
  }

  private static byte[] acl(Inode inode) {
    ByteString acl = inode.xattrs == null ? null : inode.xattrs.get(Acl.ACCESS);
    return acl == null ? new byte[0] : acl.toByteArray();
  }

  @Override
  public @Nullable ProtectedInode named(InodeId directory, Name name) {
    Entry entry =
        inodes.find(directory.value()) instanceof Directory parent
            ? parent.find(Messages.bytes(name))
            : null;
    return entry == null ? null : get(new InodeId(entry.inode));
  }
}
