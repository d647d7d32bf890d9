package io.regionfs.metaserver.state;

import io.regionfs.meta.Description;
import io.regionfs.meta.Description.ChangedName;
import io.regionfs.meta.Messages;
import io.regionfs.metaserver.state.commands.FixedReplies;
import io.regionfs.metaserver.state.records.Entry;
import io.regionfs.metaserver.state.records.Inode;
import io.regionfs.metaserver.state.records.Inodes;
import io.regionfs.model.Credentials;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.PermissionRules;
import io.regionfs.model.ProtectedInode;
import io.regionfs.proto.Caller;
import io.regionfs.proto.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether somebody may do what a command does. The leader does this before it proposes the
 * command; it is no part of the state machine.
 */
final class CallerCheck implements PermissionRules.Inodes {

  private final Inodes inodes;

  private CallerCheck(Inodes inodes) {
    this.inodes = inodes;
  }

  /** Null if the caller may do it, or if it is impossible for another reason. */
  static @Nullable Reply refusal(Inodes inodes, Caller caller, Description command) {
    Description.Permission permission = command.permission();
    if (permission == null || caller.getUid() == 0) {
      return null; // the kernel knows which capabilities root has
    }
    Credentials who = Messages.credentials(caller);
    try {
      permission.check(new PermissionRules(new CallerCheck(inodes), who), command.operation());
      return null;
    } catch (FsException e) {
      return e.errno() == Errno.EACCES || e.errno() == Errno.EPERM
          ? FixedReplies.refusal(e.errno(), e.detail()).toBuilder()
              .setCallerIncomplete(!who.complete())
              .build()
          : null;
    }
  }

  @Override
  public ProtectedInode get(InodeId id) {
    Inode inode = inodes.find(id.value());
    if (inode == null) {
      throw new FsException(Errno.ENOENT, "no inode " + id);
    }
    return inode.protection();
  }

  @Override
  public @Nullable ProtectedInode named(InodeId directory, Name name) {
    Entry entry = inodes.entry(new ChangedName(directory.value(), Messages.bytes(name)));
    return entry == null ? null : get(new InodeId(entry.inode));
  }
}
