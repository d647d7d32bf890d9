package io.regionfs.temporary.agent;

import io.regionfs.archive.Audience;
import io.regionfs.archive.Caches;
import io.regionfs.origin.Acls;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Keeps copies from users who could not get at their sources. A mode alone does not do that: the
 * copy may get another group, lose its ACL, or go into a directory that is more open.
 *
 * <p>A <em>barrier</em> is a directory of the source that refuses users whom the target's
 * directories admit so far. Names are as in {@link TreeCopy}. For one thread.
 */
final class TargetRights {
  private static final int PERMISSIONS = 07777;
  private static final int OTHERS = 07;
  private static final int SEARCH_BITS = 011;

  /** Stands for the users whom an ACL names. */
  private static final int NO_GROUP = -1;

  private final AgentCall.Copy request;
  private final TargetTree target;

  /** Those at and above each directory. */
  private final Map<String, List<Audience>> barriers = new HashMap<>();

  TargetRights(AgentCall.Copy request) {
    this.request = request;
    this.target = new TargetTree(request.to());
  }

  /** The path of a name in the source. */
  String source(String name) {
    return NativeText.of(request.from()) + name.substring(1);
  }

  /**
   * Closes an existing directory of the target if its source is all that protects some entry. That
   * tells a directory that was made private from one that has only got the job's umask.
   *
   * @param name its parents have had their turn
   * @return a remark for the user
   */
  Optional<String> narrow(String name) {
    try {
      FileStat found = target.find(name).filter(FileStat::isDirectory).orElse(null);
      if (found == null) {
        return Optional.empty();
      }
      int old = found.mode() & PERMISSIONS;
      int mode = old & limit(barriersAt(name), audienceInTarget(name, found).gid());
      if (mode == old || !hasEntryForOthers(name)) {
        return Optional.empty();
      }
      FilesAt.setMode(FilesAt.AT_FDCWD, target.path(name), mode);
      barriers.remove(name);
      return Optional.of(
          "%s now has mode %o instead of %o, because it gets files that were private"
              .formatted(target.shown(name), mode, old));
    } catch (SystemCallException e) {
      return Optional.empty(); // it is another user's, so each copy in it is closed instead
    }
  }

