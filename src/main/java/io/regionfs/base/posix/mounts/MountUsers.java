package io.regionfs.base.posix.mounts;

import io.regionfs.base.posix.RawNames;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Finds the processes that have a working directory, an open file or a mapping in a mount, also in
 * containers. Only those that this user may examine are found. The mount is never asked, so it may
 * hang. Source: proc(5).
 */
public final class MountUsers {
  private static final int MOST_NAMED = 5;
  private static final int MAPPED_INODE_FIELD = 4;
  private static final int MAPPED_PATH_FIELD = 5;

  /**
   * A process that uses the mount.
   *
   * @param writes whether it has a file open or mapped for writing
   */
  public record User(long pid, String name, boolean writes) {}

  private final String device;

  private MountUsers(String device) {
    this.device = device;
  }

  public static List<User> of(Path mountPoint) {
    return MountTable.now()
        .at(mountPoint)
        .map(mount -> new MountUsers(mount.device()).all())
        .orElse(List.of());
  }

  /**
   * The numbers of the inodes that are open or mapped for writing under a path below this one,
   * whichever filesystem they are in. Before Linux 5.14 only mappings tell their inode.
   */
  static Set<Long> inodesWrittenBelow(Path directory) {
    List<Path> tops = List.of(directory);
    Set<Long> inodes = new HashSet<>();
    for (Path process : entries(Path.of("/proc"))) {
      for (Path descriptor : entries(process.resolve("fd"))) {
        if (leadsInto(descriptor, tops) && isOpenForWriting(descriptor)) {
          lines(process.resolve("fdinfo/" + descriptor.getFileName())).stream()
              .filter(line -> line.startsWith("ino:"))
              .forEach(line -> inodes.add(Long.parseUnsignedLong(line.substring(4).strip())));
        }
      }
      mappingsBelow(process, tops).stream()
          .filter(MountUsers::isSharedAndWritable)
          .forEach(fields -> inodes.add(Long.parseUnsignedLong(fields[MAPPED_INODE_FIELD])));
    }
    return inodes;
  }

  /** For a message, as "process 12 (vi), 34 (bash)". */
  public static String text(List<User> users) {
    return users.stream()
            .limit(MOST_NAMED)
            .map(user -> user.pid + " (" + user.name + ")")
            .collect(Collectors.joining(", ", "process ", ""))
        + (users.size() > MOST_NAMED ? " and " + (users.size() - MOST_NAMED) + " more" : "");
  }

  private List<User> all() {
    return entries(Path.of("/proc")).stream().flatMap(process -> user(process).stream()).toList();
  }

  private Optional<User> user(Path process) {
    try {
      List<Path> tops = mountPointsOf(process);
      if (tops.isEmpty()) {
        return Optional.empty();
      }
      boolean uses = leadsInto(process.resolve("cwd"), tops);
      boolean writes = false;
      for (Path descriptor : entries(process.resolve("fd"))) {
        if (leadsInto(descriptor, tops)) {
          uses = true;
          writes |= isOpenForWriting(descriptor);
        }
      }
      for (String[] mapping : mappingsBelow(process, tops)) {
        uses = true;
        writes |= isSharedAndWritable(mapping);
      }
      long pid = Long.parseLong(String.valueOf(process.getFileName()));
      String name = RawNames.shown(read(process.resolve("comm"))).strip();
      return uses ? Optional.of(new User(pid, name, writes)) : Optional.empty();
    } catch (IOException e) {
      return Optional.empty(); // the process has ended, or belongs to another user
    }
  }

  /** The fields of each line of its maps that names a file below these directories. */
  private static List<String[]> mappingsBelow(Path process, List<Path> tops) {
    return lines(process.resolve("maps")).stream()
        .map(line -> line.split(" +", MAPPED_PATH_FIELD + 1))
        .filter(fields -> fields.length > MAPPED_PATH_FIELD)
        .filter(fields -> isBelow(RawNames.shown(fields[MAPPED_PATH_FIELD]), tops))
        .toList();
  }

  private static boolean isSharedAndWritable(String[] mapping) {
    return mapping[1].matches(".w.s");
  }

  /** Where the process sees the filesystem. Its table shows only what is below its root. */
  private List<Path> mountPointsOf(Path process) throws IOException {
    Path root = Files.readSymbolicLink(process.resolve("root"));
    return MountTable.parse(read(process.resolve("mountinfo"))).mounts().stream()
        .filter(mount -> mount.device().equals(device))
        .map(mount -> root.resolve("./" + mount.mountPoint()).normalize())
        .toList();
  }

  private static boolean leadsInto(Path link, List<Path> tops) {
    try {
      return isBelow(Files.readSymbolicLink(link).toString(), tops);
    } catch (IOException e) {
      return false; // the descriptor was closed
    }
  }

  private static boolean isBelow(String path, List<Path> tops) {
    return tops.stream().anyMatch(top -> (path + "/").startsWith(top + "/"));
  }

  /** The mode of the link is that of the descriptor. */
  private static boolean isOpenForWriting(Path descriptor) {
    try {
      return Files.getPosixFilePermissions(descriptor, LinkOption.NOFOLLOW_LINKS)
          .contains(PosixFilePermission.OWNER_WRITE);
    } catch (IOException e) {
      return false; // the descriptor was closed
    }
  }

  /** The entries whose names are numbers. */
  private static List<Path> entries(Path directory) {
    List<Path> found = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, "[0-9]*")) {
      entries.forEach(found::add);
    } catch (IOException | DirectoryIteratorException e) {
      return found; // the process has ended
    }
    return found;
  }

  private static List<String> lines(Path file) {
    try {
      return read(file).lines().toList();
    } catch (IOException e) {
      return List.of(); // the process has ended, or belongs to another user
    }
  }

  private static String read(Path file) throws IOException {
    return Files.readString(file, StandardCharsets.ISO_8859_1);
  }
}
