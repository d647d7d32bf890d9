package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.NameGrant;
import io.regionfs.fs.fuse.protocol.NodeIds;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import io.regionfs.fs.fuse.protocol.RequestLayout.Link;
import io.regionfs.fs.fuse.protocol.RequestLayout.Mkdir;
import io.regionfs.fs.fuse.protocol.RequestLayout.Mknod;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename2;
import io.regionfs.fs.fuse.races.EstaleRetries;
import io.regionfs.fs.fuse.races.KernelDirectories;
import io.regionfs.fs.fuse.races.KernelDirectories.Place;
import io.regionfs.fs.fuse.races.Lookups;
import io.regionfs.fs.fuse.races.SystemCall;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Handles requests about names in a directory, which is the request's node. */
final class NameHandlers {
  private static final int TYPE_BITS = 0170000;
  private static final int PERMISSION_BITS = 07777;

  private static final byte[] NO_DOTS = {};
  private static final byte[] DOT = {'.'};
  private static final byte[] DOT_DOT = {'.', '.'};

  private final FileSystem fileSystem;
  private final KernelCaches caches;
  private final EntryReplies entries;
  private final EstaleRetries retries;
  private final ListingThreads listers;
  private final Lookups lookups;
  private final KernelDirectories directories;

  NameHandlers(
      FileSystem fileSystem,
      KernelCaches caches,
      EntryReplies entries,
      EstaleRetries retries,
      ListingThreads listers,
      Lookups lookups,
      KernelDirectories directories) {
    this.lookups = lookups;
    this.directories = directories;
    this.fileSystem = fileSystem;
    this.caches = caches;
    this.entries = entries;
    this.retries = retries;
    this.listers = listers;
  }

