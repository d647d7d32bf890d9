package io.regionfs.caching.disk;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FilesystemStat;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.memory.MemoryInfo;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.mounts.MountTable.Mount;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds out what stores the files of a directory, through overlays, loop devices and stacked block
 * devices. Sources: proc(5), and Documentation/ABI/stable/sysfs-block of Linux.
 *
 * @param root has proc, sys and dev
 */
public record Medium(MountTable mounts, Path root) {
  private static final Pattern IN_MEMORY = Pattern.compile("(dev)?tmpfs|ramfs|rootfs|hugetlbfs");
  private static final Pattern RAM_DISK = Pattern.compile("z?ram\\d+(p\\d+)?");
  private static final Pattern OVERLAY = Pattern.compile("overlay|fuse\\.fuse-overlayfs");
  private static final Pattern UPPER_LAYER = Pattern.compile("(?:^|,)upperdir=(/[^,]*)");
  private static final Pattern OF_NETWORK =
      Pattern.compile(
          "(nfs4?|cifs|smb3|lustre|ceph|gpfs|beegfs|wekafs|panfs|afs|9p|virtiofs|dvs|pvfs2) .*"
              + "|fuse\\S* .*:.*"
              + "|fuse\\.(sshfs|rclone|s3fs|gcsfuse|juicefs|glusterfs|ceph-fuse|daos) .*");

  /** A path of another mount namespace can seem to lead back to its own mount. */
  private static final int MOST_LAYERS = 8;

  public static Medium ofThisHost() {
    return new Medium(MountTable.now(), Path.of("/"));
  }

  /** Why the filesystem of a directory, which need not exist, is no disk of this host. */
  public Optional<String> refusal(Path named) throws IOException {
    Path directory = DiskDirectory.nearest(named);
    Mount mount = mounts.above(directory).orElse(null);
    if (mount != null && OF_NETWORK.matcher(mount.type() + " " + mount.source()).matches()) {
      return Optional.of(
          "is on a network filesystem (%s), so each epoch would load a server again"
              .formatted(mount.type()));
    }
    return Optional.ofNullable(memoryBeneath(directory, 0))
        .map(memory -> "is on " + memory + ", which stores its files in memory and not on a disk");
  }

  /** What stores a path in memory, for a message; null if nothing does. */
  private @Nullable String memoryBeneath(Path path, int layers) throws IOException {
    Mount mount = layers == MOST_LAYERS ? null : mounts.above(path).orElse(null);
    if (mount == null) {
      return null;
    } else if (mount.isRegionFs()) {
      return "RegionFS";
    } else if (IN_MEMORY.matcher(mount.type()).matches()) {
      return "a " + mount.type();
    } else if (OVERLAY.matcher(mount.type()).matches()) {
      String upper = memoryOfOverlay(mount, layers);
      return upper == null ? null : "an overlay on " + upper;
    }
    Path device = deviceOf(mount);
    return Files.exists(device) ? memoryOfDevice(device.toRealPath(), layers) : null;
  }

  /** After a change of the root, and in a container, the upper layer has no path any more. */
  private @Nullable String memoryOfOverlay(Mount overlay, int layers) throws IOException {
    Matcher option = UPPER_LAYER.matcher(overlay.options());
    Path upper = option.find() ? Path.of(MountTable.unescape(option.group(1))) : null;
    if (upper != null && Files.exists(upper) && !mounts.above(upper).equals(Optional.of(overlay))) {
      return memoryBeneath(upper.toRealPath(), layers + 1);
    }
    long memory = MemoryInfo.read(root).getOrDefault("MemTotal", 0L);
    return isLikeTmpfs(figuresOf(overlay.mountPoint()), memory) ? "a tmpfs" : null;
  }

  /**
   * An overlay shows the figures of its upper layer. Unless told otherwise, a tmpfs has an inode
   * for every second page that the host had when it was mounted. It reserves no blocks for root.
   */
  static boolean isLikeTmpfs(FilesystemStat figures, long memoryBytes) {
    long inodes = memoryBytes / KernelPage.BYTES / 2;
    return figures.freeBytes() == figures.availableBytes()
        && Math.abs(figures.files() - inodes) < inodes / 50;
  }

  private static FilesystemStat figuresOf(Path directory) throws IOException {
    int descriptor =
        AtSyscalls.open(AtSyscalls.AT_FDCWD, RawNames.of(directory), AtSyscalls.O_PATH, 0);
    try {
      return FilesystemStat.of(descriptor);
    } finally {
      LibC.INSTANCE.close(descriptor);
    }
  }

  /** In sysfs. Btrfs has numbers of no device, so only its source tells. */
  private Path deviceOf(Mount mount) throws IOException {
    Path numbered = root.resolve("sys/dev/block/" + mount.device());
    if (Files.exists(numbered) || !mount.source().startsWith("/dev/")) {
      return numbered;
    }
    Path source = root.resolve(mount.source().substring(1));
    return Files.exists(source)
        ? root.resolve("sys/class/block").resolve(source.toRealPath().getFileName())
        : numbered;
  }

  private @Nullable String memoryOfDevice(Path device, int layers) throws IOException {
    String name = String.valueOf(device.getFileName());
    if (RAM_DISK.matcher(name).matches()) {
      return "the RAM disk " + name;
    }
    if (Files.exists(device.resolve("partition"))) {
      return memoryOfDevice(Objects.requireNonNull(device.getParent()), layers);
    }
    Path backing = device.resolve("loop/backing_file");
    if (Files.exists(backing)) {
      String memory = memoryBeneath(Path.of(Files.readString(backing).strip()), layers + 1);
      return memory == null ? null : "a loop device on " + memory;
    }
    for (Path lower : devicesBeneath(device)) {
      String memory = memoryOfDevice(lower.toRealPath(), layers);
      if (memory != null) {
        return memory;
      }
    }
    return null;
  }

  private static List<Path> devicesBeneath(Path device) throws IOException {
    Path directory = device.resolve("slaves");
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> all = Files.list(directory)) {
      return all.sorted().toList();
    }
  }
}
