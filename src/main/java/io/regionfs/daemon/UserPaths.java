package io.regionfs.daemon;

import io.regionfs.base.model.AbsentHolderException;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.Name;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Resolves paths with the rights of one user, within one view. Paths begin at the mount's root,
 * have no symlinks, and are bytes as ISO 8859-1. An object remembers what it has looked up, so it
 * serves one request, on one thread.
 */
final class UserPaths {
  private static final byte[] ACL = "system.posix_acl_access".getBytes(StandardCharsets.ISO_8859_1);

  private final Metadata metadata;
  private final Credentials user;
  private final CallerView view;
  private final Map<Step, InodePermissions> steps = new HashMap<>();
  private final Map<InodeId, byte[]> acls = new HashMap<>();
  private @Nullable InodePermissions root;

  private record Step(InodeId directory, String name) {}

  /** Within the whole filesystem. */
  UserPaths(Metadata metadata, Credentials user) {
    this(metadata, user, CallerView.whole(metadata));
  }

  UserPaths(Metadata metadata, Credentials user, CallerView view) {
    this.metadata = metadata;
    this.user = user;
    this.view = view;
  }

  Credentials user() {
    return user;
  }

  CallerView view() {
    return view;
  }

  /** Whether the user can stat this inode by this path. */
  boolean mayStat(String path, long inode) {
    return is(resolve(path, false), inode);
  }

  /** Whether the user can list this directory by this path and stat its entries. */
  boolean mayList(String path, long inode) {
    InodePermissions found = resolve(path, false);
    // A directory that was removed or renamed during a walk is refused like a forbidden one.
    return found != null
        && is(found, inode)
        && found.permits(user, InodePermissions.READ | InodePermissions.EXECUTE);
  }

  /** Whether the user can open this inode for reading by this path. */
  boolean mayRead(String path, long inode) {
    InodePermissions found = resolve(path, false);
    return found != null && is(found, inode) && found.permits(user, InodePermissions.READ);
  }

  /** Whether the user may be told this path. */
  boolean maySee(String path) {
    return resolve(path, true) != null;
  }

  /** Also whether the path still leads to this inode. */
  boolean maySee(String path, long inode) {
    return is(resolve(path, true), inode);
  }

  /** The host for which the user's stat of this path fails with EIO; null: none. */
  @Nullable String absentHolder(String path) {
    try {
      var _ = resolve(path, false);
      return null;
    } catch (AbsentHolderException e) {
      return e.host();
    }
  }

  private static boolean is(@Nullable InodePermissions found, long inode) {
    return found != null && found.inode().value() == inode;
  }

  /**
   * Null if the path does not exist or is forbidden: the user must not learn which.
   *
   * @param reveals the user may not know the names yet. So each must be in a directory that the
   *     user can list, or belong to the user, as a home directory below a parent of mode 711 does
   */
  private @Nullable InodePermissions resolve(String path, boolean reveals) {
    if (!view.sees(path)) {
      return null;
    }
    if (root == null) {
      root = protect(metadata.attributes(InodeId.ROOT));
    }
    InodePermissions at = root;
    for (String name : path.split("/", -1)) {
      if (name.isEmpty()) {
        continue;
      }
      InodePermissions next =
          at.permits(user, InodePermissions.EXECUTE) ? lookup(at.inode(), name) : null;
      if (next == null
          || (reveals && next.uid() != user.uid() && !at.permits(user, InodePermissions.READ))) {
        return null;
      }
      at = next;
    }
    return at;
  }

  private @Nullable InodePermissions lookup(InodeId directory, String name) {
    try {
      return steps.computeIfAbsent(
          new Step(directory, name),
          step ->
              protect(
                  metadata.lookup(directory, Name.of(name.getBytes(StandardCharsets.ISO_8859_1)))));
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT || e.errno() == Errno.ENOTDIR) {
        return null;
      }
      throw e;
    }
  }

  private InodePermissions protect(Attributes attributes) {
    return new InodePermissions(
        attributes, () -> acls.computeIfAbsent(attributes.inode(), this::acl));
  }

  private byte[] acl(InodeId inode) {
    try {
      return metadata.xattr(inode, ACL);
    } catch (FsException e) {
      if (e.errno() == Errno.ENODATA) {
        return new byte[0];
      }
      throw e;
    }
  }
}
