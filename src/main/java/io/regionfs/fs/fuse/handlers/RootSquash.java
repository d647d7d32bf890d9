package io.regionfs.fs.fuse.handlers;

import static io.regionfs.base.model.InodePermissions.EXECUTE;
import static io.regionfs.base.model.InodePermissions.READ;
import static io.regionfs.base.model.InodePermissions.WRITE;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.PermissionRules;
import io.regionfs.base.posix.LibC;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.InodePermissionsLookup;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import io.regionfs.fs.fuse.protocol.RequestLayout.Link;
import io.regionfs.fs.fuse.protocol.RequestLayout.Mknod;
import io.regionfs.fs.fuse.protocol.RequestLayout.Open;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename2;
import io.regionfs.fs.fuse.protocol.RequestLayout.SetAttr;
import java.nio.charset.StandardCharsets;
import java.util.function.IntPredicate;

/**
 * Gives root of this host the rights of the user nobody. The kernel permits root everything, so
 * this class checks each request of root by itself. The kernel answers some calls from its caches
 * without a request: {@code stat}, and paths through directories that another user has opened.
 */
final class RootSquash {
  /** The user and the group "nobody" of most systems, and of NFS. */
  static final int NOBODY = 65534;

  private static final int ROOT = 0;
  private static final int WRITE_ONLY = 1;
  private static final int READ_WRITE = 2;

  /** The kernel opens a program to execute it. */
  private static final int EXECUTES = 040;

  private final PermissionRules rules;
  private final IntPredicate ofNode;

  /**
   * @param ofNode whether a thread belongs to this node, which may change attributes
   */
  RootSquash(FileSystem fileSystem, IntPredicate ofNode) {
    this.rules =
        new PermissionRules(new InodePermissionsLookup(fileSystem), Credentials.of(NOBODY, NOBODY));
    this.ofNode = ofNode;
  }

  /** Refuses what nobody may not do. What the request makes will belong to nobody. */
  void apply(int opcode, Request in) {
    if (in.caller().uid() == ROOT && !ofNode.test(in.thread())) {
      try {
        check(opcode, in);
      } catch (FsException e) {
        throw e.errno() == Errno.EACCES || e.errno() == Errno.EPERM
            ? new FsException(e.errno(), "root of this host is squashed (squash=root)", e)
            : e;
      }
      in.actAs(NOBODY, NOBODY);
    }
  }

  private void check(int opcode, Request in) {
    InodeId node = in.node();
    switch (opcode) {
      case Opcode.LOOKUP -> rules.access(node, EXECUTE);
      case Opcode.OPENDIR -> rules.access(node, READ);
      case Opcode.OPEN -> rules.access(node, wantedBy(in.int32(Open.FLAGS)));
      case Opcode.CREATE, Opcode.TMPFILE -> rules.add(node, FileType.FILE, 0);
      case Opcode.MKDIR -> rules.add(node, FileType.DIRECTORY, 0);
      case Opcode.SYMLINK -> rules.add(node, FileType.SYMLINK, 0);
      case Opcode.MKNOD -> {
        FileType type = FileType.of(in.int32(Mknod.MODE));
        rules.add(node, type == null ? FileType.FILE : type, in.int32(Mknod.DEVICE));
      }
      case Opcode.LINK -> {
        rules.add(node, FileType.FILE, 0);
        rules.protectedHardLink(in.inode(Link.INODE));
      }
      case Opcode.UNLINK, Opcode.RMDIR -> rules.remove(node, in.name(Header.BYTES));
      case Opcode.RENAME -> rename(in, Rename.NAMES, 0);
      case Opcode.RENAME2 -> rename(in, Rename2.NAMES, in.int32(Rename2.FLAGS));
      case Opcode.SETATTR -> rules.change(node, changeByPath(in));
      case Opcode.GETXATTR -> {
        if (text(in.string(Header.BYTES + 8)).startsWith("user.")) {
          rules.access(node, READ);
        }
      }
      case Opcode.SETXATTR -> rules.setXattr(node, text(XattrHandlers.nameToSet(in)));
      case Opcode.REMOVEXATTR -> rules.removeXattr(node, text(in.string(Header.BYTES)));
      default -> {} // needs no right, or an open file
    }
  }

  private static String text(byte[] name) {
    return new String(name, StandardCharsets.ISO_8859_1);
  }

  /** The rights that an open with these flags needs. */
  static int wantedBy(int openFlags) {
    int access =
        switch (openFlags & LibC.O_ACCMODE) {
          case WRITE_ONLY -> WRITE;
          case READ_WRITE -> READ | WRITE;
          default -> (openFlags & EXECUTES) != 0 ? EXECUTE : READ;
        };
    return (openFlags & LibC.O_TRUNC) != 0 ? access | WRITE : access;
  }

  private void rename(Request in, int names, int flags) {
    Name oldName = in.name(names);
    Name newName = in.name(names + oldName.length() + 1);
    rules.rename(in.node(), oldName, in.inode(Rename.NEW_PARENT), newName, flags);
  }

  /** The change without a new size that needs only the open file. */
  private static AttributeChange changeByPath(Request in) {
    AttributeChange change = InodeHandlers.change(in);
    return (in.int32(SetAttr.VALID) & SetAttr.HAS_HANDLE) != 0 ? change.withoutSize() : change;
  }
}
