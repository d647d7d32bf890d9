package io.regionfs.fs.fuse.cache.own;

import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Attr;
import io.regionfs.fs.fuse.protocol.ReplyLayout.AttrOut;

/**
 * Attributes for the requests of the node's own calls. The real ones might have to wait for the
 * request that has caused the call.
 */
final class Placeholders {
  private static final int OWNER_SEARCHES = 0100;

  private Placeholders() {}

  /** Answers a GETATTR. After the notice the kernel discards the answer, and keeps what it has. */
  static void send(KernelNotifier notifier, Reply out, InodeId node, FileType type) {
    var _ = notifier.dropAttributes(node.value());
    out.clear(AttrOut.END);
    put(out, AttrOut.ATTR, node, type);
    var _ = out.send(AttrOut.END);
  }

  static void put(Reply out, int at, InodeId node, FileType type) {
    out.int64(at + Attr.INODE, node.value());
    out.int32(at + Attr.MODE, type.modeBits() | OWNER_SEARCHES);
    out.int32(at + Attr.LINKS, 1);
    out.int32(at + Attr.UID, LibC.INSTANCE.getuid());
  }
}
