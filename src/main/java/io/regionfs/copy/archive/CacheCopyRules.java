package io.regionfs.copy.archive;

import io.regionfs.base.model.NewNamesPage;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * What a copy of a tree needs to know about the caches in it. It takes what programs have made in a
 * writable cache, and leaves the origin's files out: they may be more than all hosts can hold. A
 * file is given as a directory's descriptor and a path from there.
 */
public final class CacheCopyRules {
  /** For the user, after the name of a read-only cache. */
  public static final String LEFT_OUT = "is a cache, and is left out: its origin has the files";

  /** For the user, after the name of the highest copied directory of a writable cache. */
  public static final String ONLY_NEW_FILES =
      "shows an origin, so only the files that programs have made or changed in it are copied";

  /**
   * The attribute of an archived directory with the names that programs have removed from the
   * origin's, separated by slashes. It may have {@link NewNamesPage#OWN_RIGHTS}.
   */
  static final String HIDDEN = "user.regionfs.hidden";

  /** The kernel's limit for the value of an attribute. */
  private static final int MOST_VALUE_BYTES = 64 << 10;

  private CacheCopyRules() {}

  /** Whether the file shows something of an origin, or is the top directory of a cache. */
  public static boolean isOfOrigin(int directory, String path) throws SystemCallException {
    return AtSyscalls.xattr(directory, path, "regionfs.origin") != null;
  }

  /**
   * Whether an open directory shows one of an origin. A user who names such a directory to {@code
   * save} or to a stage-out asks for the origin's files too.
   */
  public static boolean isInCache(int descriptor) {
    try {
      return isOfOrigin(descriptor, ".");
    } catch (SystemCallException e) {
      return false; // listing it fails, too, and says why
    }
  }

  /** Whether it is the top directory of a cache that has nothing but the origin's files. */
  public static boolean isReadOnlyCache(int directory, String path) throws SystemCallException {
    return Arrays.equals(AtSyscalls.xattr(directory, path, "regionfs.writable"), new byte[] {'0'});
  }

  /** Whether this inode of a writable cache is a directory, and not one that its origin closes. */
  public static boolean takesEntries(FileStat stat) {
    return stat.isDirectory() && (stat.mode() & ~FileStat.TYPE) != 0;
  }

  /**
   * Removes a name of a writable cache with all that is below it, as far as that shows the origin.
   * Returns whether the name is free.
   */
  public static boolean removeOfOrigin(int parent, String name) throws SystemCallException {
    FileStat stat = AtSyscalls.statIfThere(parent, name);
    if (stat == null || !isOfOrigin(parent, name) || isTop(parent, name)) {
      return stat == null;
    }
    if (takesEntries(stat) && !removeEntries(parent, name)) {
      return false;
    }
    AtSyscalls.remove(parent, name, stat.isDirectory());
    return true;
  }

  private static boolean isTop(int parent, String name) throws SystemCallException {
    return AtSyscalls.xattr(parent, name, "regionfs.writable") != null;
  }

  private static boolean removeEntries(int parent, String name) throws SystemCallException {
    hide(parent, name, entries(parent, name));
    return entries(parent, name).isEmpty();
  }

