package io.regionfs.archive;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Finds the files of a mount that lack stores into their mappings, of which no program was told.
 * Such a file can be read, so no copy would fail by itself. Other filesystems have none.
 */
public final class LostStores {
  /** Follows the name of such a file. */
  public static final String REASON =
      "stores into its mapping were lost, as when the memory or a quota is full: make room, and"
          + " write it anew or remove it; 'sync FILE' accepts it as it is";

  /** Follows the name of a file that is written, if {@link #writeBackAll} has returned false. */
  public static final String DURING_UPGRADE =
      "it is open for writing, and may lack stores into its mappings: close it, or finish the"
          + " upgrade that 'regionfs status' shows";

  private static final String MARK = "user.regionfs.lost_stores";
  private static final String WRITE_BACK = "user.regionfs.write_back";
  private static final int MOST_NAMED = 10;

  private LostStores() {}

  /**
   * Returns true when each earlier store, on any host, is in its file or has marked it. False:
   * files that are open for writing may lack stores, because the cluster is being upgraded.
   */
  @CanIgnoreReturnValue
  public static boolean writeBackAll(int directory) throws IOException {
    try {
      return FilesAt.xattr(directory, ".", WRITE_BACK) != null;
    } catch (SystemCallException e) {
      throw new IOException(
          "not all hosts have written their mappings back (%s): see 'regionfs status'"
              .formatted(e.getMessage()),
          e);
    }
  }

  /** False if no file of the directory's filesystem has a mark, so that none has to be asked. */
  public static boolean mayExist(int directory) throws SystemCallException {
    return FilesAt.xattr(directory, ".", MARK) != null;
  }

  /** For an open regular file. */
  public static boolean isMarked(int descriptor) throws SystemCallException {
    return FilesAt.xattr(descriptor, MARK) != null;
  }

  private static boolean isMarked(int root, String name) throws SystemCallException {
    try (DeepPath at = DeepPath.of(root, name)) {
      return FilesAt.xattr(at.directory(), at.path(), MARK) != null;
    }
  }

  /**
   * The marked files below a directory, sorted. Those that cannot be read are not among them: the
   * rules for a lost host apply there.
   */
  public static List<String> below(int root, Exclusions excluded) throws SystemCallException {
    List<String> names = new ArrayList<>();
    if (mayExist(root)) {
      new NameFinder(root, excluded, new Progress())
          .findAll(
              name -> {
                if (!name.isEmpty() && isMarkedAndReadable(root, name)) {
                  names.add(name);
                }
              });
    }
    return names;
  }

  private static boolean isMarkedAndReadable(int root, String name) {
    try (DeepPath at = DeepPath.of(root, name)) {
      if (!FilesAt.stat(at.directory(), at.path()).isFile() || !isMarked(root, name)) {
        return false;
      }
      try (SavedFile file = SavedFile.open(root, name)) {
        var unused = file.read(0, 1);
        return true;
      }
    } catch (SystemCallException e) {
      return false; // it is gone, or a copy fails at it too
    }
  }

  /**
   * A line for the user.
   *
   * @param names at least one, with their bytes as ISO 8859-1
   */
  public static String text(List<String> names) {
    String first =
        names.stream().limit(MOST_NAMED).map(NativeText::shown).collect(Collectors.joining(", "));
    String more = names.size() > MOST_NAMED ? " and " + (names.size() - MOST_NAMED) + " more" : "";
    return first + more + (names.size() == 1 ? " is" : " are each") + " incomplete: " + REASON;
  }
}
