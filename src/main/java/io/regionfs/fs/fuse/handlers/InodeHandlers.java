package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.AttributeChange.TimeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Block;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.pages.PageCache;
import io.regionfs.fs.fuse.handlers.FailedWrites.Author;
import io.regionfs.fs.fuse.protocol.NodeIds;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout;
import io.regionfs.fs.fuse.protocol.ReplyLayout.StatFs;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.BatchForget;
import io.regionfs.fs.fuse.protocol.RequestLayout.Forget;
import io.regionfs.fs.fuse.protocol.RequestLayout.SetAttr;
import io.regionfs.fs.fuse.races.EstaleRetries;
import io.regionfs.fs.fuse.races.KernelDirectories;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/** Handles requests about one inode, open or not, and about the filesystem as a whole. */
final class InodeHandlers {
  private static final int PERMISSION_BITS = 07777;

  /** Nanoseconds have 30 bits; anything else is not from the kernel. */
  private static final int NANOS_MASK = (1 << 30) - 1;

  private final FileSystem fileSystem;
  private final KernelCaches caches;
  private final EstaleRetries retries;
  private final FailedWrites failedWrites;
  private final KernelDirectories directories;

  InodeHandlers(
      FileSystem fileSystem,
      KernelCaches caches,
      EstaleRetries retries,
      FailedWrites failedWrites,
      KernelDirectories directories) {
    this.directories = directories;
    this.fileSystem = fileSystem;
    this.caches = caches;
    this.retries = retries;
    this.failedWrites = failedWrites;
  }

  /**
   * @param reader the open file whose read asks; null for other calls
   */
  void getattr(Request in, Reply out, PageCache.@Nullable Descriptor reader) {
    Attributes uncached =
        reader == null ? caches.pageCache().imposedBy(in.thread()) : reader.beforeRead(in.thread());
    if (uncached != null) {
      caches.permissions().beforeAnswer(in.nodeId(), uncached);
      AttributeWriter.sendAttributes(out, uncached, 0);
      return;
    }
    attributes(in, out, AttributeWriter::sendAttributes, reader);
  }

  void statx(Request in, Reply out) {
    attributes(in, out, AttributeWriter::sendStatx, null);
  }

  /** Sends the attributes. The kernel may cache them unless the file's home has newer ones. */
  private void attributes(
      Request in, Reply out, Sender sender, PageCache.@Nullable Descriptor reader) {
    InodeId inode = in.node();
    long mark = caches.mark(in.nodeId());
    Attributes attributes = retries.attributes(in);
    if (mark == KernelCaches.NOT_LEASED && attributes.type() == FileType.DIRECTORY) {
      // If the answer has brought a lease, the call's further permission checks need no request.
      mark = caches.mark(in.nodeId());
      attributes = mark == KernelCaches.NOT_LEASED ? attributes : retries.attributes(in);
    }
    if (reader == null && !in.isFromRoot()) {
      caches.permissions().beforeCheck(in.nodeId(), attributes, in.caller());
    } else {
      caches.permissions().beforeAnswer(in.nodeId(), attributes);
    }
    if (reader != null) {
      var _ = reader.beforeRead(in.thread()); // the lease may have ended meanwhile
    }
    PageCache pages = caches.pageCache();
    pages.beforeAttributes(attributes, in.thread());
    long now = caches.now();
    long nanos =
        attributes.atHome() && !pages.isCurrent(inode) ? 0 : caches.keepAttributes(inode, mark);
    sender.send(out, attributes, nanos);
    caches.sent(inode, now);
  }

  private interface Sender {
    void send(Reply out, Attributes attributes, long validNanos);
  }

  /**
   * @param truncated the open file of ftruncate(2); null for other calls
   */
  void setattr(Request in, Reply out, @Nullable OpenFile truncated) {
    caches
        .pageCache()
        .set(
            in.node(),
            true,
            has(in.int32(SetAttr.VALID), SetAttr.HAS_SIZE),
            in.thread(),
            () -> setUnlessUndoing(in, truncated),
            answer -> {
              caches.permissions().onSet(in.nodeId(), answer);
              AttributeWriter.sendAttributes(out, answer, 0);
            });
  }

  private Attributes setUnlessUndoing(Request in, @Nullable OpenFile truncated) {
    Author author = caches.isRefreshing(in.thread()) ? Author.KERNEL : failedWrites.authorOf(in);
    Attributes attributes =
        author == Author.PROGRAM ? set(in, truncated) : fileSystem.attributes(in.node());
    if (author == Author.UNKNOWN && attributes.size() != in.offset(SetAttr.SIZE)) {
      caches.pageCache().beforeRefusedSet(attributes);
      failedWrites.onRefused(in);
      throw new FsException(
          Errno.EIO,
          "file %s is not truncated: the kernel may be undoing a failed write; repeat the call"
              .formatted(in.node()));
    }
    return attributes;
  }

