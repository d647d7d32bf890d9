package io.regionfs.base.posix.mounts;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * One line of /proc/PID/mountinfo. Each character stands for one byte. Source: proc(5).
 *
 * @param device major:minor
 * @param root the directory of the filesystem that is mounted, without escapes
 * @param unlinked whether the kernel has dropped that directory's name, also from a cache
 * @param mountPoint without escapes
 * @param writable of this mount, whatever the filesystem allows
 * @param options of the filesystem, separated by commas
 */
record MountInfo(
    String id,
    String parent,
    String device,
    String root,
    boolean unlinked,
    String mountPoint,
    boolean writable,
    String type,
    String source,
    String options) {
  /** The type of a mount of libfuse with subtype=regionfs. */
  static final String REGIONFS = "fuse.regionfs";

  private static final String UNLINKED_MARK = "//deleted";
  private static final int MOUNT_FIELDS = 6;

  /** The mounts that a thread sees, lowest first; none if there is no such thread. */
  static List<MountInfo> of(long thread) {
    try {
      Path table = Path.of("/proc", Long.toString(thread), "mountinfo");
      return parse(Files.readString(table, StandardCharsets.ISO_8859_1));
    } catch (IOException e) {
      return List.of();
    }
  }

  static List<MountInfo> parse(String table) {
    // Not lines(): the kernel does not escape a carriage return in a name.
    return Arrays.stream(table.split("\n", -1))
        .map(MountInfo::parseLine)
        .flatMap(Optional::stream)
        .toList();
  }

  private static Optional<MountInfo> parseLine(String line) {
    // id parent device root mountpoint options [tags] - type source superoptions
    String[] halves = line.split(" - ", 2);
    String[] mount = halves[0].split(" ", -1);
    if (mount.length < MOUNT_FIELDS) {
      return Optional.empty();
    }
    String[] filesystem = (halves.length > 1 ? halves[1] : "").split(" ", 3);
    String root = unescape(mount[3]);
    boolean unlinked = root.endsWith(UNLINKED_MARK);
    return Optional.of(
        new MountInfo(
            mount[0],
            mount[1],
            mount[2],
            unlinked ? root.substring(0, root.length() - UNLINKED_MARK.length()) : root,
            unlinked,
            unescape(mount[4]),
            mount[5].startsWith("rw"),
            filesystem[0],
            filesystem.length > 1 ? filesystem[1] : "",
            filesystem.length > 2 ? filesystem[2] : ""));
  }

  boolean isRegionFs() {
    return type.equals(REGIONFS);
  }

  /** The kernel writes a blank or backslash as a backslash and three octal digits. */
  static String unescape(String field) {
    StringBuilder bytes = new StringBuilder();
    int at = 0;
    while (at < field.length()) {
      char c = field.charAt(at++);
      if (c == '\\') {
        c = (char) Integer.parseInt(field.substring(at, at + 3), 8);
        at += 3;
      }
      bytes.append(c);
    }
    return bytes.toString();
  }
}
