package io.regionfs.client.nio;

import static io.regionfs.base.model.InodePermissions.READ;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.client.nio.PathWalk.Place;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenDirectory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The system calls of a program for names and attributes. Safe for use by many threads. */
final class ClusterFiles {
  private static final int MOST_TARGET_BYTES = 4095;

  private final FileSystem fileSystem;
  private final ProcessIdentity identity;
  private final PathWalk walk;
  private final UserRequests requests;

  ClusterFiles(UserRequests requests) {
    this.requests = requests;
    this.fileSystem = requests.fileSystem();
    this.identity = requests.identity();
    this.walk = requests.walk();
  }

  Attributes attributes(ClusterPath path, boolean follow) throws IOException {
    return requests.ask(path, () -> walk.find(path, follow).existing());
  }

  /** Null if the path does not exist. */
  @Nullable Attributes attributesIfExists(ClusterPath path) throws IOException {
    return requests.ask(path, () -> walk.find(path, false).found());
  }

  List<byte[]> realNames(ClusterPath path, boolean follow) throws IOException {
    return requests.ask(path, () -> walk.realNames(path, follow));
  }

  /**
   * AccessDeniedException if this program may not do that.
   *
   * @param wanted a sum of constants of {@link io.regionfs.base.model.InodePermissions}
   */
  void checkAccess(ClusterPath path, int wanted) throws IOException {
    requests.ask(path, () -> readable(walk.find(path, true), true, wanted));
  }

  /** The caller closes the directory. */
  OpenDirectory openDirectory(ClusterPath path) throws IOException {
    return requests.ask(path, () -> requests.at(path, true, this::openDirectory));
  }

  private OpenDirectory openDirectory(Place place) {
    Attributes directory = place.existing();
    if (directory.type() != FileType.DIRECTORY) {
      throw new FsException(Errno.ENOTDIR, "inode " + directory.inode());
    }
    walk.requireAccess(directory, READ);
    return fileSystem.openDirectory(directory.inode());
  }

  void makeDirectory(ClusterPath path, int mode) throws IOException {
    make(path, (parent, name) -> fileSystem.makeDirectory(parent, name, mode, identity.caller()));
  }

  void makeSymlink(ClusterPath path, byte[] target) throws IOException {
    make(
        path,
        (parent, name) -> {
          if (target.length == 0 || target.length > MOST_TARGET_BYTES) {
            throw new FsException(
                target.length == 0 ? Errno.ENOENT : Errno.ENAMETOOLONG, "target of a link");
          }
          return fileSystem.makeSymlink(parent, name, target, identity.caller());
        });
  }

  private interface Making {
    Attributes in(InodeId parent, Name name);
  }

  private void make(ClusterPath path, Making making) throws IOException {
    requests.command(
        path,
        null,
        () ->
            requests.at(
                path, false, place -> making.in(place.directory().inode(), requireAbsent(place))));
  }

  private static Name requireAbsent(Place place) {
    if (place.name() == null || place.found() != null) {
      throw new FsException(Errno.EEXIST, String.valueOf(place.name()));
    }
    return place.name();
  }

  /** Gives the existing inode another name. */
  void link(ClusterPath path, ClusterPath existing) throws IOException {
    requests.command(
        path,
        existing,
        () ->
            requests.doAt(
                existing,
                false,
                source -> {
                  InodeId inode = source.existing().inode();
                  requests.doAt(
                      path,
                      false,
                      place ->
                          fileSystem.link(inode, place.directory().inode(), requireAbsent(place)));
                }));
  }

  byte[] readLink(ClusterPath path) throws IOException {
    return requests.ask(path, () -> requests.at(path, false, this::readLink));
  }

  private byte[] readLink(Place place) {
    Attributes link = place.existing();
    if (link.type() != FileType.SYMLINK) {
      throw new FsException(Errno.EINVAL, "not a symbolic link");
    }
    return fileSystem.readLink(link.inode());
  }

  /** Removes a name, which may be that of an empty directory. */
  void remove(ClusterPath path) throws IOException {
    requests.command(path, null, () -> requests.doAt(path, false, this::remove));
  }

  /** Removes a name, unless somebody has given it to another inode meanwhile. */
  void removeIfOf(InodeId inode, ClusterPath path) throws IOException {
    requests.command(
        path,
        null,
        () ->
            requests.doAt(
                path,
                false,
                place -> {
                  Attributes found = place.found();
                  if (found != null && found.inode().equals(inode)) {
                    remove(place);
                  }
                }));
  }

  private void remove(Place place) {
    Attributes found = place.existing();
    InodeId directory = place.directory().inode();
    if (found.type() == FileType.DIRECTORY) {
      fileSystem.rmdir(directory, place.requireName());
    } else {
      fileSystem.unlink(directory, place.requireName());
    }
  }

  /**
   * @param flags of renameat2(2)
   */
  void rename(ClusterPath from, ClusterPath to, int flags) throws IOException {
    requests.command(
        from,
        to,
        () ->
            requests.doAt(
                from,
                false,
                source -> requests.doAt(to, false, target -> rename(source, target, flags))));
  }

  private void rename(Place source, Place target, int flags) {
    var _ = source.existing();
    fileSystem.rename(
        source.directory().inode(),
        source.requireName(),
        target.directory().inode(),
        target.requireName(),
        flags);
  }

  void change(ClusterPath path, boolean follow, AttributeChange change) throws IOException {
    requests.command(
        path,
        null,
        () ->
            requests.doAt(
                path,
                follow,
                place ->
                    fileSystem.setAttributes(
                        place.existing().inode(), change, requests.identity().caller())));
  }

  FileSystem.StatFs space(ClusterPath path) throws IOException {
    return requests.ask(
        path, () -> requests.at(path, true, place -> fileSystem.statFs(place.existing().inode())));
  }

  List<String> xattrNames(ClusterPath path, boolean follow) throws IOException {
    List<byte[]> names =
        requests.ask(
            path,
            () ->
                requests.at(
                    path, follow, place -> fileSystem.xattrNames(readable(place, follow, READ))));
    return names.stream().map(name -> new String(name, StandardCharsets.UTF_8)).toList();
  }

  /** The inode, if this program may do that. Everybody may use a symbolic link. */
  private InodeId readable(Place place, boolean follow, int wanted) {
    Attributes found = place.existing();
    if (follow || found.type() != FileType.SYMLINK) {
      walk.requireAccess(found, wanted);
    }
    return found.inode();
  }

  byte[] xattr(ClusterPath path, boolean follow, String name) throws IOException {
    return requests.ask(
        path,
        () ->
            requests.at(
                path,
                follow,
                place -> fileSystem.xattr(readable(place, follow, READ), bytes(name))));
  }

  void setXattr(ClusterPath path, boolean follow, String name, byte[] value) throws IOException {
    Caller caller = identity.caller();
    requests.command(
        path,
        null,
        () ->
            requests.doAt(
                path,
                follow,
                place ->
                    fileSystem.setXattr(place.existing().inode(), bytes(name), value, 0, caller)));
  }

  void removeXattr(ClusterPath path, boolean follow, String name) throws IOException {
    requests.command(
        path,
        null,
        () ->
            requests.doAt(
                path,
                follow,
                place -> fileSystem.removeXattr(place.existing().inode(), bytes(name))));
  }

  private static byte[] bytes(String name) {
    return name.getBytes(StandardCharsets.UTF_8);
  }
}
