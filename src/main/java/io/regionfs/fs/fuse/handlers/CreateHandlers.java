package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.LibC;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Create;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles the requests that make a file and open it. */
final class CreateHandlers {
  private static final Logger LOG = LoggerFactory.getLogger(CreateHandlers.class);

  private static final int PERMISSION_BITS = 07777;
  private static final int STICKY = 01000;
  private static final int CREATE_ATTEMPTS = 10;

  private final FileSystem fileSystem;
  private final KernelCaches caches;
  private final FileHandlers files;

  /** The caller closes the parameters. */
  CreateHandlers(FileSystem fileSystem, KernelCaches caches, FileHandlers files) {
    this.fileSystem = fileSystem;
    this.caches = caches;
    this.files = files;
  }

  /**
   * Creates a file, or opens the one that has the name by now. The kernel has not checked the
   * permissions of that file. So the answer is ESTALE, which makes the kernel look the name up
   * again. If the kernel would not do that, this method does.
   *
   * @param restartable whether the kernel would repeat the call after ESTALE
   */
  void create(Request in, Reply out, boolean restartable) {
    int flags = in.int32(Create.FLAGS);
    for (int attempt = 1; ; attempt++) {
      long mark = caches.mark(in.nodeId());
      try {
        files.sendCreated(in, out, in.name(Create.NAME), mark, createNew(in, flags));
        return;
      } catch (FsException e) {
        if (!isNameTaken(e, flags) && !isFileLost(e)) {
          throw e;
        }
        FsException stale =
            isFileLost(e) ? e : new FsException(Errno.ESTALE, "made by another host meanwhile", e);
        if (restartable || attempt == CREATE_ATTEMPTS) {
          throw stale;
        }
        if (openExisting(in, out, stale)) {
          return;
        }
      }
    }
  }

  /**
   * Another host has made the name since the kernel's lookup. That is an error only with O_EXCL.
   */
  private static boolean isNameTaken(FsException failure, int flags) {
    return failure.errno() == Errno.EEXIST && (flags & LibC.O_EXCL) == 0;
  }

  /**
   * The file has ended with its process, or was lost with this node's lease. Its name may exist.
   */
  private static boolean isFileLost(FsException failure) {
    return failure.errno() == Errno.ESTALE;
  }

  /**
   * Answers a CREATE with the file that has the name already. The kernel checks no permission of
   * it, so this is refused unless the program certainly may open it. In a sticky directory, Linux
   * may protect programs from files of other users.
   *
   * @return false if the name is gone again
   */
  private boolean openExisting(Request in, Reply out, FsException refusal) {
    int flags = in.int32(Create.FLAGS);
    Attributes found;
    OpenFile file;
    try {
      found = fileSystem.lookup(in.node(), in.name(Create.NAME));
      if (found.type() == FileType.DIRECTORY) {
        fileSystem.forgotten(found.inode(), 1); // the kernel does not hear of this lookup
        throw new FsException(Errno.EISDIR, "made by another host meanwhile", refusal);
      }
      if (found.type() != FileType.FILE
          || !fileSystem.permits(found, in.caller(), RootSquash.wantedBy(flags))
          || (found.uid() != in.caller().uid()
              && (fileSystem.attributes(in.node()).mode() & STICKY) != 0)) {
        throw refusal;
      }
      file = fileSystem.open(found.inode(), flags | FileSystem.OPEN_KILLS, in.caller());
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return false;
    }
    files.sendExisting(in, out, found.inode(), file);
    return true;
  }

  /**
   * With O_EXCL, a lost file is EIO. After ESTALE the kernel would find the name that this request
   * has made, and tell the program that somebody else has made it.
   */
  private FileSystem.Created createNew(Request in, int flags) {
    try {
      int mode = in.int32(Create.MODE) & PERMISSION_BITS;
      return fileSystem.create(
          in.node(), in.name(Create.NAME), mode, flags, in.caller(Create.UMASK));
    } catch (FsException e) {
      if (isFileLost(e) && (flags & LibC.O_EXCL) != 0) {
        LOG.warn("A file was made and cannot be opened: EIO", e);
        throw new FsException(Errno.EIO, "made, but cannot be opened", e);
      }
      throw e;
    }
  }

  /** O_TMPFILE. The request has the layout of CREATE, with a name that has no meaning. */
  void tmpfile(Request in, Reply out) {
    int mode = in.int32(Create.MODE) & PERMISSION_BITS;
    FileSystem.Created created =
        fileSystem.createUnnamed(in.node(), mode, in.int32(Create.FLAGS), in.caller(Create.UMASK));
    files.sendCreated(in, out, null, KernelCaches.NOT_LEASED, created);
  }
}
