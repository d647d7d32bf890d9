package io.regionfs.origin;

import io.regionfs.data.ReadSink;
import io.regionfs.meta.Messages;
import io.regionfs.model.Credentials;
import io.regionfs.model.Errno;
import io.regionfs.posix.ActingUser;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Reads an origin with the rights of the user who added it. It opens everything for reading only,
 * and follows no symbolic link, not even in the path of the origin itself. Nothing stays open, so
 * the origin can be unmounted.
 *
 * <p>Paths are relative to the origin, and are bytes as ISO 8859-1. Any call may block for ever.
 */
final class OriginDirectory {
  private static final int O_NOCTTY = 0400;
  private static final int STEP = FilesAt.O_PATH | LibC.O_DIRECTORY | FilesAt.O_NOFOLLOW;

  /** Does not wait if the name has become a FIFO. */
  private static final int TO_READ = FilesAt.O_NOFOLLOW | LibC.O_NONBLOCK | O_NOCTTY;

  /** What O_DIRECT needs of addresses and lengths. */
  private static final int BLOCK_BYTES = 4096;

  private static final int NOT_OWNER_BITS = 077;
  private static final int ACL_USER = 2;
  private static final int ACL_GROUP_OBJ = 4;
  private static final int ACL_GROUP = 8;
  private static final String ACL = "system.posix_acl_access";

  private final String top;
  private final Credentials reader;

  OriginDirectory(CacheRecord cache) {
    this.top = NativeText.of(cache.getOrigin());
    this.reader = Messages.credentials(cache.getReader());
  }

  /**
   * What a name is.
   *
   * @param mode permits nobody more than the origin does, although the cache has no ACLs
   * @param target of a symbolic link; else empty
   */
  record Found(FileStat stat, int mode, String target) {}

  @FunctionalInterface
  private interface DescriptorUse<T> {
    T with(int descriptor) throws IOException;
  }

  static String join(String directory, String name) {
    return directory.isEmpty() ? name : directory + "/" + name;
  }