  private Attributes set(Request in, @Nullable OpenFile truncated) {
    if (truncated == null) {
      return fileSystem.setAttributes(in.node(), change(in), in.caller());
    }
    Attributes[] changed = new Attributes[1];
    truncated.changeUnderLocks(
        () -> changed[0] = fileSystem.setAttributes(in.node(), change(in), in.caller()));
    return changed[0];
  }

  /** What a SETATTR request changes. */
  static AttributeChange change(Request in) {
    int valid = in.int32(SetAttr.VALID);
    return new AttributeChange(
        has(valid, SetAttr.HAS_MODE) ? in.int32(SetAttr.MODE) & PERMISSION_BITS : null,
        has(valid, SetAttr.HAS_UID) ? (Integer) in.int32(SetAttr.UID) : null,
        has(valid, SetAttr.HAS_GID) ? (Integer) in.int32(SetAttr.GID) : null,
        has(valid, SetAttr.HAS_SIZE) ? (Long) in.offset(SetAttr.SIZE) : null,
        has(valid, SetAttr.HAS_ATIME)
            ? time(in, has(valid, SetAttr.ATIME_NOW), SetAttr.ATIME, SetAttr.ATIME_NANOS)
            : null,
        has(valid, SetAttr.HAS_MTIME)
            ? time(in, has(valid, SetAttr.MTIME_NOW), SetAttr.MTIME, SetAttr.MTIME_NANOS)
            : null,
        kill(valid));
  }

  /**
   * The privileges that a change removes from the file, as in Linux's own filesystems. The request
   * says nothing about capabilities: any change of owner or size removes them.
   *
   * <p>A request that sets nothing means that all privileges are to be removed. The kernel sends it
   * when it writes a file in passthrough.
   */
  private static Kill kill(int valid) {
    if (has(valid, SetAttr.KILL_SET_ID) || !has(valid, SetAttr.HAS_ANY)) {
      return Kill.ALL;
    }
    return has(valid, SetAttr.HAS_UID | SetAttr.HAS_GID | SetAttr.HAS_SIZE)
        ? Kill.CAPABILITY
        : Kill.NOTHING;
  }

  private static TimeChange time(Request in, boolean now, int secondsAt, int nanosAt) {
    if (now) {
      return TimeChange.NOW;
    }
    return TimeChange.at(in.int64(secondsAt), in.int32(nanosAt) & NANOS_MASK);
  }

  private static boolean has(int valid, int bit) {
    return (valid & bit) != 0;
  }

  void forget(Request in) {
    long lookups = in.int64(Forget.LOOKUPS);
    caches.forgotten(in.nodeId(), lookups);
    directories.onForgotten(in.nodeId(), lookups);
    fileSystem.forgotten(in.node(), lookups);
  }

  void forgetAll(Request in) {
    forgetAll(in, caches::forgotten); // first, because threads may wait for this
    forgetAll(in, directories::onForgotten);
    forgetAll(in, (nodeId, lookups) -> fileSystem.forgotten(NodeIds.inode(nodeId), lookups));
  }

  private static void forgetAll(Request in, ObjLongConsumer<InodeId> forgotten) {
    int count = in.int32(BatchForget.COUNT);
    for (int i = 0; i < count; i++) {
      int at = BatchForget.ENTRIES + i * BatchForget.ENTRY_BYTES;
      forgotten.accept(in.nodeId(at), in.int64(at + BatchForget.LOOKUPS));
    }
  }

  void readlink(Request in, Reply out) {
    byte[] target = retries.readLink(in);
    out.bytes(ReplyLayout.Header.BYTES, target);
    out.send(ReplyLayout.Header.BYTES + target.length);
  }

  /**
   * Without a quota, the number of inodes has no limit of its own. The reply then has as many free
   * inodes as free blocks.
   */
  void statfs(Request in, Reply out) {
    FileSystem.StatFs stat = fileSystem.statFs(in.node());
    long freeBlocks = stat.freeBytes() / Block.BYTES;
    long freeFiles =
        stat.maxInodes() == 0 ? freeBlocks : Math.max(0, stat.maxInodes() - stat.inodes());
    out.clear(StatFs.END);
    out.int64(StatFs.BLOCKS, stat.capacityBytes() / Block.BYTES);
    out.int64(StatFs.FREE_BLOCKS, freeBlocks);
    out.int64(StatFs.AVAILABLE_BLOCKS, stat.availableBytes() / Block.BYTES);
    out.int64(StatFs.FILES, stat.inodes() + freeFiles);
    out.int64(StatFs.FREE_FILES, freeFiles);
    out.int32(StatFs.BLOCK_SIZE, Block.BYTES);
    out.int32(StatFs.NAME_MAX, Name.MAX_BYTES);
    out.int32(StatFs.FRAGMENT_SIZE, Block.BYTES);
    out.send(StatFs.END);
  }
}
