package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RequestProgress.Change;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.restart.HandleRecords;
import io.regionfs.base.restart.RequestRecords;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Create;
import io.regionfs.fs.fuse.protocol.RequestLayout.Link;
import io.regionfs.fs.fuse.protocol.RequestLayout.Open;
import io.regionfs.fs.fuse.protocol.RequestLayout.SetAttr;
import io.regionfs.fs.fuse.protocol.RequestLayout.Write;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the requests that an earlier process has received and not answered. If that process has
 * made the change, only the answer is sent. All other requests are served as usual: they may be
 * repeated, or have changed nothing yet. An append that was not buffered, or the change of a word,
 * finds out at the file's home. Safe for use by many threads.
 */
final class ResentRequests {
  private static final Logger LOG = LoggerFactory.getLogger(ResentRequests.class);

  private final FileSystem fileSystem;
  private final EntryReplies entries;
  private final NameHandlers names;
  private final FileHandlers files;
  private final DirectoryHandlers directories;
  private final XattrHandlers xattrs;
  private final HandleRecords records;

  ResentRequests(
      FileSystem fileSystem,
      EntryReplies entries,
      NameHandlers names,
      FileHandlers files,
      DirectoryHandlers directories,
      XattrHandlers xattrs,
      HandleRecords records) {
    this.fileSystem = fileSystem;
    this.entries = entries;
    this.names = names;
    this.files = files;
    this.directories = directories;
    this.xattrs = xattrs;
    this.records = records;
  }

  /** Null if it does no harm to carry out the request twice. */
  static @Nullable Change changeOf(Request in) {
    return switch (in.opcode()) {
      case Opcode.CREATE, Opcode.TMPFILE, Opcode.MKNOD, Opcode.MKDIR, Opcode.SYMLINK ->
          Change.CREATE;
      case Opcode.LINK -> Change.LINK;
      case Opcode.UNLINK, Opcode.RMDIR -> Change.REMOVE;
      case Opcode.RENAME, Opcode.RENAME2 -> Change.RENAME;
      case Opcode.SETXATTR -> Change.SET_XATTR;
      case Opcode.REMOVEXATTR -> Change.REMOVE_XATTR;
      case Opcode.WRITE ->
          in.length() >= Write.DATA && (in.int32(Write.OPEN_FLAGS) & LibC.O_APPEND) != 0
              ? Change.APPEND
              : null;
      case Opcode.IOCTL -> Change.WORD;
      default -> null;
    };
  }

  /** Is shown each resent request before its handler. Returns whether it has sent the reply. */
  boolean answers(Request in, Reply out, RequestRecords.@Nullable Progress progress) {

    RequestRecords.Outcome earlier =
        progress == null ? RequestRecords.Outcome.NOT_DONE : progress.earlierOutcome();
    if (!earlier.known()) {
      LOG.warn(
          "It is not known whether the last process has carried out opcode {} on inode {}: EIO",
          in.opcode(),
          in.node());
      throw new FsException(Errno.EIO, "the outcome is not known");
    }
    if (earlier.done()) {
      answer(in, out, new InodeId(earlier.newInode()));
    } else if (mayBeFirstWrite(in)) {
      completeFirstOpen(in.node());
    }
    return earlier.done();
  }

  /**
   * Takes back the handle that was made for this request, because the kernel has not got it.
   *
   * @return what closes its file, for after the reply: a last close can end a file, or seal it
   */
  List<Runnable> withdrawUnsent(Request in) {
    records
        .directoriesOf(in.number())
        .forEach(directory -> directories.release(directory.handle()));
    return records.filesOf(in.number()).stream()
        .map(file -> files.withdraw(file.handle()))
        .toList();
  }

  private static boolean mayBeFirstWrite(Request in) {
    return switch (in.opcode()) {
      case Opcode.OPEN -> (in.int32(Open.FLAGS) & (LibC.O_ACCMODE | LibC.O_TRUNC)) != 0;
      case Opcode.SETATTR -> (in.int32(SetAttr.VALID) & SetAttr.HAS_SIZE) != 0;
      default -> false;
    };
  }

  private void completeFirstOpen(InodeId inode) {
    try {
      fileSystem.completeFirstOpen(inode);
    } catch (FsException e) {
      LOG.debug("The request itself reports this: {}", e.getMessage());
    }
  }

  private void answer(Request in, Reply out, InodeId made) {
    try {
      switch (in.opcode()) {
        case Opcode.CREATE, Opcode.TMPFILE -> open(in, out, made);
        case Opcode.MKNOD -> {
          fileSystem.completeFirstOpen(made);
          entries.send(out, fileSystem.attributes(made));
        }
        case Opcode.MKDIR -> names.sendMadeDirectory(in, out, fileSystem.attributes(made));
        case Opcode.RENAME, Opcode.RENAME2 -> names.sendRenamed(in, out);
        case Opcode.SYMLINK -> entries.send(out, fileSystem.attributes(made));
        case Opcode.LINK -> entries.send(out, fileSystem.attributes(in.inode(Link.INODE)));
        case Opcode.SETXATTR ->
            xattrs.setxattr(in, out, true); // some attributes need further steps
        case Opcode.WRITE -> FileHandlers.sendWritten(out, in.int32(Write.SIZE));
        default -> out.send();
      }
    } catch (FsException e) {
      // After ESTALE the kernel would repeat the call.
      throw e.errno() == Errno.ENOENT || e.errno() == Errno.ESTALE
          ? new FsException(Errno.EIO, "made, and removed by another host since", e)
          : e;
    }
  }

  private void open(Request in, Reply out, InodeId made) {
    OpenFile file =
        fileSystem.openCreated(made, in.int32(Create.FLAGS) & ~LibC.O_TRUNC, in.caller());
    Attributes attributes;
    try {
      attributes = fileSystem.attributes(made);
    } catch (RuntimeException e) {
      file.closeAfter(e);
      throw e;
    }
    files.sendCreated(
        in, out, null, KernelCaches.NOT_LEASED, new FileSystem.Created(attributes, file));
  }
}
