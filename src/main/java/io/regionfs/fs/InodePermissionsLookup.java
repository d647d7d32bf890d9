package io.regionfs.fs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.PermissionRules;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Finds the owners, modes and ACLs of a filesystem's inodes, to check permissions. */
public record InodePermissionsLookup(FileSystem fileSystem) implements PermissionRules.Inodes {
  private static final byte[] ACL = "system.posix_acl_access".getBytes(StandardCharsets.ISO_8859_1);

  @Override
  public InodePermissions get(InodeId inode) {
    return of(fileSystem.attributes(inode));
  }

  @Override
  public @Nullable InodePermissions named(InodeId directory, Name name) {
    try {
      return of(fileSystem.lookup(directory, name));
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        return null;
      }
      throw e;
    }
  }

  /** The ACL is asked for when it is needed. */
  public InodePermissions of(Attributes attributes) {
    return new InodePermissions(attributes, () -> acl(attributes.inode()));
  }

  private byte[] acl(InodeId inode) {
    try {
      return fileSystem.xattr(inode, ACL);
    } catch (FsException e) {
      if (e.errno() == Errno.ENODATA || e.errno() == Errno.EOPNOTSUPP) {
        return new byte[0];
      }
      throw e;
    }
  }
}
