package io.regionfs.caching.origin;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.processes.ActingUser;
import io.regionfs.caching.origin.OriginTree.Found;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads an origin with the rights of the user who added it. It opens everything for reading only,
 * and follows no symbolic link, not even in the path of the origin itself. Nothing stays open, so
 * the origin can be unmounted.
 *
 * <p>Paths are relative to the origin, and are bytes as ISO 8859-1. Any call may block for ever.
 */
final class OriginDirectory implements OriginTree {
  private static final int O_NOCTTY = 0400;
  private static final int STEP = AtSyscalls.O_PATH | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW;

  /** Does not wait if the name has become a FIFO. */
  private static final int TO_READ = AtSyscalls.O_NOFOLLOW | LibC.O_NONBLOCK | O_NOCTTY;

  private final String top;
  private final Credentials reader;
  private final boolean guarded;
  private final Filesystems filesystems;
  private final OriginModes modes;
  private final FileIdentities identities;

  OriginDirectory(CacheRecord cache) {
    this(cache, new Filesystems(), new Images());
  }

  OriginDirectory(CacheRecord cache, Filesystems filesystems, Images images) {
    this.top = RawNames.of(cache.getOrigin());
    this.reader = ProtoConversions.credentials(cache.getReader());
    this.guarded = cache.getGuarded();
    this.filesystems = filesystems;
    this.modes = new OriginModes(filesystems, reader, guarded, cache.getOptions().getWritable());
    this.identities = new FileIdentities(filesystems, images, cache.getOptions().getImmutable());
  }

  @FunctionalInterface
  interface DescriptorUse<T> {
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

  @Override
  public String absolute(String path) {
    return "/" + String.join("/", names(top + "/" + path));
  }

  @Override
  public boolean hasChangeTimes() {
    return true;
  }

  /** The origin itself. Fails unless the user may list it. */
  FileStat statTop() throws IOException {
    return in(
        "", directory -> use(open(directory, "."), listed -> AtSyscalls.stat(listed, "", true)));
  }

  /** One directory as it is now. The rights to the origin itself include those on the way to it. */
  @Override
  public Found directory(String path) throws IOException {
    Found found = in(path, directory -> find(directory, ".", true));
    if (!path.isEmpty() || !guarded || found.closed()) {
      return found;
    }
    CachePermissions permissions = found.rights();
    List<String> way = names(top);
    for (int depth = way.size() - 1; depth >= 0; depth--) {
      Found above =
          in(way.subList(0, depth), at -> modes.examine(at, ".", AtSyscalls.stat(at, ".", true)));
      permissions = permissions.within(above.rights().below(), reader.uid());
    }
    boolean restricted = found.restricted() || !permissions.admitsSameAs(found.rights());
    return new Found(found.stat(), permissions, "", restricted);
  }

  @Override
  public Listing list(String path) throws IOException {
    return in(
        path,
        directory -> {
          int listed = open(directory, ".");
          try {
            List<String> names =
                AtSyscalls.list(listed).stream().map(AtSyscalls.Entry::name).toList();
            return new Listing(names, () -> LibC.INSTANCE.close(listed));
          } catch (IOException | RuntimeException e) {
            LibC.INSTANCE.close(listed);
            throw e;
          }
        });
  }

  @Override
  public Map<String, Found> find(String path, List<String> names, Predicate<String> fresh)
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

  private Found find(int directory, String name, boolean fresh) throws IOException {
    FileStat stat = AtSyscalls.stat(directory, name, fresh);
    if (stat.isFile()) {
      return modes.examine(directory, name, stat).with(identities.of(directory, name, stat));
    }
    if (!stat.isDirectory()) {
      return modes.examine(directory, name, stat);
    }
    boolean listable =
        use(AtSyscalls.open(directory, name, STEP, 0), inner -> mayList(inner, stat));
    Found found = modes.examine(directory, name, stat);
    return listable ? found : found.asClosed();
  }

  /** Names are of no use without their attributes, so this also needs the right to search. */
  private boolean mayList(int directory, FileStat stat) throws IOException {
    try {
      LibC.INSTANCE.close(open(directory, "."));
    } catch (SystemCallException e) {
      if (!is(e, Errno.EACCES)) {
        throw e;
      }
      return false;
    }
    filesystems.learnAcls(directory, stat);
    return true;
  }

  @Override
  public LinkTargets.@Nullable Step look(List<String> path) throws IOException {
    String name = path.getLast();
    try {
      return in(
          path.subList(0, path.size() - 1),
          directory -> {
            FileStat stat = AtSyscalls.stat(directory, name);
            boolean link = stat.type() == FileStat.SYMLINK;
            return new LinkTargets.Step(
                stat.isDirectory(), link ? AtSyscalls.readLink(directory, name) : null);
          });
    } catch (SystemCallException e) {
      return null; // a program that follows the link gets the error itself
    }
  }

  FileIdentities identities() {
    return identities;
  }

  /**
   * Uses a file that is open for reading. It may be of any type. If the origin must first fetch a
   * regular file, or break a lease, the use is repeated with a descriptor that waits.
   */
  <T> T withFile(String path, DescriptorUse<T> use) throws IOException {
    return in(
        parentOf(path),
        directory -> {
          try {
            return use(open(directory, nameOf(path)), use);
          } catch (SystemCallException e) {
            if (!is(e, Errno.EAGAIN)) {
              throw e;
            }
            int name =
                AtSyscalls.open(
                    directory, nameOf(path), AtSyscalls.O_PATH | AtSyscalls.O_NOFOLLOW, 0);
            return use(use(name, OriginDirectory::reopenToWait), use);
          }
        });
  }

  /** The name may have become a FIFO meanwhile, so only the inode that was examined is opened. */
  private static int reopenToWait(int name) throws IOException {
    int flags = AtSyscalls.stat(name, "").isFile() ? O_NOCTTY : O_NOCTTY | LibC.O_NONBLOCK;
    return open(AtSyscalls.AT_FDCWD, "/proc/self/fd/" + name, flags);
  }

  private static int open(int directory, String name) throws SystemCallException {
    return open(directory, name, TO_READ);
  }

  /** Only the owner and root may leave the access time as it is. */
  private static int open(int directory, String name, int flags) throws SystemCallException {
    try {
      return AtSyscalls.open(directory, name, flags | LibC.O_NOATIME, 0);
    } catch (SystemCallException e) {
      if (!is(e, Errno.EPERM)) {
        throw e;
      }
      return AtSyscalls.open(directory, name, flags, 0);
    }
  }

  /** Uses a directory, which it reaches one name at a time. */
  private <T> T in(String path, DescriptorUse<T> use) throws IOException {
    return in(names(top + "/" + path), use);
  }

  private <T> T in(List<String> names, DescriptorUse<T> use) throws IOException {
    int root = AtSyscalls.openDirectory("/");
    return use(root, opened -> ActingUser.as(reader, () -> use(descend(opened, names), use)));
  }

  private static int descend(int root, List<String> names) throws IOException {
    int directory = AtSyscalls.open(root, ".", STEP, 0);
    for (String name : names) {
      directory = use(directory, parent -> AtSyscalls.open(parent, name, STEP, 0));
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
