package io.regionfs.archive;

import io.regionfs.model.Errno;
import io.regionfs.model.NewNamesPage;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.SystemCallException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * What a copy of a tree needs to know about the caches in it. It takes what programs have made in a
 * writable cache, and leaves the origin's files out: they may be more than all hosts can hold. A
 * file is given as a directory's descriptor and a path from there.
 */
public final class Caches {
  /** For the user, after the name of a read-only cache. */
  public static final String LEFT_OUT = "is a cache, and is left out: its origin has the files";

  /** For the user, after the name of the highest copied directory of a writable cache. */
  public static final String ONLY_NEW_FILES =
      "shows an origin, so only the files that programs have made in it are copied";

  private static final String NEEDS_UPGRADE =
      "the new files of a cache can be copied only when all replicas and hosts have this release:"
          + " finish the upgrade that 'regionfs status' shows, or leave the cache out";

  private static final int OWNER = 0700;

  private Caches() {}

  /** Whether the file shows something of an origin, or is the top directory of a cache. */
  public static boolean isOfOrigin(int directory, String path) throws SystemCallException {
    return FilesAt.xattr(directory, path, "regionfs.origin") != null;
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
    return Arrays.equals(FilesAt.xattr(directory, path, "regionfs.writable"), new byte[] {'0'});
  }

  /** Whether programs can make files in this inode of a writable cache. */
  public static boolean takesEntries(FileStat stat) {
    return stat.isDirectory() && (stat.mode() & OWNER) == OWNER;
  }

  /** What makes the path a free one, as {@code cp --backup=numbered} chooses it. */
  public static String freeSuffix(int directory, String path) throws SystemCallException {
    for (int number = 1; ; number++) {
      String suffix = ".~" + number + "~";
      if (FilesAt.statIfThere(directory, path + suffix) == null) {
        return suffix;
      }
    }
  }

  /**
   * The entries of a directory that a copy takes.
   *
   * @param onlyNew whether it is a directory of a writable cache
   */
  public record Listing(List<FilesAt.Entry> entries, boolean onlyNew) {}

  /** With the origin's entries. */
  public static Listing listAll(int descriptor) throws SystemCallException {
    return new Listing(FilesAt.list(descriptor), false);
  }

  /**
   * The metadata service knows the new names, so the origin's are not listed. EOPNOTSUPP during an
   * upgrade.
   */
  public static Listing list(int descriptor) throws SystemCallException {
    if (FilesAt.xattr(descriptor, "regionfs.origin") == null) {
      return listAll(descriptor);
    }
    List<FilesAt.Entry> entries = new ArrayList<>();
    long next = 0;
    do {
      byte[] value = FilesAt.xattr(descriptor, NewNamesPage.ATTRIBUTE + next);
      if (value == null && FilesAt.lacksXattr(descriptor, NewNamesPage.ATTRIBUTE + next)) {
        throw new SystemCallException(Errno.EOPNOTSUPP.code(), NEEDS_UPGRADE);
      }
      if (value == null) {
        // The cache is read-only, or has just been removed.
        return listAll(descriptor);
      }
      NewNamesPage page = NewNamesPage.of(value);
      page.entries().forEach(entry -> entries.add(new FilesAt.Entry(entry.name(), entry.type())));
      next = page.next();
    } while (next != 0);
    return new Listing(entries, true);
  }
}
