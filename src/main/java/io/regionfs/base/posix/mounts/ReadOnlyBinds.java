package io.regionfs.base.posix.mounts;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Tells whether a thread has opened a file of RegionFS through a read-only mount, as a container
 * may. The kernel passes some calls on for such a file, and does not name the mount. The mount is
 * never asked. Source: proc(5), mountinfo and fdinfo.
 */
public final class ReadOnlyBinds {
  private static final String MOUNT_ID = "mnt_id:\t";

  private ReadOnlyBinds() {}

  /** False also if it is not certain. May wait for the thread. */
  public static boolean areNotUsedFor(long thread, long inode) {
    Path process = Path.of("/proc", Long.toString(thread));
    Map<String, Boolean> writable = new HashMap<>(); // by the ids of its mounts of RegionFS
    MountInfo.of(thread).stream()
        .filter(MountInfo::isRegionFs)
        .forEach(mount -> writable.put(mount.id(), mount.writable()));
    if (!writable.containsValue(false)) {
      return !writable.isEmpty(); // every user can read the table, unlike the descriptors
    }
    List<String> used =
        mountsOfDescriptors(process, inode).stream().filter(writable::containsKey).toList();
    return !used.isEmpty() && used.stream().allMatch(writable::get);
  }

  private static List<String> mountsOfDescriptors(Path process, long inode) {
    List<String> ids = new ArrayList<>();
    try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(process.resolve("fdinfo"))) {
      for (Path descriptor : descriptors) {
        List<String> facts = lines(descriptor);
        if (facts.contains("ino:\t" + Long.toUnsignedString(inode))) {
          facts.stream()
              .filter(line -> line.startsWith(MOUNT_ID))
              .forEach(line -> ids.add(line.substring(MOUNT_ID.length())));
        }
      }
      return List.copyOf(ids);
    } catch (IOException | DirectoryIteratorException e) {
      return List.of(); // the thread has ended, or belongs to another user
    }
  }

  private static List<String> lines(Path file) {
    try {
      return List.of(Files.readString(file, StandardCharsets.ISO_8859_1).split("\n", -1));
    } catch (IOException e) {
      return List.of(); // the thread has ended, or the descriptor was closed
    }
  }
}
