package io.regionfs.base.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.PermissionScenario.Node;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The tree of a {@link PermissionScenario} on a local filesystem, where the kernel judges. */
public final class LocalTree implements PermissionRules.Inodes {
  private static final String ACL = "system.posix_acl_access";
  private static final int NULL_DEVICE = 1 << 8 | 3;
  private static final int CHARACTER_DEVICE = 0020000;
  private static final int FILE = 0100000;
  private static final int AT_FDCWD = -100;
  private static final int EXCHANGE = 2;

  private final Path top;
  private final PermissionScenario scenario;
  private final Map<InodeId, Path> paths = new HashMap<>();
  private final Map<InodeId, byte[]> acls = new HashMap<>();

  /**
   * @param top an empty directory that everybody may search
   */
  LocalTree(Path top, PermissionScenario scenario) throws IOException {
    this.top = top;
    this.scenario = scenario;
    protect(Files.createDirectories(top.resolve("one/folder")), scenario.folder());
    protect(Files.createFile(top.resolve("one/file")), scenario.file());
    protect(Files.createDirectory(top.resolve("other")), scenario.other());
    protect(Files.createFile(top.resolve("other/present")), scenario.present());
    protect(top.resolve("one"), scenario.one());
    protect(Files.createFile(top.resolve("target")), scenario.target());
  }

  private void protect(Path path, Node node) throws IOException {
    String name = path.toString();
    root(SystemCallAs.CHOWN, name, node.uid(), node.gid());
    root(SystemCallAs.CHMOD, name, node.mode());
    if (node.acl().length > 0) {
      root(SystemCallAs.SETXATTR, name, ACL, node.acl(), node.acl().length, 0);
    }
    InodeId inode = id(path);
    paths.put(inode, path);
    acls.put(inode, node.acl());
  }

  private static void root(int number, Object... arguments) {
    assertThat(SystemCallAs.errnoOf(number, arguments)).isZero();
  }

  InodeId id(String path) {
    try {
      return id(top.resolve(path));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static InodeId id(Path path) throws IOException {
    return new InodeId((long) Files.getAttribute(path, "unix:ino"));
  }

  @Override
  public InodePermissions get(InodeId inode) {
    Path path = path(inode);
    try {
      int mode = (int) Files.getAttribute(path, "unix:mode");
      return new InodePermissions(
          inode,
          Objects.requireNonNull(FileType.of(mode)),
          mode & 07777,
          (int) Files.getAttribute(path, "unix:uid"),
          (int) Files.getAttribute(path, "unix:gid"),
          () -> Objects.requireNonNull(acls.get(inode)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Path path(InodeId inode) {
    return Objects.requireNonNull(paths.get(inode));
  }

  @Override
  public @Nullable InodePermissions named(InodeId directory, Name name) {
    Path path = path(directory).resolve(name.toString());
    return Files.exists(path) ? get(id(top.relativize(path).toString())) : null;
  }

  private int call(int number, Object... arguments) {
    return SystemCallAs.errnoOf(scenario.who(), number, arguments);
  }

  private String path(String name) {
    return top.resolve(name).toString();
  }

  /** Makes the tree in a new directory, tries it, and removes the tree. */
  public static int attempt(Path parent, PermissionScenario scenario) throws IOException {
    return inNewDirectory(parent, top -> new LocalTree(top, scenario).attempt());
  }

  /** Something that is done in a directory. */
  interface Use<T> {
    T with(Path top) throws IOException;
  }

  /** The directory is removed afterwards. */
  static <T> T inNewDirectory(Path parent, Use<T> use) throws IOException {
    Path top = Files.createTempDirectory(parent, "regionfs-permissions");
    try {
      Files.setAttribute(top, "unix:mode", 0755);
      return use.with(top);
    } finally {
      try (Stream<Path> all = Files.walk(top)) {
        for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(path);
        }
      }
    }
  }

  /** Has the user of the scenario do it, and returns the error number. */
  int attempt() {
    return switch (scenario.action()) {
      case MAKE_FILE -> call(SystemCallAs.MKNOD, path("one/new"), FILE | 0600, 0);
      case MAKE_DEVICE ->
          call(SystemCallAs.MKNOD, path("one/new"), CHARACTER_DEVICE | 0600, NULL_DEVICE);
      case MAKE_DIRECTORY -> call(SystemCallAs.MKDIR, path("one/new"), 0700);
      case LINK -> call(SystemCallAs.LINK, path("target"), path("one/new"));
      case UNLINK -> call(SystemCallAs.UNLINK, path("one/file"));
      case RMDIR -> call(SystemCallAs.RMDIR, path("one/folder"));
      case RENAME_WITHIN -> rename("one/file", "one/new", 0);
      case RENAME_AWAY -> rename("one/file", "other/new", 0);
      case RENAME_OVER -> rename("one/file", "other/present", 0);
      case MOVE_DIRECTORY -> rename("one/folder", "other/new", 0);
      case EXCHANGE -> rename("one/folder", "other/present", EXCHANGE);
      case CHMOD -> call(SystemCallAs.CHMOD, path("target"), 0640);
      case CHOWN -> call(SystemCallAs.CHOWN, path("target"), PermissionScenario.NEW_USER, -1);
      case CHOWN_TO_SAME -> call(SystemCallAs.CHOWN, path("target"), scenario.target().uid(), -1);
      case CHGRP -> call(SystemCallAs.CHOWN, path("target"), -1, PermissionScenario.NEW_GROUP);
      case TOUCH -> call(SystemCallAs.UTIMENSAT, AT_FDCWD, path("target"), 0, 0);
      case SET_TIMES -> call(SystemCallAs.UTIMENSAT, AT_FDCWD, path("target"), new byte[32], 0);
      case TRUNCATE -> call(SystemCallAs.TRUNCATE, path("target"), 0);
      case SET_XATTR -> setXattr("target", "user.x");
      case SET_XATTR_OF_DIRECTORY -> setXattr("one", "user.x");
      case SET_TRUSTED_XATTR -> setXattr("target", "trusted.x");
      case SET_ACL -> setXattr("target", ACL);
    };
  }

  private int rename(String from, String to, int flags) {
    return call(SystemCallAs.RENAMEAT2, AT_FDCWD, path(from), AT_FDCWD, path(to), flags);
  }

  private int setXattr(String path, String name) {
    byte[] value = name.equals(ACL) ? PermissionScenario.plainAcl() : new byte[] {'1'};
    int errno = call(SystemCallAs.SETXATTR, path(path), name, value, value.length, 0);
    // tmpfs has user.* since Linux 6.6. The kernel checks the permission first.
    return errno == Errno.EOPNOTSUPP.code() ? 0 : errno;
  }
}