  /** The kernel may cache the answer, also that there is no such name. */
  void lookup(Request in, Reply out) {
    int dots = dots(in);
    if (dots > 0) {
      sendForHandle(out, dots == 1 ? in.nodeId() : parent(in));
      return;
    }
    InodeId directory = in.nodeId();
    Name name = in.name(Header.BYTES);
    long mark = caches.mark(directory);
    long askedAt = caches.now();
    Place place = new Place(directory, name);
    if (mark == KernelCaches.NOT_LEASED && fileSystem.wasAbsent(in.node(), name)) {
      lookups.onAbsent(in.thread(), place);
      throw new FsException(Errno.ENOENT, "no such name");
    }
    Attributes found;
    try {
      found = retries.lookup(in, name);
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        lookups.onAbsent(in.thread(), place);
      }
      if (e.errno() != Errno.ENOENT || !absent(in, out, name, mark)) {
        throw e;
      }
      return;
    }
    if (found.type() != FileType.DIRECTORY) {
      listers.lookedUpFile(in.thread());
    }
    sendFound(in.thread(), out, new Lookups.Answer(place, mark, askedAt, found));
  }

  private void sendFound(int thread, Reply out, Lookups.Answer answer) {
    Attributes found = answer.found();
    Lookups.Choice choice;
    try {
      choice =
          caches.selfMountCalls().includes(thread)
              ? lookups.chooseForNode(answer)
              : lookups.choose(thread, answer);
    } catch (FsException e) {
      fileSystem.forgotten(found.inode(), 1); // the kernel does not hear of this lookup
      throw e;
    }
    if (choice.cacheable()) {
      Place place = answer.place();
      entries.send(out, place.parent(), place.name(), answer.mark(), found, thread);
    } else {
      entries.sendUncached(out, choice.nodeId(), found);
    }
  }

  private void sendForHandle(Reply out, InodeId nodeId) {
    Attributes found = fileSystem.attributes(NodeIds.inode(nodeId));
    directories.onFoundByHandle(nodeId);
    if (NodeIds.isSubstitute(nodeId)) {
      entries.sendUncached(out, nodeId, found);
    } else {
      entries.send(out, found);
    }
  }

  /**
   * 1 if the name is ".", 2 if it is "..", else 0. The kernel looks these up if it knows an inode
   * only from a file handle.
   */
  static int dots(Request in) {
    byte[] name = in.length() <= Header.BYTES + 3 ? in.string(Header.BYTES) : NO_DOTS;
    return Arrays.equals(name, DOT) ? 1 : Arrays.equals(name, DOT_DOT) ? 2 : 0;
  }

  /** The parent of a directory: the inode of "..", which follows "." in its listing. */
  private InodeId parent(Request in) {
    List<InodeId> parent = new ArrayList<>();
    try (OpenDirectory directory = fileSystem.openDirectory(in.node())) {
      directory.list(
          1,
          (name, inode, type, cookie) -> {
            parent.add(inode);
            return false;
          });
    }
    return parent.isEmpty() ? in.node() : parent.get(0);
  }

  private boolean absent(Request in, Reply out, Name name, long mark) {
    NameGrant grant = caches.keepName(in.nodeId(), name, null, false, mark, in.thread());
    if (grant.nanos() == 0) {
      return false;
    }
    try {
      AttributeWriter.sendAbsent(out, grant.nanos());
    } finally {
      grant.sent();
    }
    return true;
  }

  void symlink(Request in, Reply out) {
    Name name = in.name(Header.BYTES);
    byte[] target = in.string(Header.BYTES + name.length() + 1);
    entries.send(
        out, in.nodeId(), name, () -> fileSystem.makeSymlink(in.node(), name, target, in.caller()));
  }

  void mknod(Request in, Reply out) {
    int bits = in.int32(Mknod.MODE);
    FileType type = (bits & TYPE_BITS) == 0 ? FileType.FILE : FileType.of(bits);
    if (type == null || type == FileType.DIRECTORY || type == FileType.SYMLINK) {
      throw new FsException(Errno.EINVAL, "mknod of mode 0" + Integer.toOctalString(bits));
    }
    InodeId parent = in.node();
    Name name = in.name(Mknod.NAME);
    int mode = bits & PERMISSION_BITS;
    Caller caller = in.caller(Mknod.UMASK);
    entries.send(
        out,
        in.nodeId(),
        name,
        () ->
            type == FileType.FILE
                ? fileSystem.makeFile(parent, name, mode, caller)
                : fileSystem.makeSpecial(parent, name, type, mode, in.int32(Mknod.DEVICE), caller));
  }

  void mkdir(Request in, Reply out) {
    int mode = in.int32(Mkdir.MODE) & PERMISSION_BITS;
    Name name = in.name(Mkdir.NAME);
    Caller caller = in.caller(Mkdir.UMASK);
    entries.send(
        out, in.nodeId(), name, () -> fileSystem.makeDirectory(in.node(), name, mode, caller));
  }

  void link(Request in, Reply out) {
    InodeId inode = in.inode(Link.INODE);
    Name name = in.name(Link.NAME);
    long mark = caches.mark(in.nodeId());
    caches
        .pageCache()
        .set(
            inode,
            true,
            false,
            in.thread(),
            () -> fileSystem.link(inode, in.node(), name),
            linked -> {
              caches.onNameChanged(in.nodeId());
              entries.sendLinked(out, in.nodeId(), name, mark, linked);
            });
  }

  void unlink(Request in, Reply out) {
    Name name = in.name(Header.BYTES);
    fileSystem.unlink(in.node(), name);
    caches.onRemoved(in.nodeId(), name);
    out.send();
  }

  void rmdir(Request in, Reply out) {
    Name name = in.name(Header.BYTES);
    fileSystem.rmdir(in.node(), name);
    caches.onRemoved(in.nodeId(), name);
    directories.onRemoved(new Place(in.nodeId(), name));
    out.send();
  }

  /** RENAME and RENAME2. */
  void rename(Request in, Reply out) {
    int flags = in.opcode() == Opcode.RENAME2 ? in.int32(Rename2.FLAGS) : 0;
    Place from = source(in);
    Place to = target(in, from);
    fileSystem.rename(in.node(), from.name(), NodeIds.inode(to.parent()), to.name(), flags);
    boolean exchange = (flags & SystemCall.RENAME_EXCHANGE) != 0;
    caches.renamed(from.parent(), from.name(), to.parent(), to.name(), exchange);
    directories.onRenamed(from, to, exchange);
    out.send();
  }

  /** Answers a rename that an earlier process has made, and may have recorded. */
  void sendRenamed(Request in, Reply out) {
    Place from = source(in);
    directories.onVacated(from);
    directories.onVacated(target(in, from));
    out.send();
  }

  /** Answers a MKDIR that an earlier process has carried out. */
  void sendMadeDirectory(Request in, Reply out, Attributes made) {
    var _ = directories.onFound(new Place(in.nodeId(), in.name(Mkdir.NAME)), made.inode());
    entries.send(out, made);
  }

  private static Place source(Request rename) {
    return new Place(rename.nodeId(), rename.name(namesAt(rename)));
  }

  private static Place target(Request rename, Place source) {
    return new Place(
        rename.nodeId(Rename.NEW_PARENT),
        rename.name(namesAt(rename) + source.name().length() + 1));
  }

  private static int namesAt(Request rename) {
    return rename.opcode() == Opcode.RENAME2 ? Rename2.NAMES : Rename.NAMES;
  }
}