  static String parentOf(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  static String nameOf(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  static List<String> names(String path) {
    return Arrays.stream(path.split("/", -1))
        .filter(name -> !name.isEmpty() && !name.equals("."))
        .toList();
  }

  /** Whether the failure says that the path leads to nothing, or through a symbolic link. */
  static boolean isGone(IOException failure) {
    return is(failure, Errno.ENOENT) || is(failure, Errno.ENOTDIR) || is(failure, Errno.ELOOP);
  }

  static boolean is(IOException failure, Errno errno) {
    return failure instanceof SystemCallException call && call.errno() == errno.code();
  }

  /** The path from this host's root. */
  String absolute(String path) {
    return "/" + String.join("/", names(top + "/" + path));
  }

  /** The same for messages. */
  String shown(String path) {
    return NativeText.shown(absolute(path));
  }

  /** The origin itself. Fails unless the user may list it. */
  Found top() throws IOException {
    return in("", directory -> use(open(directory, "."), readable -> find(readable, ".", true)));
  }

  List<String> list(String path) throws IOException {
    return in(path, directory -> use(open(directory, "."), FilesAt::list)).stream()
        .map(FilesAt.Entry::name)
        .toList();
  }

  /**
   * Leaves out the names that are gone.
   *
   * @param fresh the names for which a network filesystem must not answer from its own cache
   */
  Map<String, Found> find(String path, List<String> names, Predicate<String> fresh)
      throws IOException {
    return in(
        path,
        directory -> {
          Map<String, Found> all = new HashMap<>();
          for (String name : names) {
            try {
              all.put(name, find(directory, name, fresh.test(name)));
            } catch (SystemCallException e) {
              if (!isGone(e)) {
                throw e;
              }
            }
          }
          return all;
        });
  }

  private static Found find(int directory, String name, boolean fresh) throws IOException {
    FileStat stat = FilesAt.stat(directory, name, fresh);
    if (stat.type() == FileStat.SYMLINK) {
      return new Found(stat, 0777, FilesAt.readLink(directory, name));
    }
    int mode = stat.mode() & 0555;
    byte[] acl = (mode & NOT_OWNER_BITS) == 0 ? null : FilesAt.xattr(directory, name, ACL);
    return new Found(stat, acl == null ? mode : within(mode, acl), "");
  }

  /**
   * Takes from group and others what the ACL denies to any of them. The group bits of the mode are
   * the ACL's mask. Source: linux/posix_acl_xattr.h.
   */
  private static int within(int mode, byte[] acl) {
    ByteBuffer entries = ByteBuffer.wrap(acl).order(ByteOrder.LITTLE_ENDIAN);
    int mask = mode >> 3 & 7;
    int group = mask;
    int others = mode & 7;
    for (int at = Integer.BYTES; at + Long.BYTES <= acl.length; at += Long.BYTES) {
      int tag = entries.getShort(at);
      int permitted = entries.getShort(at + Short.BYTES) & mask;
      group &= tag == ACL_USER || tag == ACL_GROUP_OBJ ? permitted : group;
      others &= tag == ACL_USER || tag == ACL_GROUP ? permitted : others;
    }
    return (mode & ~NOT_OWNER_BITS) | group << 3 | others;
  }

  /**
   * Passes a range of a file to the sink. Returns false instead if the file is not of this version,
   * before or after it was read.
   */
  boolean read(String path, Version version, long offset, int length, ReadSink sink)
      throws IOException {
    return in(
        parentOf(path),
        directory ->
            use(open(directory, nameOf(path)), file -> read(file, version, offset, length, sink)));
  }

  private static boolean read(int file, Version version, long offset, int length, ReadSink sink)
      throws IOException {
    // Cached attributes of a network filesystem may be older than the version.
    if (!version.isOf(FilesAt.stat(file, "")) && !version.isOf(FilesAt.stat(file, "", true))) {
      return false;
    }
    long memory = Memory.allocate(length + 2L * BLOCK_BYTES);
    long buffer = wholeBlocks(memory);
    try {
      boolean isPiece =
          offset % OriginService.MOST_BYTES == 0
              && length == Math.min(OriginService.MOST_BYTES, version.size() - offset);
      long done = isPiece ? readDirectly(file, buffer, offset, length) : 0;
      for (long got = 1; got > 0 && done < length; done += got) {
        got = LibC.INSTANCE.pread(file, buffer + done, length - done, offset + done);
        if (got < 0) {
          throw FilesAt.failure();
        }
      }
      if (!version.isOf(FilesAt.stat(file, "", true))) {
        return false;
      }
      if (done < length) {
        throw new IOException("it has fewer bytes than its size says");
      }
      sink.accept(buffer, length);
      return true;
    } finally {
      Memory.free(memory);
    }
  }

  /**
   * A piece goes into a cached replica, so the origin's page cache need not get it too. Returns how
   * many bytes were read: 0 if the filesystem refuses that.
   */
  private static long readDirectly(int file, long buffer, long offset, int length) {
    int flags = LibC.INSTANCE.fcntl(file, LibC.F_GETFL, 0);
    if (flags < 0 || LibC.INSTANCE.fcntl(file, LibC.F_SETFL, flags | LibC.O_DIRECT) < 0) {
      return 0;
    }
    long got = LibC.INSTANCE.pread(file, buffer, wholeBlocks(length), offset);
    if (got < length) {
      LibC.INSTANCE.fcntl(file, LibC.F_SETFL, flags);
    }
    return Math.max(0, got);
  }

  private static long wholeBlocks(long bytes) {
    return (bytes + BLOCK_BYTES - 1) & -BLOCK_BYTES;
  }

  /** Only the owner and root may leave the access time as it is. */
  private static int open(int directory, String name) throws SystemCallException {
    try {
      return FilesAt.open(directory, name, TO_READ | LibC.O_NOATIME, 0);
    } catch (SystemCallException e) {
      if (!is(e, Errno.EPERM)) {
        throw e;
      }
      return FilesAt.open(directory, name, TO_READ, 0);
    }
  }

  /** Uses a directory, which it reaches one name at a time. */
  private <T> T in(String path, DescriptorUse<T> use) throws IOException {
    List<String> names = names(top + "/" + path);
    int root = FilesAt.openDirectory("/");
    return use(root, opened -> ActingUser.as(reader, () -> use(descend(opened, names), use)));
  }

  private static int descend(int root, List<String> names) throws IOException {
    int directory = FilesAt.open(root, ".", STEP, 0);
    for (String name : names) {
      directory = use(directory, parent -> FilesAt.open(parent, name, STEP, 0));
    }
    return directory;
  }

  private static <T> T use(int descriptor, DescriptorUse<T> use) throws IOException {
    try {
      return use.with(descriptor);
    } finally {
      LibC.INSTANCE.close(descriptor);
    }
  }
}
