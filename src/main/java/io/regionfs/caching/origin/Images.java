package io.regionfs.caching.origin;

import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.mounts.MountTable.Mount;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Tells apart the images that are mounted at one path, one after the other. Their files can have
 * the same inode numbers and times, and the mounts the same device. Safe for use by many threads.
 *
 * <p>Linux makes a directory in sysfs for each FUSE mount, and whenever a loop device gets a file.
 * Its inode number is not used again until the next boot, and so names that <i>attachment</i>.
 */
final class Images {
  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

  /** By attachment, which keeps its bytes even if the image's file is replaced or touched. */
  private final Map<Long, FileIdentity> attached = new ConcurrentHashMap<>();

  /** Finds the identity of an image's file. */
  @FunctionalInterface
  interface Identifier {
    FileIdentity of(String path, FileStat stat) throws IOException;
  }

  static FileIdentity ofFuse(Mount mount) throws IOException {
    FileStat attachment = examine("/sys/class/bdi/" + mount.device() + "/.");
    return attachment == null ? FileIdentity.NONE : of(attachment);
  }

  /** None unless the mount is of a loop device. */
  FileIdentity ofLoop(Mount mount, Identifier files) throws IOException {
    String loop = "/sys/dev/block/" + mount.device() + "/loop";
    FileStat attachment = examine(loop);
    if (attachment == null) {
      return FileIdentity.NONE;
    }
    FileIdentity known = attached.get(attachment.inode());
    if (known != null) {
      return known;
    }
    FileIdentity file = ofBackingFile(loop, files);
    FileIdentity found = file.isKnown() ? file : of(attachment);
    return attached.computeIfAbsent(attachment.inode(), key -> found);
  }

  private static FileIdentity ofBackingFile(String loop, Identifier files) throws IOException {
    String path = read(loop, "backing_file"); // ends with " (deleted)" if it was replaced
    boolean barred =
        MountTable.now()
            .above(Path.of(RawNames.shown(path)))
            .map(OriginIdentity::isBarred)
            .orElse(true);
    FileStat image = barred ? null : examine(path);
    if (image == null || !image.isFile()) {
      return FileIdentity.NONE;
    }
    FileIdentity file = files.of(path, image);
    OriginFileVersion version = OriginFileVersion.of(image);
    return file.lasts()
        ? FileIdentity.lasting(
            "%d %d %d %d %s"
                .formatted(
                    file.value(),
                    version.size(),
                    version.mtime(),
                    version.ctime(),
                    read(loop, "offset")))
        : FileIdentity.NONE;
  }

  private static FileIdentity of(FileStat attachment) throws IOException {
    return FileIdentity.passing(Files.readString(BOOT_ID) + attachment.inode());
  }

  private static String read(String loop, String name) throws IOException {
    return Files.readString(Path.of(loop, name), StandardCharsets.ISO_8859_1)
        .replaceFirst("\n$", "");
  }

  /** Null if the cache's user does not see it. */
  private static @Nullable FileStat examine(String path) {
    try {
      return AtSyscalls.stat(AtSyscalls.AT_FDCWD, path, true);
    } catch (IOException e) {
      return null;
    }
  }
}
