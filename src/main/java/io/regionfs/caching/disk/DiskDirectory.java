package io.regionfs.caching.disk;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.FilesystemStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.UserLabel;
import io.regionfs.base.posix.processes.Processes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The private directory of this user's pieces, below the one that the user has named. Each
 * operation opens it anew, because a cleaner may remove it, and another user may then take its
 * name. Any call may block for ever.
 */
public final class DiskDirectory implements AutoCloseable {
  static final int SUBDIRECTORIES = 256;
  static final String USAGE = "usage.regionfs";

  private static final int AS_DIRECTORY = LibC.O_RDONLY | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW;
  private static final String NAME = "regionfs-cache-" + UserLabel.of(Processes.ownUser()).text();

  /** The attribute of a piece's file that has its {@link Claim#lot}. */
  private static final String LOT = "user.regionfs.lot";

  private static final int GROUP_MAY_WRITE = 020;
  private static final int ALL_MAY_WRITE = 02;

  final int descriptor;

  /** What {@link #clear} has removed. */
  public record Cleared(long pieces, long bytes) {}

  /** What {@link #examine} has found. It names the private directory if others have access. */
  public record Examined(long freeBytes, @Nullable Path exposed) {}

  private DiskDirectory(int descriptor) {
    this.descriptor = descriptor;
  }

  private static Path below(Path named) {
    return named.resolve(NAME);
  }

  /** Makes it private again if necessary. Null if there is none. */
  static @Nullable DiskDirectory openIfThere(Path named) throws IOException {
    return openIfThere(named, true);
  }

  private static @Nullable DiskDirectory openIfThere(Path named, boolean mends) throws IOException {
    int descriptor = open(AtSyscalls.AT_FDCWD, RawNames.of(below(named)), AS_DIRECTORY);
    if (descriptor < 0) {
      return null;
    }
    DiskDirectory directory = new DiskDirectory(descriptor);
    try {
      FileStat stat = AtSyscalls.stat(descriptor, "");
      if (stat.uid() != Processes.ownUser()) {
        throw new IOException(below(named) + " belongs to another user");
      }
      if (mends && isExposed(stat)) {
        AtSyscalls.setMode(descriptor, ".", 0700);
      }
      return directory;
    } catch (IOException e) {
      directory.close();
      throw e;
    }
  }

  private static boolean isExposed(FileStat directory) {
    return (directory.mode() & 077) != 0;
  }

  static DiskDirectory make(Path named) throws IOException {
    DiskDirectory found = openIfThere(named);
    if (found == null) {
      makeShared(named);
      var _ = makeIfAbsent(below(named));
      found = openIfThere(named);
    }
    if (found == null) {
      throw new IOException("it is being removed");
    }
    return found;
  }

  /** Makes a directory and those above it, each for the users who may use its parent. */
  private static void makeShared(Path named) throws IOException {
    if (Files.isDirectory(named)) {
      return;
    }
    Path parent = Objects.requireNonNull(named.getParent());
    makeShared(parent);
    FileStat above = AtSyscalls.stat(RawNames.of(parent.toRealPath()));
    if (makeIfAbsent(named)) {
      int descriptor = AtSyscalls.open(AtSyscalls.AT_FDCWD, RawNames.of(named), AS_DIRECTORY, 0);
      try (DiskDirectory made = new DiskDirectory(descriptor)) {
        int mode = (above.mode() & 03777) | 0700;
        boolean forAll = (mode & ALL_MAY_WRITE) != 0;
        boolean forGroup = (mode & GROUP_MAY_WRITE) != 0;
        boolean asParent = forAll || (forGroup && made.joinGroup(above.gid()));
        AtSyscalls.setMode(descriptor, ".", asParent ? mode : mode & ~GROUP_MAY_WRITE);
      }
    }
  }

  /** Returns false if this user is no member. */
  private boolean joinGroup(int group) {
    try {
      AtSyscalls.setOwner(descriptor, ".", -1, group);
      return true;
    } catch (SystemCallException e) {
      return false;
    }
  }

  /** Makes a private directory. Returns false if the name exists. */
  private static boolean makeIfAbsent(Path directory) throws SystemCallException {
    try {
      AtSyscalls.makeDirectory(AtSyscalls.AT_FDCWD, RawNames.of(directory), 0700);
      return true;
    } catch (SystemCallException e) {
      if (e.errno() == Errno.EEXIST.code()) {
        return false;
      }
      throw new SystemCallException(e.errno(), "cannot make " + directory + ": " + e.getMessage());
    }
  }

  /** Returns -1 if there is no such file. */
  static int open(int directory, String path, int flags) throws SystemCallException {
    try {
      return AtSyscalls.open(directory, path, flags, 0);
    } catch (SystemCallException e) {
      if (e.errno() != Errno.ENOENT.code()) {
        throw e;
      }
      return -1;
    }
  }

  /** The real path of the directory, or of the closest one above it that exists. */
  static Path nearest(Path named) throws IOException {
    return Files.exists(named)
        ? named.toRealPath()
        : nearest(Objects.requireNonNull(named.getParent()));
  }

