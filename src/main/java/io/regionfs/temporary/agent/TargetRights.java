package io.regionfs.temporary.agent;

import io.regionfs.archive.Audience;
import io.regionfs.archive.Caches;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.PosixAcl;
import io.regionfs.posix.SystemCallException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Applies the rule of {@link Audience} to staging. A mode alone does not keep it: the copy may get
 * another group, lose its ACL, or go into a directory that is more open. Names are as in {@link
 * TreeCopy}. For one thread.
 */
final class TargetRights {
  private static final int PERMISSIONS = 07777;
  private static final int OTHERS = 07;

  private final AgentCall.Copy request;
  private final TargetTree target;

  /** By directory. */
  private final Map<String, Audience> reaches = new HashMap<>();

  TargetRights(AgentCall.Copy request) {
    this.request = request;
    this.target = new TargetTree(request.to());
  }

  /** The path of a name in the source. */
  String source(String name) {
    return NativeText.of(request.from()) + name.substring(1);
  }

  /**
   * Closes an existing directory of the target if its source is all that protects some entry.
   *
   * @param name its parents have had their turn
   * @return a remark for the user
   */
  Optional<String> narrow(String name) {
    try {
      if (!target.isDirectory(name)
          || reachIn(name).equals(Audience.EVERYBODY)
          || !hasEntryThatRelies(name)) {
        return Optional.empty();
      }
      int old = inTarget(name).mode();
      reachIn(name).close(FilesAt.AT_FDCWD, target.path(name));
      reaches.remove(name);
      return Optional.of(
          "%s now has mode %o instead of %o, because it gets files that were private"
              .formatted(target.shown(name), inTarget(name).mode(), old));
    } catch (SystemCallException e) {
      return Optional.empty(); // it is another user's, so each copy in it is closed instead
    }
  }

  private boolean hasEntryThatRelies(String name) throws SystemCallException {
    int directory = FilesAt.openDirectory(source(name));
    try {
      for (FilesAt.Entry entry : Caches.list(directory).entries()) {
        FileStat stat = FilesAt.statIfThere(directory, entry.name());
        if (stat != null && Audience.reliesOnDirectory(stat.type(), stat.mode())) {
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
    if (acl(original) != null && acl(copy) == null) {
      mode &= audience(original).mode();
    }
    Audience copied = Audience.ofCopy(FilesAt.AT_FDCWD, copy);
    mode &= limitOf(name, copied);
    if (isFollowed) {
      mode &= hiding(original).limit(copied);
    }
    FileStat replaced = isStaged(name) ? null : target.find(name).orElse(null);
    if (replaced != null && replaced.isFile()) {
      mode &= audience(target.path(name)).who(Audience.READ).limit(Audience.of(FilesAt.stat(copy)));
    }
    setIfNarrower(copy, copied.mode(), mode);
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
            target.path(name),
            copied.mode(),
            original.keepGroup(FilesAt.AT_FDCWD, target.path(name)));
      }
    } catch (SystemCallException e) {
      return; // it has vanished, which the stage-in reports
    }
  }

  private static void setIfNarrower(String path, int now, int mode) throws SystemCallException {
    int refused = now & Audience.NOT_OWNER & ~mode;
    try {
      if (refused != 0) {
        FilesAt.setMode(FilesAt.AT_FDCWD, path, now & PERMISSIONS & ~refused);
      }
    } catch (SystemCallException e) {
      if (!DirectoryAttributes.isRefusal(e)) { // else the target has no modes, and tar has warned
        throw e;
      }
    }
  }

  /** A mask for the mode of this name's copy. */
  int limitOf(String name, Audience copy) throws SystemCallException {
    return reachIn(TreeCopy.parent(name)).limit(copy);
  }

  Audience reachIn(String directory) throws SystemCallException {
    Audience reach = reaches.get(directory);
    if (reach == null) {
      reach = directory.equals(".") ? aboveTop() : reachIn(TreeCopy.parent(directory));
      FileStat found = target.find(directory).orElse(null);
      if (found != null) {
        if (!hasRightsOfSource(directory, found)) {
          reach = reach.through(audience(source(directory) + "/."));
        }
        reach = reach.behind(inTarget(directory));
      }
      reaches.put(directory, reach);
    }
    return reach;
  }

  private Audience inTarget(String name) throws SystemCallException {
    return Audience.ofCopy(FilesAt.AT_FDCWD, target.path(name));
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

  private Audience aboveTop() throws SystemCallException {
    return request.input().isTarget()
        ? Audience.EVERYBODY
        : above(MountLinks.realPath(source(".")), "");
  }

  /**
   * Who gets through the directories above the file that a link leads to, but not above the link.
   */
  private Audience hiding(String real) throws SystemCallException {
    return above(real, MountLinks.realPath(source(".")));
  }

  /** The same for the mount's directories above a real path, except those above another one. */
  private Audience above(String real, String other) throws SystemCallException {
    Audience reach = Audience.EVERYBODY;
    if (!request.input().mountPoint().isEmpty()) {
      String mount = MountLinks.realPath(NativeText.of(request.input().mountPoint()));
      for (String at = TreeCopy.parent(real);
          MountLinks.isAtOrBelow(at, mount) && !MountLinks.isAtOrBelow(other, at);
          at = TreeCopy.parent(at)) {
        reach = reach.through(audience(at));
      }
    }
    return reach;
  }

  static Audience audience(String path) throws SystemCallException {
    return Audience.ofSource(FilesAt.AT_FDCWD, path);
  }

  static byte @Nullable [] acl(String path) throws SystemCallException {
    return FilesAt.xattr(FilesAt.AT_FDCWD, path, PosixAcl.ACCESS);
  }
}
