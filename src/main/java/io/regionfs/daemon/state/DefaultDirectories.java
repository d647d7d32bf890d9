package io.regionfs.daemon.state;

import io.regionfs.base.posix.UserLabel;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.admin.CommandException;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The default directories.
 *
 * <ul>
 *   <li>State (log, lock, identity): {@code /var/lib/regionfs/NAME} for root, else {@code
 *       $XDG_STATE_HOME/regionfs/NAME} ({@code ~/.local/state}).
 *   <li>Running nodes: {@code /run/regionfs} for root, else {@code $XDG_RUNTIME_DIR/regionfs} or
 *       {@code /tmp/regionfs-UID}, which is in {@code /dev/shm} if {@code /tmp} is full or
 *       read-only. {@code $REGIONFS_RUNTIME_DIR} overrides it.
 *   <li>Lent memory: {@code /dev/shm/regionfs-UID-NAME}.
 * </ul>
 *
 * <p>NAME comes from the mount point or, for memory, from the state directory. UID is a {@link
 * UserLabel}. Hosts that share a home get different names for their state: see {@link HomeClaim}.
 *
 * <p>User 0 of a user namespace does not count as root if the system's directories belong to
 * another user.
 *
 * @param uid the user of this process
 */
public record DefaultDirectories(int uid, Map<String, String> environment) {
  private static final int LONGEST_NAME = 120;
  private static final long RECORD_BYTES = 1 << 20;

  public static DefaultDirectories ofThisProcess() {
    return new DefaultDirectories(Processes.ownUser(), System.getenv());
  }

  public Path state(Path mountPoint) {
    return owns("/var/lib")
        ? Path.of("/var/lib/regionfs", nameOf(mountPoint))
        : inHome(mountPoint).directory();
  }

  /** As {@link #state}, for a mount that is about to start. */
  public Path claimState(Path mountPoint, Consumer<String> say) {
    return owns("/var/lib") ? state(mountPoint) : inHome(mountPoint).claim(say);
  }

  private HomeClaim inHome(Path mountPoint) {
    String state = environment.get("XDG_STATE_HOME");
    Path base =
        state != null && state.startsWith("/")
            ? Path.of(state)
            : Path.of(
                Objects.requireNonNullElse(
                    environment.get("HOME"), System.getProperty("user.home", "/tmp")),
                ".local/state");
    return HomeClaim.ofThisHost(base.resolve("regionfs").resolve(nameOf(mountPoint)));
  }

  /** Whether this process runs as root and root owns this directory. */
  private boolean owns(String directory) {
    try {
      return uid == 0 && Files.getAttribute(Path.of(directory), "unix:uid").equals(0);
    } catch (IOException e) {
      return true; // the directory does not exist, and root can make it
    }
  }

  public Path memory(Path stateDirectory) {
    return memory(Path.of("/dev/shm"), stateDirectory);
  }

  /**
   * @param parent the memory directory of the node's options
   */
  public Path memory(Path parent, Path stateDirectory) {
    return UserLabel.of(uid).fileIn(parent, "regionfs-", "-" + nameOf(stateDirectory));
  }

  /** Whether the user keeps some nodes apart from the others, by $REGIONFS_RUNTIME_DIR. */
  boolean hasChosenRuntime() {
    return environment.getOrDefault("REGIONFS_RUNTIME_DIR", "").startsWith("/");
  }

  /** {@link #runtime}, and what it was for nodes that started before or during a login. */
  List<Path> runtimes() {
    Stream<Path> others =
        hasChosenRuntime() || owns("/run")
            ? Stream.of()
            : Stream.of(
                runtimeIn("/tmp"), runtimeIn("/dev/shm"), Path.of("/run/user/" + uid, "regionfs"));
    return Stream.concat(Stream.of(runtime()), others.filter(UserLabel.of(uid)::owns))
        .distinct()
        .toList();
  }

  public Path runtime() {
    if (hasChosenRuntime()) {
      return Path.of(Objects.requireNonNull(environment.get("REGIONFS_RUNTIME_DIR")));
    }
    if (owns("/run")) {
      return Path.of("/run/regionfs");
    }
    String session = environment.get("XDG_RUNTIME_DIR");
    return session != null
            && Files.isDirectory(Path.of(session))
            && Files.isWritable(Path.of(session))
        ? Path.of(session, "regionfs")
        : runtimeIn(takesRecords("/tmp") || !takesRecords("/dev/shm") ? "/tmp" : "/dev/shm");
  }

  private Path runtimeIn(String parent) {
    return UserLabel.of(uid).fileIn(Path.of(parent), "regionfs-", "");
  }

  private static boolean takesRecords(String directory) {
    return new File(directory).canWrite() && new File(directory).getUsableSpace() >= RECORD_BYTES;
  }

