package io.regionfs.posix.mounts;

import io.regionfs.posix.NativeText;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The mounts of this process's mount namespace, lowest first. Reading the table touches no
 * filesystem. Source: proc(5), /proc/self/mountinfo.
 */
public record MountTable(List<Mount> mounts) {
  /** The type that the table has for a mount of libfuse with subtype=regionfs. */
  private static final String REGIONFS = "fuse.regionfs";

  private static final Path MOUNTINFO = Path.of("/proc/self/mountinfo");
  private static final int DEVICE_FIELD = 2;
  private static final int ROOT_FIELD = 3;
  private static final int MOUNT_POINT_FIELD = 4;

  public MountTable {
    mounts = List.copyOf(mounts);
  }

  /**
   * One line of the table.
   *
   * @param device major:minor, unique among the mounted filesystems
   * @param type "ext4", "fuse.regionfs"
   * @param source "/dev/sda1", "server:/export"
   * @param options of the filesystem, separated by commas
   */
  public record Mount(String device, Path mountPoint, String type, String source, String options) {
    public boolean isRegionFs() {
      return type.equals(REGIONFS);
    }

    public boolean hasOption(String option) {
      return ("," + options + ",").contains("," + option + ",");
    }

    /** Empty if this is not a line of the table. */
    static Optional<Mount> parse(String line) {
      // id parent device root mountpoint options [tags] - type source superoptions
      String[] halves = line.split(" - ", 2);
      String[] fields = halves[0].split(" ", -1);
      if (halves.length < 2 || fields.length <= MOUNT_POINT_FIELD) {
        return Optional.empty();
      }
      String[] filesystem = halves[1].split(" ", 3);
      return Optional.of(
          new Mount(
              fields[DEVICE_FIELD],
              Path.of(unescape(fields[MOUNT_POINT_FIELD])),
              filesystem[0],
              filesystem.length > 1 ? filesystem[1] : "",
              filesystem.length > 2 ? filesystem[2] : ""));
    }
  }

  public static MountTable now() {
    return parse(read());
  }

  /** Which directory of its filesystem the topmost mount at this path shows. */
  public static Path rootOf(Path mountPoint) {
    return read()
        .lines()
        .filter(line -> parse(line).contains(mountPoint))
        .map(line -> Path.of(withoutUnlinkedMark(unescape(line.split(" ", -1)[ROOT_FIELD]))))
        .reduce(Path.of("/"), (below, above) -> above);
  }

  /** The kernel marks a mount's root once it has dropped its name, also from a cache. */
  static String withoutUnlinkedMark(String root) {
    return root.replaceFirst("//deleted\\z", "");
  }

  private static String read() {
    try {
      return Files.readString(MOUNTINFO, StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Reads a table as the kernel writes it. Each character stands for one byte. */
  public static MountTable parse(String mountinfo) {
    return new MountTable(mountinfo.lines().map(Mount::parse).flatMap(Optional::stream).toList());
  }

  /** The topmost mount exactly at this path: the one that programs see there. */
  public Optional<Mount> at(Path mountPoint) {
    return mounts.stream()
        .filter(mount -> mount.mountPoint().equals(mountPoint))
        .reduce((below, above) -> above);
  }

  /** The mount that a path is on. The path must not contain symbolic links. */
  public Optional<Mount> above(Path path) {
    return mounts.stream()
        .filter(mount -> path.startsWith(mount.mountPoint()))
        .reduce(
            (one, other) ->
                other.mountPoint().getNameCount() >= one.mountPoint().getNameCount() ? other : one);
  }

  public boolean contains(Path mountPoint) {
    return at(mountPoint).isPresent();
  }

  /** Whether the topmost mount at this path is a RegionFS, alive or stale. */
  public boolean isRegionFs(Path mountPoint) {
    return at(mountPoint).filter(Mount::isRegionFs).isPresent();
  }

  /**
   * Decodes a field. The kernel writes a blank or backslash as a backslash and three octal digits.
   * The bytes are UTF-8.
   */
  public static String unescape(String field) {
    return NativeText.shown(bytesOf(field));
  }

  /** The same, with the bytes as ISO 8859-1. */
  static String bytesOf(String field) {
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
