package io.regionfs.copy.staging;

import io.regionfs.base.model.DatabaseJournals;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.CacheCopyRules;
import io.regionfs.copy.archive.DeepPath;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Decides what becomes of the symlinks of a stage-out, because the mount is gone afterwards.
 *
 * <table>
 *   <caption>The first row that applies decides</caption>
 *   <tr><td>it needs no mount, or leads nowhere<td>it stays as it is
 *   <tr><td>it leads through the mount to a file outside<td>it leads there directly
 *   <tr><td>it leads to an origin's file in a cache, or above the staged directory<td>it stays, with a remark
 *   <tr><td>it leads to something that is staged out<td>it becomes relative
 *   <tr><td>otherwise<td>the file or directory takes its place
 * </table>
 *
 * <p>Names are as in {@link StagingMessages}, and paths are {@link RawNames}. For one thread.
 */
final class MountLinks {
  /** In {@link #changes}, for a link that is followed. No link has this text. */
  static final String FOLLOWED = "";

  private final StagingMessages.Source source;
  private final String givenMount;
  private final String mount;
  private final String top;

  /** The names of the directories that are staged out as a whole, by their real paths. */
  private final Map<String, String> staged = new HashMap<>();

  private final Map<String, String> changes = new HashMap<>();
  private final List<String> remarks = new ArrayList<>();

  MountLinks(StagingMessages.Source source) throws SystemCallException {
    this.source = source;
    this.givenMount = RawNames.of(source.mountPoint());
    this.mount = realPath(givenMount);
    this.top = realPath(RawNames.of(source.directory()));
    staged.put(top, ".");
  }

  /** The new texts of links, by name. */
  Map<String, String> changes() {
    return changes;
  }

  List<String> remarks() {
    return remarks;
  }

  /**
   * Returns the real path of what is to be copied in place of the link, if anything is.
   *
   * @param root the name of the listed directory that has the link
   */
  Optional<String> decide(String name, String root) {
    String path = top + name.substring(1);
    try {
      String text = DeepPath.call(AtSyscalls.AT_FDCWD, path, AtSyscalls::readLink);
      if (!text.startsWith("/") && (staysBelow(root, name, text) || isAsInOrigin(name, text))) {
        return Optional.empty();
      }
      String real = realPath(path);
      if (isAtOrBelow(real, mount)) {
        return decideInMount(name, real);
      }
      String next =
          normalized(
              text.startsWith("/") ? text : realPath(ArchivePaths.parent(path)) + "/" + text);
      if (isAtOrBelow(next, mount) || isAtOrBelow(next, givenMount)) {
        changes.put(name, real);
      }
      return Optional.empty();
    } catch (SystemCallException e) {
      if (e.errno() == Errno.EIO.code() || e.errno() == Errno.ENAMETOOLONG.code()) {
        remark(name, "cannot be followed: " + e.getMessage());
      }
      return Optional.empty(); // nothing can be read behind it
    }
  }

  private Optional<String> decideInMount(String name, String real) throws SystemCallException {
    if (CacheCopyRules.isOfOrigin(AtSyscalls.AT_FDCWD, real)) {
      remark(name, "leads into a cache, whose origin has the files");
      return Optional.empty();
    }
    for (String above = real; !above.isEmpty(); above = ArchivePaths.parent(above)) {
      String copy = staged.get(above);
      if (copy != null) {
        changes.put(
            name, relative(ArchivePaths.parent(name), copy + real.substring(above.length())));
        return Optional.empty();
      }
    }
    FileStat stat = AtSyscalls.stat(real);
    if (isAtOrBelow(top, real) || !(stat.isFile() || stat.isDirectory())) {
      remark(name, "leads to " + RawNames.shown(real) + ", which is not staged out");
      return Optional.empty();
    }
    if (stat.isDirectory()) {
      staged.put(real, name);
    }
    changes.put(name, FOLLOWED);
    return Optional.of(real);
  }

  /**
   * A database keeps its {@link Journals} beside the file that a link leads to. They get links of
   * their own in the mount, so that they are copied with it.
   *
   * @return the suffixes of the new links
   */
  List<String> linkJournals(String name, String real) throws SystemCallException {
    List<String> linked = new ArrayList<>();
    for (String suffix : DatabaseJournals.SUFFIXES) {
      String path = top + name.substring(1) + suffix;
      if (exists(real + suffix) && !exists(path)) {
        AtSyscalls.makeSymlink(real + suffix, AtSyscalls.AT_FDCWD, path);
        changes.put(name + suffix, FOLLOWED);
        linked.add(suffix);
      }
    }
    return linked;
  }

  private static boolean exists(String path) {
    try {
      var _ = AtSyscalls.stat(path);
      return true;
    } catch (SystemCallException e) {
      return e.errno() == Errno.EIO.code();
    }
  }

  private void remark(String name, String reason) {
    remarks.add(
        "%s%s stays a link into the mount: it %s"
            .formatted(source.directory(), RawNames.shown(name.substring(1)), reason));
  }

  /** A {@code ..} after another name may mean something else in the copy. */
  private static boolean staysBelow(String root, String name, String text) {
    long depth = name.substring(root.length()).chars().filter(c -> c == '/').count() - 1;
    for (String part : text.split("/", -1)) {
      if (part.equals("..")) {
        if (--depth < 0) {
          return false;
        }
      } else if (!part.isEmpty() && !part.equals(".")) {
        depth = 0;
      }
    }
    return true;
  }

  /** The link came from there, and means there what it always has. */
  private boolean isAsInOrigin(String name, String text) {
    try {
      String path = RawNames.of(source.origin()) + name.substring(1);
      return !source.origin().isEmpty()
          && AtSyscalls.readLink(AtSyscalls.AT_FDCWD, path).equals(text)
          && !isAtOrBelow(realPath(path), mount);
    } catch (SystemCallException e) {
      return false;
    }
  }

  static boolean isAtOrBelow(String path, String directory) {
    return (path + "/").startsWith(directory + "/");
  }

  static String realPath(String path) throws SystemCallException {
    int file =
        DeepPath.call(
            AtSyscalls.AT_FDCWD,
            path,
            (at, rest) -> AtSyscalls.open(at, rest, AtSyscalls.O_PATH, 0));
    try {
      return AtSyscalls.readLink(AtSyscalls.AT_FDCWD, "/proc/self/fd/" + file);
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  private static String normalized(String path) {
    List<String> parts = new ArrayList<>();
    for (String part : path.split("/", -1)) {
      if (part.equals("..") && !parts.isEmpty()) {
        parts.removeLast();
      } else if (!part.matches("\\.{0,2}")) {
        parts.add(part);
      }
    }
    return "/" + String.join("/", parts);
  }

  /** The text of a link in this directory that leads to this name. */
  private static String relative(String directory, String name) {
    List<String> parts = new ArrayList<>();
    String common = directory;
    for (; !isAtOrBelow(name, common); common = ArchivePaths.parent(common)) {
      parts.add("..");
    }
    if (name.length() > common.length()) {
      parts.add(name.substring(common.length() + 1));
    }
    return parts.isEmpty() ? "." : String.join("/", parts);
  }
}