  /** Turns a path into a readable file name. Different paths have different names. */
  static String nameOf(Path path) {
    StringBuilder name = new StringBuilder();
    byte[] bytes = path.toString().getBytes(StandardCharsets.UTF_8);
    for (int i = 1; i < bytes.length; i++) {
      int c = bytes[i] & 0xff;
      if (c == '/') {
        name.append('-');
      } else if ((c < 0x80 && Character.isLetterOrDigit(c)) || c == '_' || c == '.') {
        name.append((char) c);
      } else {
        name.append(String.format("%%%02x", c));
      }
    }
    if (name.length() == 0) {
      return "-";
    }
    if (name.length() <= LONGEST_NAME) {
      return name.toString();
    }
    return name.substring(name.length() - LONGEST_NAME + 37) + "-" + UUID.nameUUIDFromBytes(bytes);
  }

  /**
   * Makes a directory that only this user can enter, if it does not exist. Root may use another
   * user's directory, but none in a place like /dev/shm, where anybody can have taken the name.
   *
   * @throws CommandException if it cannot be made, or belongs to another user
   */
  public static Path makePrivate(Path directory) {
    return makePrivate(directory, "name another place");
  }

  /**
   * @param cure how the user names another place
   */
  public static Path makePrivate(Path directory, String cure) {
    try {
      Path parent = directory.getParent();
      if (parent != null) {
        Files.createDirectories(parent);
      }
      createPrivate(directory);
      Object owner = Files.getAttribute(directory, "unix:uid", LinkOption.NOFOLLOW_LINKS);
      int self = Processes.ownUser();
      if (!Integer.valueOf(self).equals(owner) && (self != 0 || anybodyWrites(parent))) {
        String user = Files.getOwner(directory, LinkOption.NOFOLLOW_LINKS).getName();
        throw new CommandException(
            directory + " belongs to user " + user + ": run this as that user, or " + cure);
      }
      return directory;
    } catch (IOException e) {
      throw new CommandException(
          "cannot make directory " + directory + ": " + reason(e) + ": " + cure, e);
    }
  }

  private static boolean anybodyWrites(@Nullable Path directory) throws IOException {
    return directory != null
        && Files.getPosixFilePermissions(directory).contains(PosixFilePermission.OTHERS_WRITE);
  }

  /** Another process may make the directory at the same time. */
  private static void createPrivate(Path directory) throws IOException {
    try {
      if (!Files.isDirectory(directory)) {
        Files.createDirectory(
            directory,
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      }
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory)) {
        throw e;
      }
    }
  }

  /** The reason of the failure and the file concerned, for display. */
  public static String explain(IOException e) {
    boolean bare =
        e instanceof java.nio.file.FileSystemException f
            && f.getFile() != null
            && !reason(e).contains(f.getFile());
    return bare ? ((java.nio.file.FileSystemException) e).getFile() + ": " + reason(e) : reason(e);
  }

  /** Without symbolic links, as far as the path exists. */
  public static Path resolved(Path path) {
    try {
      return path.toRealPath();
    } catch (IOException e) {
      Path parent = path.getParent();
      return parent == null ? path : resolved(parent).resolve(path.getFileName());
    }
  }

  /** The reason why an operation on a file failed, for display. */
  public static String reason(IOException e) {
    if (e instanceof java.nio.file.AccessDeniedException) {
      return "permission denied";
    }
    if (e instanceof java.nio.file.NoSuchFileException) {
      return "no such file or directory";
    }
    if (e instanceof java.nio.file.FileAlreadyExistsException) {
      return "it is there already and is not a directory";
    }
    if (e instanceof java.nio.file.DirectoryNotEmptyException) {
      return "it is not empty";
    }
    if (e instanceof java.nio.file.NotDirectoryException) {
      return "it is not a directory";
    }
    String detail = e instanceof java.nio.file.FileSystemException f ? f.getReason() : null;
    String message = detail == null ? e.getMessage() : detail;
    return message == null ? e.toString() : message;
  }

  /**
   * The real path of a mount point. This does not access the mounted filesystem, which may be stale
   * or wait for a host that does not answer.
   */
  public static Path mountPoint(Path path, MountTable mounts) {
    Path absolute = path.toAbsolutePath().normalize();
    Path parent = absolute.getParent();
    Path name = absolute.getFileName();
    if (parent == null || name == null) {
      return absolute;
    }
    try {
      Path candidate = parent.toRealPath().resolve(name);
      return mounts.contains(candidate) || !Files.exists(candidate)
          ? candidate
          : candidate.toRealPath();
    } catch (IOException e) {
      return absolute;
    }
  }
}
