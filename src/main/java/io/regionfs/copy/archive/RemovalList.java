package io.regionfs.copy.archive;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.NewNamesPage;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.util.Arrays;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The file in which an ordinary directory keeps the {@linkplain CacheCopyRules#hiddenNames hidden
 * names} of a writable cache's directory, until it is put on top of the origin again. An extended
 * attribute would not do: ext4 limits those to 4 KiB, NFS 3 has none, and {@code cp -r} drops them.
 *
 * <p>The file is {@link #HEADER} and a line for each name. A slash stands for a newline in a name.
 * A file of this name without the header is a program's. Archives and generations do not have the
 * file: they have its names in {@link CacheCopyRules#HIDDEN}.
 */
public final class RemovalList {
  public static final String NAME = ".regionfs-removed";

  private static final String HEADER = "# RegionFS hides these names of a cache's origin:\n";

  /** An editor may add a byte order mark, end all lines with CRLF, or drop the last newline. */
  private static final Pattern SAVED_HEADER =
      Pattern.compile("(?:\\xef\\xbb\\xbf)?" + Pattern.quote(HEADER.strip()) + "(\r?)(?:\n|\\z)");

  private static final int MODE = 0644;
  private static final int OWNER_WRITES = 0200;
  private static final int READ_BYTES = 64 << 10;

  private RemovalList() {}

  /** Whether the last name of the path is that of a list. */
  public static boolean hasItsName(String path) {
    return path.equals(NAME) || path.endsWith("/" + NAME);
  }

  /** Whether the path leads to a list. A file that cannot be read is none, so its copy fails. */
  public static boolean isOne(int root, String path) {
    if (!hasItsName(path)) {
      return false;
    }
    try (DeepPath at = DeepPath.of(root, path)) {
      return lines(at.directory(), at.path()).isPresent();
    } catch (SystemCallException e) {
      return false;
    }
  }

  /** The names in a directory's list. Empty if it has none. */
  static Set<String> namesIn(int parent, String name) throws SystemCallException {
    int directory = CacheCopyRules.openPath(parent, name);
    try {
      return names(lines(directory, NAME).orElse(""));
    } catch (SystemCallException e) {
      throw new SystemCallException(e.errno(), "its file " + NAME + ": " + e.getMessage());
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  private static Set<String> names(String lines) {
    Set<String> names = new TreeSet<>();
    Arrays.stream(lines.split("\n", -1)).forEach(line -> names.add(line.replace('/', '\n')));
    names.remove("");
    return names;
  }

  /** What follows the header. Empty if the path leads to no list. */
  private static Optional<String> lines(int directory, String path) throws SystemCallException {
    FileStat stat = statIfReachable(directory, path);
    if (stat == null || !stat.isFile() || CacheCopyRules.isOfOrigin(directory, path)) {
      return Optional.empty();
    }
    int file =
        AtSyscalls.open(
            directory, path, LibC.O_RDONLY | LibC.O_NONBLOCK | AtSyscalls.O_NOFOLLOW, 0);
    long buffer = RawMemory.allocate(READ_BYTES);
    try {
      StringBuilder text = new StringBuilder();
      while (text.length() < READ_BYTES || SAVED_HEADER.matcher(text).lookingAt()) {
        long read =
            AtSyscalls.checked(LibC.INSTANCE.pread(file, buffer, READ_BYTES, text.length()));
        if (read == 0) {
          Matcher header = SAVED_HEADER.matcher(text);
          return header.lookingAt()
              ? Optional.of(text.substring(header.end()).replace(header.group(1) + "\n", "\n"))
              : Optional.empty();
        }
        byte[] bytes = new byte[(int) read];
        RawMemory.get(buffer, bytes, 0, bytes.length);
        text.append(new String(bytes, ISO_8859_1));
      }
      return Optional.empty();
    } finally {
      RawMemory.free(buffer);
      LibC.INSTANCE.close(file);
    }
  }

  /** A directory that cannot be searched can be copied only if it is empty. */
  private static @Nullable FileStat statIfReachable(int directory, String path)
      throws SystemCallException {
    try {
      return AtSyscalls.statIfThere(directory, path);
    } catch (SystemCallException e) {
      if (e.errno() == Errno.EACCES.code()) {
        return null;
      }
      throw e;
    }
  }

  /**
   * Adds names to the list of an ordinary directory. The earlier ones stay, as they would in a
   * cache. A directory whose rights will replace the origin's is closed as far as its source is.
   *
   * @param source the users whom the cache's directory admits
   * @param reach the users whom the entries of the copy may admit at most
   */
  public static void add(
      Set<String> names, EffectiveAccess source, EffectiveAccess reach, int parent, String name)
      throws IOException {
    int directory = CacheCopyRules.openPath(parent, name);
    try {
      Optional<String> earlier = lines(directory, NAME);
      if (earlier.isEmpty() && AtSyscalls.statIfThere(directory, NAME) != null) {
        throw new SystemCallException(Errno.EEXIST.code(), "it is no such list: rename it");
      }
      if (names.contains(NewNamesPage.OWN_RIGHTS)) {
        source.close(directory, ".");
      }
      Set<String> all = names(earlier.orElse(""));
      if (all.addAll(names)) {
        evenIfReadOnly(
            directory, () -> replace(directory, all, source.who(EffectiveAccess.READ).and(reach)));
      }
    } catch (SystemCallException e) {
      throw new SystemCallException(
          e.errno(),
          "the names that were removed from the cache cannot be kept in its file %s: %s"
              .formatted(NAME, e.getMessage()));
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  private interface Change {
    void run() throws IOException;
  }

  /** Even the owner needs the permission to write, which a copied directory may lack. */
  private static void evenIfReadOnly(int directory, Change change) throws IOException {
    FileStat stat = AtSyscalls.stat(directory, ".");
    boolean isReadOnly = stat.uid() == LibC.INSTANCE.getuid() && (stat.mode() & OWNER_WRITES) == 0;
    if (isReadOnly) {
      AtSyscalls.setMode(directory, ".", stat.mode() | OWNER_WRITES);
    }
    try {
      change.run();
    } finally {
      if (isReadOnly) {
        AtSyscalls.setMode(directory, ".", stat.mode());
      }
    }
  }

  private static void replace(int directory, Set<String> names, EffectiveAccess readers)
      throws IOException {
    StringBuilder text = new StringBuilder(HEADER);
    names.forEach(name -> text.append(name.replace('\n', '/')).append('\n'));
    byte[] bytes = text.toString().getBytes(ISO_8859_1);
    String temporary = ArchivePaths.temporary();
    long buffer = RawMemory.allocate(bytes.length);
    try {
      RawMemory.put(buffer, bytes, 0, bytes.length);
      try (NewFile file = new NewFile(directory, temporary, true)) {
        file.write(buffer, bytes.length, 0);
      }
      admit(readers, directory, temporary);
      AtSyscalls.rename(directory, temporary, directory, NAME, true);
    } finally {
      RawMemory.free(buffer);
      if (AtSyscalls.statIfThere(directory, temporary) != null) {
        AtSyscalls.remove(directory, temporary, false);
      }
    }
  }

  /** Only the writer can read the list if the filesystem refuses owners or modes. */
  private static void admit(EffectiveAccess readers, int directory, String file) {
    try {
      FileStat owner = AtSyscalls.stat(directory, ".");
      if (LibC.INSTANCE.getuid() == 0) {
        AtSyscalls.setOwner(directory, file, owner.uid(), owner.gid());
      }
      var _ = readers.keepGroup(directory, file);
      AtSyscalls.setMode(
          directory, file, MODE & readers.limit(EffectiveAccess.ofCopy(directory, file)));
    } catch (SystemCallException e) {
      return; // another user's copy of the directory then fails, and names the file
    }
  }

  /** Removes a directory's list, if it has one. */
  public static void removeFrom(int parent, String name) throws IOException {
    int directory = CacheCopyRules.openPath(parent, name);
    try {
      if (lines(directory, NAME).isPresent()) {
        evenIfReadOnly(directory, () -> AtSyscalls.remove(directory, NAME, false));
      }
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }
}
