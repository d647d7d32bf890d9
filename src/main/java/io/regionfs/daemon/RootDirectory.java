package io.regionfs.daemon;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.PermissionRules;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.daemon.options.RootAttributes;
import io.regionfs.daemon.options.Squash;
import io.regionfs.fs.FileSystem;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Applies {@link RootAttributes}, if the user could also do that with chmod and chown. */
final class RootDirectory implements PermissionRules.Inodes {
  private final Attributes attributes;

  private RootDirectory(Attributes attributes) {
    this.attributes = attributes;
  }

  /** Call it before mounting, so that no program finds the former mode. */
  static void prepare(FileSystem files, MountFlags flags, Credentials user) {
    if (flags.root().equals(RootAttributes.NONE)) {
      return;
    }
    Attributes root = files.attributes(InodeId.ROOT);
    Optional<AttributeChange> change = flags.root().changeOf(root);
    if (change.isEmpty()) {
      return;
    }
    String refusal =
        "cannot give the root directory "
            + String.join(",", flags.root().words())
            + ", because %s: leave that out, or set it as root on another mount";
    if (flags.readOnly()) {
      throw new CommandException(refusal.formatted("this mount is read-only"));
    }
    if (flags.squash() == Squash.ROOT && user.uid() == 0) {
      throw new CommandException(refusal.formatted("this host's root is squashed"));
    }
    try {
      new PermissionRules(new RootDirectory(root), user).change(InodeId.ROOT, change.get());
    } catch (FsException e) {
      throw new CommandException(refusal.formatted("this user lacks the permission"), e);
    }
    var _ = files.setAttributes(InodeId.ROOT, change.get());
  }

  @Override
  public InodePermissions get(InodeId root) {
    return new InodePermissions(attributes, () -> new byte[0]); // no ACL permits chmod or chown
  }

  @Override
  public @Nullable InodePermissions named(InodeId directory, Name name) {
    return null;
  }
}
