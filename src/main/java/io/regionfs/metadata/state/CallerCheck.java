package io.regionfs.metadata.state;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.PermissionRules;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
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
  static @Nullable Reply refusal(Inodes inodes, Caller caller, CommandDescription command) {
    CommandDescription.Permission permission = command.permission();
    if (permission == null || caller.getUid() == 0) {
      return null; // the kernel knows which capabilities root has
    }
    Credentials who = ProtoConversions.credentials(caller);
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
  public InodePermissions get(InodeId id) {
    Inode inode = inodes.find(id.value());
    if (inode == null) {
      throw new FsException(Errno.ENOENT, "no inode " + id);
    }
    return inode.protection();
  }

  @Override
  public @Nullable InodePermissions named(InodeId directory, Name name) {
    Entry entry = inodes.entry(new ChangedName(directory.value(), ProtoConversions.bytes(name)));
    return entry == null ? null : get(new InodeId(entry.inode));
  }
}
