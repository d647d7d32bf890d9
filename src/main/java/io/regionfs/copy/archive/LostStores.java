package io.regionfs.copy.archive;

import io.regionfs.base.model.FileHealth;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the files of a mount that are marked because they have lost stores into their mappings.
 * Some can be read, and the others fail without saying why. Other filesystems have none.
 */
public final class LostStores {
  /** Why a file is marked. */
  public enum Loss {
    REFUSED(
        "writes through its mapping were lost, as when the memory or a quota is full, or writes that a lost host had buffered: make room, and"
            + " write it anew or remove it; 'sync FILE' accepts it as it is"),
    WITH_HOST(
        "writes through its mapping may have been lost with a host that had mapped it: write it anew"
            + " or remove it; 'sync FILE' accepts it as it is");

    /** Follows the name of the file. */
    public final String reason;

    Loss(String reason) {
      this.reason = reason;
    }
  }

  private static final String MARK = "user.regionfs.lost_stores";
  private static final String UNREPORTED = "user.regionfs.unreported_losses";
  private static final String WRITE_BACK = "user.regionfs.write_back";
  private static final int MOST_NAMED = 10;

  private LostStores() {}

  /** Returns when each earlier store, on any host, is in its file or has marked it. */
  public static void writeBackAll(int directory) throws IOException {
    try {
      var _ = AtSyscalls.xattr(directory, ".", WRITE_BACK);
    } catch (SystemCallException e) {
      throw new IOException(
          "not all hosts have written their mappings back (%s): see 'regionfs status'"
              .formatted(e.getMessage()),
          e);
    }
  }

  /**
   * False if no file of the directory's filesystem has a mark, so that none has to be asked.
   *
   * @throws IOException naming the host, if the directory is blocked
   */
  public static boolean mayExist(int directory) throws IOException {
    try {
      return AtSyscalls.xattr(directory, ".", MARK) != null;
    } catch (SystemCallException e) {
      throw new IOException(
          "the directory cannot be read: " + MountAttributes.reason(directory, "", e), e);
    }
  }

  /** For an open regular file. Null if it has no mark. */
  public static @Nullable Loss of(int descriptor) throws SystemCallException {
    return parse(AtSyscalls.xattr(descriptor, MARK));
  }

  private static @Nullable Loss parse(byte @Nullable [] mark) {
    if (mark == null) {
      return null;
    }
    boolean withHost =
        new String(mark, StandardCharsets.UTF_8).startsWith(FileHealth.HOST_LOST_MARK);
    return withHost ? Loss.WITH_HOST : Loss.REFUSED;
  }

  /** Null if the name is gone, is no regular file, or has no mark. */
  public static @Nullable Loss of(int root, String name) {
    try (DeepPath at = DeepPath.of(root, name)) {
      boolean isFile = AtSyscalls.stat(at.directory(), at.path()).isFile();
      return isFile ? parse(AtSyscalls.xattr(at.directory(), at.path(), MARK)) : null;
    } catch (SystemCallException e) {
      return null; // it is gone, or a copy fails at it too
    }
  }

  /**
   * A line for the user about the losses in the whole cluster of which no program was told, also in
   * files that are gone. Empty if there are none.
   */
  public static String unreported(int directory) throws SystemCallException {
    byte[] inodes = AtSyscalls.xattr(directory, ".", UNREPORTED);
    if (inodes == null) {
      return "";
    }
    return ("writes through a mapping were lost, as when the memory or a quota is full, or writes that a lost host had buffered, and no program"
            + " was told before the file was removed or emptied (inode %s), so results may be"
            + " wrong: make room, and run the job again")
        .formatted(some(List.of(new String(inodes, StandardCharsets.UTF_8).split(" "))));
  }

  /**
   * The marked files below a directory, sorted. A file that is marked for a lost host, and cannot
   * be read, is not among them: the rules for a lost host apply there.
   */
  public static Map<String, Loss> below(int root, Exclusions excluded) throws IOException {
    Map<String, Loss> marked = new LinkedHashMap<>();
    if (mayExist(root)) {
      new NameFinder(root, excluded, new Progress())
          .findAll(name -> {
            Loss loss = name.isEmpty() ? null : ofReadable(root, name);
            if (loss != null) {
              marked.put(name, loss);
            }
          });
    }
    return marked;
  }

  private static @Nullable Loss ofReadable(int root, String name) {
    Loss loss = of(root, name);
    if (loss != Loss.WITH_HOST) {
      return loss;
    }
    try (SavedFile file = SavedFile.open(root, name)) {
      file.requireReadable();
      return loss;
    } catch (SystemCallException e) {
      return null;
    }
  }

  /**
   * A line for the user.
   *
   * @param prefix comes before each name
   * @param marked at least one; the names have their bytes as ISO 8859-1
   */
  public static String text(String prefix, Map<String, Loss> marked) {
    Map<Loss, List<String>> byLoss = new EnumMap<>(Loss.class);
    marked.forEach(
        (name, loss) -> byLoss.computeIfAbsent(loss, any -> new ArrayList<>()).add(prefix + name));
    return byLoss.entrySet().stream()
        .map(group -> text(group.getValue(), group.getKey()))
        .collect(Collectors.joining(". "));
  }

  private static String text(List<String> names, Loss loss) {
    String certain = names.size() == 1 ? " is" : " are each";
    String verb = loss == Loss.WITH_HOST ? " may be" : certain;
    return some(names) + verb + " incomplete: " + loss.reason;
  }

  private static String some(List<String> names) {
    String first =
        names.stream().limit(MOST_NAMED).map(RawNames::shown).collect(Collectors.joining(", "));
    return first
        + (names.size() > MOST_NAMED ? " and " + (names.size() - MOST_NAMED) + " more" : "");
  }
}
