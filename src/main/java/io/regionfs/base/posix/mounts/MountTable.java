package io.regionfs.base.posix.mounts;

import io.regionfs.base.posix.RawNames;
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
  private static final Path MOUNTINFO = Path.of("/proc/self/mountinfo");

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
      return type.equals(MountInfo.REGIONFS);
    }

    public boolean hasOption(String option) {
      return ("," + options + ",").contains("," + option + ",");
    }

    private static Mount of(MountInfo info) {
      return new Mount(
          info.device(), path(info.mountPoint()), info.type(), info.source(), info.options());
    }
  }

  public static MountTable now() {
    return parse(read());
  }

  /** Which directory of its filesystem the topmost mount at this path shows. */
  public static Path rootOf(Path mountPoint) {
    return MountInfo.parse(read()).stream()
        .filter(info -> path(info.mountPoint()).equals(mountPoint))
        .map(info -> path(info.root()))
        .reduce(Path.of("/"), (below, above) -> above);
  }

  private static Path path(String bytes) {
    return Path.of(RawNames.shown(bytes));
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
    return new MountTable(MountInfo.parse(mountinfo).stream().map(Mount::of).toList());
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
        .reduce((one, other) ->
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
    return RawNames.shown(MountInfo.unescape(field));
  }
}