  private boolean hasEntryForOthers(String name) throws SystemCallException {
    int directory = FilesAt.openDirectory(source(name));
    try {
      for (FilesAt.Entry entry : Caches.list(directory).entries()) {
        FileStat stat = FilesAt.statIfThere(directory, entry.name());
        if (stat != null && stat.type() != FileStat.SYMLINK && (stat.mode() & OTHERS) != 0) {
          return true;
        }
      }
      return false;
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  /**
   * Narrows the copy of a file, which only its owner can reach so far. It also stays closed to
   * those who could not read the file that it replaces, unless the job has had that file.
   */
  void protect(String name, String copy) throws SystemCallException {
    boolean isFollowed = request.input().follows(name);
    String original = isFollowed ? MountLinks.realPath(source(name)) : source(name);
    FileStat stat = FilesAt.stat(original);
    if (stat.type() == FileStat.SYMLINK || (stat.mode() & Audience.NOT_OWNER) == 0) {
      return;
    }
    int mode = Audience.of(stat).keepGroup(FilesAt.AT_FDCWD, copy);
    FileStat copied = FilesAt.stat(copy);
    if (acl(original) != null && acl(copy) == null) {
      mode &= audience(original).mode();
    }
    mode &= limit(barriersAt(TreeCopy.parent(name)), copied.gid());
    if (isFollowed) {
      mode &= limit(hiding(original), copied.gid());
    }
    FileStat replaced = isStaged(name) ? null : target.find(name).orElse(null);
    if (replaced != null && replaced.isFile()) {
      mode &= audience(target.path(name)).limit(Audience.READ, copied.gid());
    }
    setIfNarrower(copy, copied, mode);
  }

  /**
   * Keeps the group of a staged-in file, which decides who may read its copies later. Directories
   * always keep it, because new files may inherit it.
   */
  void keepGroup(String name) {
    try {
      FileStat copied = FilesAt.stat(target.path(name));
      if (copied.type() == FileStat.SYMLINK
          || (!copied.isDirectory() && (copied.mode() >> 3 & OTHERS) == (copied.mode() & OTHERS))) {
        return;
      }
      Audience original = Audience.of(FilesAt.stat(source(name)));
      if (!copied.isDirectory() || !original.giveGroup(FilesAt.AT_FDCWD, target.path(name))) {
        setIfNarrower(
            target.path(name), copied, original.keepGroup(FilesAt.AT_FDCWD, target.path(name)));
      }
    } catch (SystemCallException e) {
      return; // it has vanished, which the stage-in reports
    }
  }

  private static void setIfNarrower(String path, FileStat now, int mode)
      throws SystemCallException {
    int refused = now.mode() & Audience.NOT_OWNER & ~mode;
    try {
      if (refused != 0) {
        FilesAt.setMode(FilesAt.AT_FDCWD, path, now.mode() & PERMISSIONS & ~refused);
      }
    } catch (SystemCallException e) {
      if (!DirectoryAttributes.isRefusal(e)) { // else the target has no modes, and tar has warned
        throw e;
      }
    }
  }

  /** A mask for the mode of a directory with this group. */
  int limitOf(String name, int gid) throws SystemCallException {
    return limit(barriersAt(TreeCopy.parent(name)), gid);
  }

  private static int limit(List<Audience> barriers, int gid) {
    return barriers.stream()
        .mapToInt(barrier -> barrier.limit(Audience.SEARCH, gid))
        .reduce(PERMISSIONS, (one, other) -> one & other);
  }

  private List<Audience> barriersAt(String name) throws SystemCallException {
    List<Audience> known = barriers.get(name);
    if (known == null) {
      known = new ArrayList<>(name.equals(".") ? aboveTop() : barriersAt(TreeCopy.parent(name)));
      FileStat found = target.find(name).orElse(null);
      if (found != null) {
        Audience admitted = audienceInTarget(name, found);
        int searching = admitted.mode() & SEARCH_BITS;
        if (searching != 0 && !hasRightsOfSource(name, found)) {
          known.add(audience(source(name) + "/."));
        }
        known.removeIf(one -> (searching & ~one.limit(Audience.SEARCH, admitted.gid())) == 0);
      }
      barriers.put(name, known);
    }
    return known;
  }

  private Audience audienceInTarget(String name, FileStat found) throws SystemCallException {
    return new Audience(acl(target.path(name)) == null ? found.gid() : NO_GROUP, found.mode());
  }

  /** Where a directory has come from, it is as open as its owner wants it. */
  private boolean hasRightsOfSource(String name, FileStat found) throws SystemCallException {
    String path = source(name) + "/.";
    return (isStaged(name) && !hasChangedRights(name))
        || (Audience.of(found).equals(Audience.of(FilesAt.stat(path)))
            && Arrays.equals(acl(path), acl(target.path(name))));
  }

  /** Whether the directory was staged in, and the job has changed its mode, owner or ACLs. */
  boolean hasChangedRights(String name) throws SystemCallException {
    StagedInput.Version staged = request.input().versions().get(name);
    return staged != null
        && !request.input().follows(name)
        && !Caches.isOfOrigin(FilesAt.AT_FDCWD, source(name))
        && !FileVersions.hasRightsOf(source(name), staged);
  }

  private boolean isStaged(String name) {
    return request.input().isTarget() && request.input().versions().containsKey(name);
  }

  private List<Audience> aboveTop() throws SystemCallException {
    return request.input().isTarget() ? List.of() : above(MountLinks.realPath(source(".")), "");
  }

  /** The directories above the file that a link leads to, but not above the link. */
  private List<Audience> hiding(String real) throws SystemCallException {
    return above(real, MountLinks.realPath(source(".")));
  }

  /** The directories of the mount above a real path, except those that contain another one. */
  private List<Audience> above(String real, String other) throws SystemCallException {
    List<Audience> all = new ArrayList<>();
    if (!request.input().mountPoint().isEmpty()) {
      String mount = MountLinks.realPath(NativeText.of(request.input().mountPoint()));
      for (String at = TreeCopy.parent(real);
          MountLinks.isAtOrBelow(at, mount) && !MountLinks.isAtOrBelow(other, at);
          at = TreeCopy.parent(at)) {
        all.add(audience(at));
      }
    }
    return all;
  }

  /** With a mode that admits nobody whom the file's ACL refuses. */
  static Audience audience(String path) throws SystemCallException {
    Audience plain = Audience.of(FilesAt.stat(path));
    byte[] acl = acl(path);
    return acl == null
        ? plain
        : new Audience(
            plain.gid(),
            (plain.mode() & ~Audience.NOT_OWNER) | Acls.withinPosix(plain.mode(), acl));
  }

  static byte @Nullable [] acl(String path) throws SystemCallException {
    return FilesAt.xattr(FilesAt.AT_FDCWD, path, Acls.POSIX);
  }
}
