package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.CacheCopyRules;
import io.regionfs.copy.archive.DeepPath;
import io.regionfs.copy.archive.DirectorySink;
import io.regionfs.copy.archive.EffectiveAccess;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Applies the rule of {@link EffectiveAccess} to staging. A mode alone does not keep it: the copy
 * may get another group, lose its ACL, or go into a directory that is more open. Names are as in
 * {@link StagingMessages}. For one thread.
 */
public final class TargetRights {

  private final StagingMessages.Copy request;
  private final TargetTree target;

  /** By directory. */
  private final Map<String, EffectiveAccess> reaches = new HashMap<>();

  public TargetRights(StagingMessages.Copy request, TargetTree target) {
    this.request = request;
    this.target = target;
  }

  /** The path of a name in the source. */
  String source(String name) {
    return RawNames.of(request.from()) + name.substring(1);
  }

  private <T extends @Nullable Object> T inSource(String name, DeepPath.Call<T> call)
      throws SystemCallException {
    return DeepPath.call(AtSyscalls.AT_FDCWD, source(name), call);
  }

  /**
   * Closes an existing directory of the target if its source is all that protects some entry.
   *
   * @param name its parents have had their turn
   * @return a remark for the user
   */
  public Optional<String> narrow(String name) {
    try {
      if (!target.isDirectory(name)
          || reachIn(name).equals(EffectiveAccess.EVERYBODY)
          || !hasEntryThatRelies(name)) {
        return Optional.empty();
      }
      int old = inTarget(name).mode();
      EffectiveAccess reach = reachIn(name);
      DirectorySink.Place place = target.place(name);
      reach.close(place.directory(), place.name());
      reaches.remove(name);
      return Optional.of(
          "%s now has mode %o instead of %o, because it gets files that were private"
              .formatted(target.shown(name), inTarget(name).mode(), old));
    } catch (SystemCallException e) {
      return Optional.empty(); // it is another user's, so each copy in it is closed instead
    }
  }

  private boolean hasEntryThatRelies(String name) throws SystemCallException {
    int flags = LibC.O_RDONLY | LibC.O_DIRECTORY;
    int directory = inSource(name, (parent, path) -> AtSyscalls.open(parent, path, flags, 0));
    try {
      for (AtSyscalls.Entry entry : CacheCopyRules.list(directory).entries()) {
        FileStat stat = AtSyscalls.statIfThere(directory, entry.name());
        if (stat != null && EffectiveAccess.reliesOnDirectory(stat.type(), stat.mode())) {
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
   *
   * @param replaced what has the name in the target
   * @param directory that has the copy, under the last part of the name
   */
  void protect(String name, FileStat source, @Nullable FileStat replaced, int directory)
      throws SystemCallException {
    EffectiveAccess reach = reachIn(ArchivePaths.parent(name));
    boolean isFollowed = request.input().follows(name);
    boolean replaces = replaced != null && replaced.isFile() && !isStaged(name);
    if (source.type() == FileStat.SYMLINK
        || (source.mode() & EffectiveAccess.NOT_OWNER) == 0
        || (reach.equals(EffectiveAccess.EVERYBODY) && !isFollowed && !replaces)) {
      return;
    }
    String copy = ArchivePaths.last(name);
    EffectiveAccess copied = EffectiveAccess.ofCopy(directory, copy);
    int mode = reach.limit(copied);
    if (isFollowed) {
      mode &= hiding(MountLinks.realPath(source(name))).limit(copied);
    }
    if (replaces) {
      EffectiveAccess readers =
          target.call(name, EffectiveAccess::ofSource).who(EffectiveAccess.READ);
      mode &= readers.limit(EffectiveAccess.of(AtSyscalls.stat(directory, copy)));
    }
    try {
      if ((copied.mode() & ~mode) != 0) {
        AtSyscalls.setMode(directory, copy, copied.mode() & mode);
      }
    } catch (SystemCallException e) {
      // A target without modes has refused the first mode too, and the user is warned of that.
      if (!CopyNotes.isRefusal(e.errno()) || e.errno() == Errno.ENOSPC.code()) {
        throw e;
      }
    }
  }

  /** The users whom the entries of this directory's copy may admit. */
  EffectiveAccess reachIn(String directory) throws SystemCallException {
    EffectiveAccess reach = reaches.get(directory);
    if (reach == null) {
      reach = directory.equals(".") ? aboveTop() : reachIn(ArchivePaths.parent(directory));
      FileStat found = target.find(directory).orElse(null);
      if (found != null) {
        if (!hasRightsOfSource(directory, found)) {
          reach = reach.through(inSource(directory + "/", EffectiveAccess::ofSource));
        }
        reach = reach.behind(inTarget(directory));
      }
      reaches.put(directory, reach);
    }
    return reach;
  }

  private EffectiveAccess inTarget(String name) throws SystemCallException {
    return target.call(name, EffectiveAccess::ofCopy);
  }

  /** Where a directory has come from, it is as open as its owner wants it. */
  private boolean hasRightsOfSource(String name, FileStat found) throws SystemCallException {
    String directory =
        name + "/"; // it may stand for a link, and "/." would need the right to search
    return (isStaged(name) && !hasChangedRights(name))
        || (EffectiveAccess.of(found)
                .equals(EffectiveAccess.of(inSource(directory, AtSyscalls::stat)))
            && Arrays.equals(
                inSource(directory, TargetRights::acl), target.call(name, TargetRights::acl)));
  }

  /** Whether the directory was staged in, and the job has changed its mode, owner or ACLs. */
  boolean hasChangedRights(String name) throws SystemCallException {
    StagedInput.Version staged = request.input().versions().get(name);
    return staged != null
        && !request.input().follows(name)
        && !inSource(name, CacheCopyRules::isOfOrigin)
        && !inSource(name, (parent, path) -> FileVersions.hasRightsOf(parent, path, staged));
  }

  private boolean isStaged(String name) {
    return request.input().isTarget() && request.input().versions().containsKey(name);
  }

  private EffectiveAccess aboveTop() throws SystemCallException {
    return request.input().isTarget()
        ? EffectiveAccess.EVERYBODY
        : above(MountLinks.realPath(source(".")), "");
  }

  /**
   * Who gets through the directories above the file that a link leads to, but not above the link.
   */
  private EffectiveAccess hiding(String real) throws SystemCallException {
    return above(real, MountLinks.realPath(source(".")));
  }

  /** The same for the mount's directories above a real path, except those above another one. */
  private EffectiveAccess above(String real, String other) throws SystemCallException {
    EffectiveAccess reach = EffectiveAccess.EVERYBODY;
    if (!request.input().mountPoint().isEmpty()) {
      String mount = MountLinks.realPath(RawNames.of(request.input().mountPoint()));
      for (String at = ArchivePaths.parent(real);
          MountLinks.isAtOrBelow(at, mount) && !MountLinks.isAtOrBelow(other, at);
          at = ArchivePaths.parent(at)) {
        reach = reach.through(EffectiveAccess.ofSource(AtSyscalls.AT_FDCWD, at));
      }
    }
    return reach;
  }

  /** Empty if the file has none. */
  private static byte[] acl(int directory, String path) throws SystemCallException {
    return Objects.requireNonNullElse(
        AtSyscalls.xattr(directory, path, PosixAcl.ACCESS), new byte[0]);
  }
}