  private static List<String> entries(int parent, String name) throws SystemCallException {
    int directory =
        AtSyscalls.open(parent, name, LibC.O_RDONLY | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW, 0);
    try {
      return AtSyscalls.list(directory).stream().map(AtSyscalls.Entry::name).toList();
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  /** As {@link #removeOfOrigin}, for these entries of a cache's directory. */
  public static void hide(int parent, String name, Collection<String> names)
      throws SystemCallException {
    int directory = openPath(parent, name);
    try {
      for (String left :
          hideFiles(directory, names.stream().filter(CacheCopyRules::isEntry).toList())) {
        var _ = removeOfOrigin(directory, left);
      }
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  /** Gives a cache's directory the attributes of its copy, as a load does. Returns what failed. */
  public static List<String> setAttributes(
      ArchivedFile copy, EffectiveAccess reach, String directory) {
    return new Attributes()
        .apply(copy, reach, AtSyscalls.AT_FDCWD, directory).stream()
            .map(Attributes.Failure::text)
            .toList();
  }

  private static boolean isEntry(String name) {
    return !List.of("", ".", "..").contains(name);
  }

  /**
   * Removes the origin's files and symlinks with a few commands of the metadata service. Returns
   * the names that are not hidden afterwards.
   */
  private static Set<String> hideFiles(int directory, List<String> names)
      throws SystemCallException {
    Set<String> left = new TreeSet<>(names);
    try {
      int bytes = 0;
      int first = 0;
      for (int next = 0; next < names.size(); next++) {
        bytes += names.get(next).length() + 1;
        if (next + 1 == names.size() || bytes + names.get(next + 1).length() > MOST_VALUE_BYTES) {
          byte[] batch = joined(names.subList(first, next + 1));
          AtSyscalls.setXattr(directory, ".", NewNamesPage.HIDE_ATTRIBUTE, batch);
          first = next + 1;
          bytes = 0;
        }
      }
    } catch (SystemCallException e) {
      return left; // as during an upgrade, or for another user's directory: unlink(2) decides
    }
    if (!left.isEmpty()) {
      pages(directory, ".", NewNamesPage.HIDDEN_ATTRIBUTE).forEach(one -> left.remove(one.name()));
    }
    return left;
  }

  /** The caller closes the result, which serves only as the start of paths. */
  static int openPath(int parent, String name) throws SystemCallException {
    return AtSyscalls.open(
        parent,
        name.isEmpty() ? "." : name,
        AtSyscalls.O_PATH | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW,
        0);
  }

  /**
   * The names that a copy of this directory hides when it is put on top of an origin. They may
   * include {@link NewNamesPage#OWN_RIGHTS}. An ordinary directory has those of its {@link
   * RemovalList}.
   *
   * <p>A cache leaves out a name that leads to a program's file: a load replaces the origin's with
   * that file, and shows the origin's if the copy lacks the file.
   */
  public static Set<String> hiddenNames(int parent, String name) throws SystemCallException {
    Set<String> names = new TreeSet<>();
    if (isOfOrigin(parent, name)) {
      pages(parent, name, NewNamesPage.HIDDEN_ATTRIBUTE).forEach(entry -> names.add(entry.name()));
      if (!names.isEmpty()) {
        pages(parent, name, NewNamesPage.ATTRIBUTE).stream()
            .filter(entry -> entry.type() != FileStat.DIRECTORY)
            .forEach(entry -> names.remove(entry.name()));
      }
    }
    names.addAll(RemovalList.namesIn(parent, name));
    return names;
  }

  /**
   * Adds the {@link #hiddenNames} of a directory to the attributes that a copy takes of it. Those
   * have names already if {@code tar --xattrs} has made the directory.
   */
  static void addHiddenNames(int parent, String name, Map<String, byte[]> xattrs)
      throws SystemCallException {
    Set<String> names = hiddenNames(parent, name);
    names.addAll(hiddenBy(xattrs));
    if (!names.isEmpty()) {
      xattrs.put(HIDDEN, joined(names));
    }
  }

  /** The names in the attribute {@link #HIDDEN}. */
  public static Set<String> hiddenBy(Map<String, byte[]> xattrs) {
    String text = new String(xattrs.getOrDefault(HIDDEN, new byte[0]), StandardCharsets.ISO_8859_1);
    Set<String> names = new TreeSet<>(List.of(text.split("/", -1)));
    names.remove("");
    return names;
  }

  private static byte[] joined(Collection<String> names) {
    return String.join("/", names).getBytes(StandardCharsets.ISO_8859_1);
  }

  /** Empty if the directory lacks these attributes. */
  private static List<AtSyscalls.Entry> pages(int parent, String name, String attribute)
      throws SystemCallException {
    List<AtSyscalls.Entry> entries = new ArrayList<>();
    byte[] value = AtSyscalls.xattr(parent, name, attribute + 0);
    while (value != null) {
      NewNamesPage page = NewNamesPage.of(value);
      page.entries()
          .forEach(entry -> entries.add(new AtSyscalls.Entry(entry.name(), entry.type())));
      value = page.next() == 0 ? null : AtSyscalls.xattr(parent, name, attribute + page.next());
    }
    return entries;
  }

  /** How many of the origins' files in and below a directory have changed since this time. */
  public static long countNewer(String directory, Instant since) throws SystemCallException {
    byte[] count =
        AtSyscalls.xattr(
            AtSyscalls.AT_FDCWD, directory, NewNamesPage.NEWER_ATTRIBUTE + since.toEpochMilli());
    return count == null ? 0 : Long.parseLong(new String(count, StandardCharsets.US_ASCII));
  }

  /** What makes the path a free one, as {@code cp --backup=numbered} chooses it. */
  public static String freeSuffix(int directory, String path) throws SystemCallException {
    for (int number = 1; ; number++) {
      String suffix = ".~" + number + "~";
      if (AtSyscalls.statIfThere(directory, path + suffix) == null) {
        return suffix;
      }
    }
  }

  /**
   * The entries of a directory that a copy takes.
   *
   * @param onlyNew whether it is a directory of a writable cache
   */
  public record Listing(List<AtSyscalls.Entry> entries, boolean onlyNew) {}

  /** With the origin's entries. EIO if the listing could lack names. */
  public static Listing listAll(int descriptor) throws SystemCallException {
    MountAttributes.requireCurrent(descriptor, ".");
    return new Listing(AtSyscalls.list(descriptor), false);
  }

  /**
   * The metadata service knows the new names, so the origin's are not listed. EIO as {@link
   * #listAll}.
   */
  public static Listing list(int descriptor) throws SystemCallException {
    if (AtSyscalls.xattr(descriptor, "regionfs.origin") == null) { // it is current, too
      return new Listing(AtSyscalls.list(descriptor), false);
    }
    List<AtSyscalls.Entry> entries = new ArrayList<>();
    long next = 0;
    do {
      byte[] value = AtSyscalls.xattr(descriptor, NewNamesPage.ATTRIBUTE + next);
      if (value == null) {
        // The cache is read-only, or has just been removed.
        return listAll(descriptor);
      }
      NewNamesPage page = NewNamesPage.of(value);
      page.entries()
          .forEach(entry -> entries.add(new AtSyscalls.Entry(entry.name(), entry.type())));
      next = page.next();
    } while (next != 0);
    return new Listing(entries, true);
  }
}
