package io.regionfs.caching.origin;

import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileMarks;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.MountTable.Mount;
import java.io.IOException;
import java.time.Instant;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Finds the {@link FileIdentity} of a regular file in a directory origin. Any call may block for
 * ever.
 *
 * <p>An inode number proves something only where the filesystem keeps it for the file's life, and
 * also keeps a ctime of its own. A file that gets the number later then has a later ctime (see
 * {@link OriginFileVersion#untilSettled}). No system call tells whether a filesystem does both:
 * rclone and sshfs number files as they come, and images have fixed times. So only the types below
 * are believed.
 *
 * @param immutable whether the user has promised that the origin never changes
 */
record FileIdentities(Filesystems filesystems, Images images, boolean immutable) {
  private static final FileIdentity PROMISED = FileIdentity.lasting("immutable");

  /** Those whose files can have a device without a mount, by their numbers in linux/magic.h. */
  private static final Map<Long, String> BY_MAGIC =
      Map.of(0x9123683EL, "btrfs", 0x794C7630L, "overlay");

  /** The patterns match a mount's type, its source and its options, with blanks between them. */
  enum Kind {
    /** The server gives the inode number. Devices and handles can differ between its clients. */
    SHARED(
        "(nfs4?|lustre|gpfs|ceph|beegfs|wekafs|panfs|gfs2|ocfs2|virtiofs) .*",
        "(cifs|smb3) .*[ ,]serverino(,.*)?",
        "fuse\\.(mfs|moosefs|lizardfs|saunafs|glusterfs|ceph-fuse|juicefs|daos|quobyte) .*",
        "fuse [ms]fs(#|\\\\043).*"), // MooseFS and its forks; only newer kernels escape the "#"

    /** The filesystem's id is that of the volume, or of a subvolume. */
    DISK("(ext[234]|btrfs|zfs|bcachefs|tmpfs) .*"),

    /** The id is the device's number, which can change with a boot. Generations are random. */
    DISK_WITHOUT_ID("(xfs|f2fs) .*"),

    OVERLAY("overlay .*"),
    IMAGE("(squashfs|erofs|iso9660|cramfs|romfs) .*"),

    /** An image whose file only the FUSE server knows. */
    FUSE_IMAGE("fuse\\.(squashfuse(_ll)?|snapfuse|erofsfuse|fuseiso) .*"),

    OTHER(".*");

    private final Pattern mounts;

    Kind(String... patterns) {
      this.mounts = Pattern.compile(String.join("|", patterns));
    }

    static Kind of(String type, String source, String options) {
      String mount = String.join(" ", type, source, options);
      for (Kind kind : values()) {
        if (kind.mounts.matcher(mount).matches()) {
          return kind;
        }
      }
      return OTHER;
    }
  }

  /**
   * @param name empty: the descriptor is the file itself
   */
  FileIdentity of(int directory, String name, FileStat stat) throws IOException {
    FileIdentity found = find(directory, name, stat);
    return immutable && !found.lasts() ? PROMISED : found;
  }

  /**
   * A number for an open file that outlasts a change of its attributes. Its ctime does not count
   * here, so only a generation shows that a new file has got the inode number of a removed one.
   */
  long ofInode(int file, FileStat stat, FileIdentity identity) {
    String handle = filesystems.isFuse(stat) ? "" : FileMarks.handle(file);
    return FileIdentity.lasting(stat.inode() + " " + identity.value() + " " + handle).value();
  }

  /** Asks no server, so that an import still costs one request for each file. */
  private FileIdentity find(int directory, String name, FileStat stat) throws IOException {
    Mount mount = filesystems.mountOf(stat);
    Kind kind = filesystems.kindOf(stat);
    if (kind == Kind.SHARED) {
      return FileIdentity.lasting(Long.toString(stat.inode()));
    } else if (kind == Kind.FUSE_IMAGE) {
      return Images.ofFuse(mount);
    } else if (kind == Kind.OTHER && !mount.type().isEmpty()) {
      return FileIdentity.NONE;
    } else if (name.isEmpty()) {
      return ofLocal(directory, stat, mount, kind);
    }
    int file = AtSyscalls.open(directory, name, AtSyscalls.O_PATH | AtSyscalls.O_NOFOLLOW, 0);
    try {
      return ofLocal(file, stat, mount, kind);
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  private FileIdentity ofLocal(int file, FileStat stat, Mount mount, Kind listed)
      throws IOException {
    FileMarks.Filesystem filesystem = FileMarks.filesystem(file);
    Kind kind =
        listed != Kind.OTHER
            ? listed
            : Kind.of(BY_MAGIC.getOrDefault(filesystem.magic(), ""), "", "");
    if (kind == Kind.OTHER) {
      return FileIdentity.NONE;
    } else if (kind == Kind.OVERLAY) {
      return inOverlay(file, stat);
    }
    // A tool can build any type of filesystem with fixed times, numbers and UUID.
    FileIdentity image =
        mount.hasOption("ro") ? images.ofLoop(mount, this::ofImage) : FileIdentity.NONE;
    if (image.isKnown()) {
      String marks = image.value() + " " + stat.inode();
      return image.lasts() ? FileIdentity.lasting(marks) : FileIdentity.passing(marks);
    } else if (kind == Kind.IMAGE) {
      return FileIdentity.NONE;
    }
    long volume = kind == Kind.DISK ? filesystem.id() : 0;
    return FileIdentity.lasting(stat.inode() + " " + FileMarks.handle(file) + " " + volume);
  }

  private FileIdentity ofImage(String path, FileStat stat) throws IOException {
    return find(AtSyscalls.AT_FDCWD, path, stat);
  }

  /**
   * An overlay hides the filesystem of a layer, but shows its birth times. Images have none, or
   * whole seconds.
   */
  private static FileIdentity inOverlay(int file, FileStat stat) throws IOException {
    Instant born = FileMarks.birthTime(file);
    return born == null || OriginFileVersion.isWholeSecond(born)
        ? FileIdentity.NONE
        : FileIdentity.lasting(stat.inode() + " " + born);
  }
}
