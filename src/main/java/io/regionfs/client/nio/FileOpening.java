package io.regionfs.client.nio;

import static io.regionfs.base.model.InodePermissions.READ;
import static io.regionfs.base.model.InodePermissions.WRITE;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.client.nio.PathWalk.Place;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Opens and creates files, as open(2) does. Safe for use by many threads. */
record FileOpening(UserRequests requests) {
  /**
   * An open file and what it was opened as.
   *
   * @param place where it was found or made
   */
  record Opened(OpenFile file, InodeId inode, Place place) {}

  /**
   * Opens a file. The caller closes it.
   *
   * @param mode permissions of a new file
   */
  Opened open(ClusterPath path, OpenMode how, int mode) throws IOException {
    return requests.run(
        path,
        null,
        !how.creates() && !how.deletesOnClose(),
        () -> {
          Opened opened = null;
          while (opened == null) {
            opened = requests.at(path, how.follows(), place -> open(place, how, mode));
          }
          if (how.deletesOnClose()) {
            deleteOpened(opened);
          }
          return opened;
        });
  }

  /** Null if another host made the file meanwhile. */
  private @Nullable Opened open(Place place, OpenMode how, int mode) {
    Attributes found = place.found();
    if (found != null) {
      if (how.createsNew()) {
        throw new FsException(Errno.EEXIST, String.valueOf(place.name()));
      }
      return new Opened(open(found, how), found.inode(), place);
    }
    if (!how.creates()) {
      throw new FsException(Errno.ENOENT, String.valueOf(place.name()));
    }
    try {
      FileSystem.Created made = create(place, how, mode);
      return new Opened(made.file(), made.attributes().inode(), place);
    } catch (FsException e) {
      if (e.errno() == Errno.EEXIST && !how.createsNew()) {
        return null;
      }
      throw e;
    }
  }

  private FileSystem.Created create(Place place, OpenMode how, int mode) {
    AtomicReference<FileSystem.@Nullable Created> made = new AtomicReference<>();
    InodeId directory = place.directory().inode();
    Name name = place.requireName();
    Caller caller = requests.identity().caller();
    requests
        .fileSystem()
        .onBehalfOf(
            caller,
            () ->
                made.set(requests.fileSystem().create(directory, name, mode, how.flags(), caller)));
    return Objects.requireNonNull(made.get());
  }

  private OpenFile open(Attributes found, OpenMode how) {
    switch (found.type()) {
      case FILE -> {}
      case DIRECTORY -> {
        if (how.writes()) {
          throw new FsException(Errno.EISDIR, "inode " + found.inode());
        }
        requests.walk().requireAccess(found, READ);
        return new DirectoryAsFile();
      }
      case SYMLINK -> throw new FsException(Errno.ELOOP, "a link that is not to be followed");
      default ->
          throw new FsException(
              Errno.EOPNOTSUPP, "only a mount can open a FIFO, a socket or a device");
    }
    requests.walk().requireAccess(found, (how.reads() ? READ : 0) | (how.writes() ? WRITE : 0));
    int kills = requests.identity().keepsSetId() ? 0 : FileSystem.OPEN_KILLS;
    return requests
        .fileSystem()
        .open(found.inode(), how.flags() | kills, requests.identity().caller());
  }

  /** Removes the name at once, as the JDK does. So the file also ends if this program is killed. */
  private void deleteOpened(Opened opened) {
    Place place = opened.place();
    try {
      Name name = place.requireName();
      requests
          .fileSystem()
          .onBehalfOf(
              requests.identity().caller(),
              () -> requests.fileSystem().unlink(place.directory().inode(), name));
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        opened.file().close();
        throw e;
      }
    }
  }
}