  /** Fails if this user could keep no pieces there. Changes nothing. */
  public static Examined examine(Path named) throws IOException {
    Path nearest = nearest(below(named));
    try (DiskDirectory own = openIfThere(named, false);
        DiskDirectory above = new DiskDirectory(AtSyscalls.openDirectory(RawNames.of(nearest)))) {
      if (!Files.isWritable(nearest)) {
        throw new IOException("you may not write in " + nearest);
      }
      return new Examined(
          FilesystemStat.of((own != null ? own : above).descriptor).availableBytes(),
          own != null && isExposed(AtSyscalls.stat(own.descriptor, "")) ? below(named) : null);
    }
  }

  static String subdirectory(int number) {
    return HexFormat.of().toHexDigits((byte) number);
  }

  static int subdirectoryOf(String piece) {
    return HexFormat.fromHexDigits(piece, 0, 2);
  }

  /** The file gets its size now, so that a count meanwhile finds it. */
  void create(String piece, int bytes) throws IOException {
    String subdirectory = subdirectory(subdirectoryOf(piece));
    if (AtSyscalls.statIfThere(descriptor, subdirectory) == null) {
      AtSyscalls.makeDirectory(descriptor, subdirectory, 0700);
    }
    int file = AtSyscalls.open(descriptor, piece, LibC.O_WRONLY | LibC.O_CREAT | LibC.O_EXCL, 0600);
    var _ = LibC.INSTANCE.ftruncate(file, bytes); // the write reports a failure
    LibC.INSTANCE.close(file);
  }

  /** An attribute lies in the inode, so a search reads it without a further access to the disk. */
  void setLot(String piece, long lot) throws SystemCallException {
    try {
      AtSyscalls.setXattr(
          descriptor, piece, LOT, ByteBuffer.allocate(Long.BYTES).putLong(lot).array());
    } catch (SystemCallException e) {
      if (e.errno() != Errno.EOPNOTSUPP.code()) {
        throw e;
      }
    }
  }

  /** Empty if the piece has none, or is gone. */
  OptionalLong lotOf(String piece) throws SystemCallException {
    try {
      byte[] lot = AtSyscalls.xattr(descriptor, piece, LOT);
      return lot == null || lot.length != Long.BYTES
          ? OptionalLong.empty()
          : OptionalLong.of(ByteBuffer.wrap(lot).getLong());
    } catch (SystemCallException e) {
      if (e.errno() != Errno.ENOENT.code()) {
        throw e;
      }
      return OptionalLong.empty();
    }
  }

  /** The files in a subdirectory that carry the mark, by their paths from this directory. */
  Map<String, FileStat> pieces(int number) throws IOException {
    Map<String, FileStat> found = new TreeMap<>();
    FileStat type = AtSyscalls.statIfThere(descriptor, subdirectory(number));
    int directory =
        type != null && type.isDirectory()
            ? open(descriptor, subdirectory(number), AS_DIRECTORY)
            : -1;
    if (directory < 0) {
      return found;
    }
    try {
      for (AtSyscalls.Entry entry : AtSyscalls.list(directory)) {
        FileStat stat =
            PieceKey.FILE_NAME.matcher(entry.name()).matches()
                ? AtSyscalls.statIfThere(directory, entry.name())
                : null;
        if (stat != null && stat.isFile()) {
          found.put(subdirectory(number) + "/" + entry.name(), stat);
        }
      }
      return found;
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  void remove(String file) throws SystemCallException {
    remove(descriptor, file, false);
  }

  /** What is gone, or has foreign files, is left alone. */
  private static void remove(int directory, String path, boolean isDirectory)
      throws SystemCallException {
    try {
      AtSyscalls.remove(directory, path, isDirectory);
    } catch (SystemCallException e) {
      if (e.errno() != Errno.ENOENT.code()
          && e.errno() != Errno.ENOTEMPTY.code()
          && e.errno() != Errno.ENOTDIR.code()) {
        throw e;
      }
    }
  }

  /**
   * Removes all pieces of this user, also while nodes use them. Other files stay.
   *
   * @param given the directory that the user has named, or the private one in it; it must exist
   */
  public static Cleared clear(Path given) throws IOException {
    LibC.INSTANCE.close(AtSyscalls.openDirectory(RawNames.of(given)));
    Path real = given.toRealPath();
    boolean isPrivate = real.endsWith(NAME) && !Files.exists(below(real));
    return clearBelow(isPrivate ? Objects.requireNonNull(real.getParent()) : given);
  }

  private static Cleared clearBelow(Path named) throws IOException {
    long pieces = 0;
    long bytes = 0;
    try (DiskDirectory directory = openIfThere(named)) {
      if (directory != null) {
        for (int number = 0; number < SUBDIRECTORIES; number++) {
          for (Map.Entry<String, FileStat> piece : directory.pieces(number).entrySet()) {
            directory.remove(piece.getKey());
            pieces++;
            bytes += piece.getValue().size();
          }
          remove(directory.descriptor, subdirectory(number), true);
        }
        directory.remove(USAGE);
        remove(AtSyscalls.AT_FDCWD, RawNames.of(below(named)), true);
      }
    }
    return new Cleared(pieces, bytes);
  }

  @Override
  public void close() {
    LibC.INSTANCE.close(descriptor);
  }
}
