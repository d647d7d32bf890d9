package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Attr;
import io.regionfs.fs.fuse.protocol.ReplyLayout.AttrOut;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Entry;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Statx;
import java.time.Instant;

/**
 * Writes attributes into replies, and how long the kernel may cache them. {@link KernelCaches}
 * decides how long, because other hosts change attributes.
 */
final class AttributeWriter {
  private static final int STAT_BLOCK_BYTES = 512;
  private static final long NANOS_PER_SECOND = 1_000_000_000;

  /** If it were larger, the standard I/O of some languages would read far too much. */
  private static final int PREFERRED_IO_BYTES = 128 << 10;

  private static final int WHOLE_FILE_IO_BYTES = 1 << 20;

  private AttributeWriter() {}

  /**
   * Fills struct fuse_entry_out; the kernel may keep name and attributes for so many nanoseconds.
   */
  static void entry(Reply out, Attributes attributes, long nameNanos, long attributesNanos) {
    out.clear(Entry.END);
    listedEntry(out, Entry.NODE, attributes, nameNanos, attributesNanos);
  }

  /** As {@link #entry}, at a place in the reply that is cleared already. */
  static void listedEntry(
      Reply out, int at, Attributes attributes, long nameNanos, long attributesNanos) {
    int shift = at - Entry.NODE;
    out.int64(at, attributes.inode().value());
    valid(out, shift + Entry.ENTRY_VALID, shift + Entry.ENTRY_VALID_NANOS, nameNanos);
    valid(out, shift + Entry.ATTR_VALID, shift + Entry.ATTR_VALID_NANOS, attributesNanos);
    put(out, shift + Entry.ATTR, attributes);
  }

  /** Sends the answer that there is no such name, which the kernel may keep. */
  static void sendAbsent(Reply out, long nanos) {
    out.clear(Entry.END);
    valid(out, Entry.ENTRY_VALID, Entry.ENTRY_VALID_NANOS, nanos);
    var _ = out.send(Entry.END);
  }

  /** Sends struct fuse_attr_out; the kernel may keep the attributes for so many nanoseconds. */
  static void sendAttributes(Reply out, Attributes attributes, long nanos) {
    out.clear(AttrOut.END);
    valid(out, AttrOut.ATTR_VALID, AttrOut.ATTR_VALID_NANOS, nanos);
    put(out, AttrOut.ATTR, attributes);
    var _ = out.send(AttrOut.END);
  }

  private static void put(Reply out, int at, Attributes attributes) {
    out.int64(at + Attr.INODE, attributes.shownNumber());
    out.int64(at + Attr.SIZE, attributes.size());
    out.int64(at + Attr.BLOCKS, blocks(attributes));
    time(out, at + Attr.ATIME, at + Attr.ATIME_NANOS, attributes.atime());
    time(out, at + Attr.MTIME, at + Attr.MTIME_NANOS, attributes.mtime());
    time(out, at + Attr.CTIME, at + Attr.CTIME_NANOS, attributes.shownCtime());
    out.int32(at + Attr.MODE, mode(attributes));
    out.int32(at + Attr.LINKS, attributes.links());
    out.int32(at + Attr.UID, attributes.uid());
    out.int32(at + Attr.GID, attributes.gid());
    out.int32(at + Attr.RDEV, attributes.device());
    out.int32(at + Attr.BLOCK_SIZE, preferredIoBytes(attributes));
  }

  /**
   * Sends struct fuse_statx_out, the only reply with the birth time. The kernel may keep all of it
   * for so many nanoseconds.
   */
  static void sendStatx(Reply out, Attributes attributes, long nanos) {
    out.clear(Statx.END);
    valid(out, Statx.ATTR_VALID, Statx.ATTR_VALID_NANOS, nanos);
    out.int32(Statx.MASK, Statx.BASIC_AND_BTIME);
    out.int32(Statx.BLOCK_SIZE, preferredIoBytes(attributes));
    out.int32(Statx.LINKS, attributes.links());
    out.int32(Statx.UID, attributes.uid());
    out.int32(Statx.GID, attributes.gid());
    out.int16(Statx.MODE, mode(attributes));
    out.int64(Statx.INODE, attributes.shownNumber());
    out.int64(Statx.SIZE, attributes.size());
    out.int64(Statx.BLOCKS, blocks(attributes));
    time(out, Statx.ATIME, Statx.ATIME + 8, attributes.atime());
    time(out, Statx.BTIME, Statx.BTIME + 8, attributes.btime());
    time(out, Statx.CTIME, Statx.CTIME + 8, attributes.shownCtime());
    time(out, Statx.MTIME, Statx.MTIME + 8, attributes.mtime());
    out.int32(Statx.DEVICE_MAJOR, major(attributes.device()));
    out.int32(Statx.DEVICE_MINOR, minor(attributes.device()));
    var _ = out.send(Statx.END);
  }

  /** Linux packs 12 bits of the major number between those of the minor: linux/kdev_t.h. */
  private static int major(int device) {
    return (device >>> 8) & 0xfff;
  }

  private static int minor(int device) {
    return (device & 0xff) | ((device >>> 12) & 0xfff00);
  }

  private static void valid(Reply out, int seconds, int rest, long nanos) {
    out.int64(seconds, nanos / NANOS_PER_SECOND);
    out.int32(rest, (int) (nanos % NANOS_PER_SECOND));
  }

  private static void time(Reply out, int seconds, int nanos, Instant time) {
    out.int64(seconds, time.getEpochSecond());
    out.int32(nanos, time.getNano());
  }

  /**
   * A small file that cannot grow is best read at once, and no buffer makes a program read too much
   * of it. With a buffer of about the file's size, glibc would return both to the kernel at each
   * close, and fault them in again for the next file.
   */
  private static int preferredIoBytes(Attributes attributes) {
    boolean small = attributes.type() == FileType.FILE && attributes.isSmall();
    return small && attributes.isSealed() ? WHOLE_FILE_IO_BYTES : PREFERRED_IO_BYTES;
  }

  private static long blocks(Attributes attributes) {
    return (attributes.allocatedBytes() + STAT_BLOCK_BYTES - 1) / STAT_BLOCK_BYTES;
  }

  private static int mode(Attributes attributes) {
    return attributes.type().modeBits() | attributes.mode();
  }
}
