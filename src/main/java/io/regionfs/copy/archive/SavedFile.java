package io.regionfs.copy.archive;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.FilesystemStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.SystemCallException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A file of a directory that is being copied. It is open until its bytes are read.
 *
 * @param descriptor −1 if it has no bytes
 */
public record SavedFile(ArchivedFile described, FileStat stat, int descriptor)
    implements AutoCloseable {

  static final String CHANGED = "it was changed while it was saved";

  private static final int PERMISSIONS = 07777;
  private static final List<String> ACLS = List.of(PosixAcl.ACCESS, PosixAcl.DEFAULT);
  private static final int FLAGS = LibC.O_RDONLY | LibC.O_NONBLOCK | AtSyscalls.O_NOFOLLOW;

  /** Smaller files are not worth the question whether they can be read directly. */
  private static final long DIRECT_BYTES = 256 << 10;

  /** Decides whether a file is copied without the attributes that cannot be read. */
  public interface XattrFailures {
    void onFailure(SystemCallException failure) throws SystemCallException;
  }

  /** Opens and describes a file. The caller closes the result. */
  public static SavedFile open(int root, String name) throws SystemCallException {
    return open(root, name, true);
  }

  /**
   * @param opens false: only describes the file, without its segments
   */
  public static SavedFile open(int root, String name, boolean opens) throws SystemCallException {
    try (DeepPath at = DeepPath.of(root, name)) {
      return open(at, name, opens, null);
    }
  }

  /**
   * As {@link #open(int, String)}, for a copy into a cluster or out of it. Of the extended
   * attributes it has only ACLs and {@code user.*}, without those that describe a file's place in
   * one cluster. It has no access time.
   *
   * @param unreadable gets the failures to read {@code user.*}, and may throw them. An unreadable
   *     ACL always fails, because the mode alone may admit further users
   */
  public static SavedFile openPortable(int root, String name, XattrFailures unreadable)
      throws SystemCallException {
    try (DeepPath at = DeepPath.of(root, name)) {
      return open(at, name, true, unreadable);
    }
  }

  /**
   * @param portable null unless for {@link #openPortable}
   */
  private static SavedFile open(
      DeepPath at, String name, boolean opens, @Nullable XattrFailures portable)
      throws SystemCallException {
    FileStat stat = AtSyscalls.stat(at.directory(), at.path());
    if (!stat.isFile() || !opens) {
      return new SavedFile(describe(at, name, stat, List.of(), portable), stat, -1);
    }

    int descriptor = openToRead(at, stat);
    try {
      FileStat opened = AtSyscalls.stat(descriptor, "");
      List<DataExtent> extents = segments(descriptor, opened);
      return new SavedFile(describe(at, name, opened, extents, portable), opened, descriptor);
    } catch (SystemCallException | RuntimeException e) {
      LibC.INSTANCE.close(descriptor);
      throw e;
    }
  }

  /**
   * A closed file of a mount is in memory already, so it is read past the page cache. Other
   * filesystems may not allow that, and an open file may have changed pages there.
   */
  private static int openToRead(DeepPath at, FileStat stat) throws SystemCallException {
    boolean isDirect =
        stat.size() >= DIRECT_BYTES
            && MountAttributes.hasVersion(at)
            && FilesystemStat.of(at.directory()).isFuse();
    return AtSyscalls.open(at.directory(), at.path(), FLAGS | (isDirect ? LibC.O_DIRECT : 0), 0);
  }

  /** With a descriptor of whatever has the name now. */
  public SavedFile reopened(int root) throws SystemCallException {
    try (DeepPath at = DeepPath.of(root, described.name())) {
      return new SavedFile(described, stat, openToRead(at, stat));
    }
  }

  /** Closes the descriptor, and returns the file without it. */
  public SavedFile closed() {
    close();
    return new SavedFile(described, stat, -1);
  }

  public boolean hasVersion(String version) throws SystemCallException {
    return version.equals(MountAttributes.version(descriptor));
  }

  private static ArchivedFile describe(
      DeepPath at,
      String name,
      FileStat stat,
      List<DataExtent> extents,
      @Nullable XattrFailures portable)
      throws SystemCallException {
    return new ArchivedFile(
        name,
        stat.type(),
        stat.mode() & PERMISSIONS,
        stat.uid(),
        stat.gid(),
        stat.major(),
        stat.minor(),
        stat.type() == FileStat.SYMLINK ? AtSyscalls.readLink(at.directory(), at.path()) : "",
        null,
        stat.isFile() ? stat.size() : 0,
        extents,
        portable != null ? null : stat.accessed(),
        stat.modified(),
        portable != null
            ? portableXattrs(at.directory(), at.path(), portable)
            : xattrs(at.directory(), at.path(), stat),
        stat.isFile() && portable == null
            ? PlacementAttributes.stripesOf(at.directory(), at.path())
            : null);
  }

  private static Map<String, byte[]> portableXattrs(int root, String name, XattrFailures unreadable)
      throws SystemCallException {
    List<String> listed;
    try {
      listed = AtSyscalls.xattrNames(root, name);
    } catch (SystemCallException e) {
      unreadable.onFailure(e);
      listed = ACLS;
    }
    Map<String, byte[]> xattrs = new TreeMap<>();
    for (String attribute : listed) {
      if (ACLS.contains(attribute)) {
        addXattr(root, name, attribute, xattrs);
      } else if (attribute.startsWith("user.")
          && !attribute.startsWith(PlacementAttributes.PREFIX)) {
        try {
          addXattr(root, name, attribute, xattrs);
        } catch (SystemCallException e) {
          unreadable.onFailure(e);
        }
      }
    }
    return xattrs;
  }

  private static Map<String, byte[]> xattrs(int root, String name, FileStat stat)
      throws SystemCallException {
    List<String> attributes = new ArrayList<>(AtSyscalls.xattrNames(root, name));
    attributes.addAll(PlacementAttributes.of(stat)); // these are not listed
    attributes.addAll(EvictionAttributes.of(stat));
    Map<String, byte[]> xattrs = new TreeMap<>();
    for (String attribute : attributes) {
      addXattr(root, name, attribute, xattrs);
    }
    if (stat.isDirectory()) {
      CacheCopyRules.addHiddenNames(root, name, xattrs);
    }
    return xattrs;
  }

  private static void addXattr(int root, String name, String attribute, Map<String, byte[]> xattrs)
      throws SystemCallException {
    byte[] value = AtSyscalls.xattr(root, name, attribute);
    if (value != null) {
      switch (attribute) {
        case PosixAcl.ACCESS -> xattrs.put(ArchivedXattrs.ACCESS_ACL, acl(value));
        case PosixAcl.DEFAULT -> xattrs.put(ArchivedXattrs.DEFAULT_ACL, acl(value));
        default -> xattrs.put(attribute, value);
      }
    }
  }

  private static byte[] acl(byte[] value) {
    return AclText.of(value).getBytes(StandardCharsets.ISO_8859_1);
  }

  /** Where the file has bytes. Asks only if it takes less memory than it has bytes. */
  private static List<DataExtent> segments(int descriptor, FileStat stat) {
    List<DataExtent> found = new ArrayList<>();
    long size = stat.size();
    if (stat.allocatedBytes() >= size) {
      return size == 0 ? found : List.of(new DataExtent(0, size));
    }
    long at = 0;
    while (at < size) {
      long start = LibC.INSTANCE.lseek(descriptor, at, LibC.SEEK_DATA);
      if (start < 0 || start >= size) {
        return LibC.errno() == Errno.ENXIO.code() || start >= size
            ? found
            : List.of(new DataExtent(0, size)); // the filesystem does not tell
      }
      long end = LibC.INSTANCE.lseek(descriptor, start, LibC.SEEK_HOLE);
      end = end < 0 ? size : Math.min(end, size);
      found.add(new DataExtent(start, end - start));
      at = end;
    }
    return found;
  }

  /**
   * Reads bytes.
   *
   * @return fewer if the file has become shorter
   */
  public byte[] read(long offset, int length) throws SystemCallException {
    long buffer = RawMemory.allocate(Math.max(1, length));
    try {
      byte[] bytes = new byte[read(buffer, length, offset)];
      RawMemory.get(buffer, bytes, 0, bytes.length);
      return bytes;
    } finally {
      RawMemory.free(buffer);
    }
  }

  /**
   * Fails for a lost file. One that was lost while it was written looks empty, until it is read.
   */
  public void requireReadable() throws SystemCallException {
    if (descriptor >= 0) {
      var _ = read(0, 1);
    }
  }

  /** Fills the buffer, unless the file ends before. */
  @CanIgnoreReturnValue
  public ByteBuffer read(ByteBuffer into, long offset) throws SystemCallException {
    if (into.isDirect()) {
      int at = into.position();
      into.position(at + read(RawMemory.addressOf(into) + at, into.remaining(), offset));
    } else {
      into.put(read(offset, into.remaining()));
    }
    return into;
  }

  private int read(long address, int length, long offset) throws SystemCallException {
    int done = 0;
    while (done < length) {
      long read = LibC.INSTANCE.pread(descriptor, address + done, length - done, offset + done);
      if (read < 0) {
        throw AtSyscalls.failure();
      }
      if (read == 0) {
        break;
      }
      done += (int) read;
    }
    return done;
  }

  /** How the file has changed since it was opened; null: it has not. */
  public @Nullable String change() {
    try {
      FileStat now = AtSyscalls.stat(descriptor, "");
      boolean same = now.size() == stat.size() && now.modified().equals(stat.modified());
      return same ? null : CHANGED;
    } catch (SystemCallException e) {
      return e.getMessage();
    }
  }

  @Override
  public void close() {
    if (descriptor >= 0) {
      LibC.INSTANCE.close(descriptor);
    }
  }
}
