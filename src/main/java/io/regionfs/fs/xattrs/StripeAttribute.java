package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;

/**
 * The attribute {@code regionfs.stripe}. Of a directory, it says how the bytes of files are spread
 * over hosts that are made in it. Of a file, it says how they are.
 */
final class StripeAttribute {
  private static final byte[] NAME = Metadata.STRIPE.getBytes(StandardCharsets.UTF_8);
  private static final long KIBIBYTE = 1 << 10;

  private final Metadata metadata;

  StripeAttribute(Metadata metadata) {
    this.metadata = metadata;
  }

  byte[] get(InodeId inode) {
    Attributes attributes = metadata.attributes(inode);
    if (attributes.type() != FileType.FILE) {
      return metadata.xattr(inode, NAME);
    }
    Layout layout = attributes.layout();
    if (!layout.isStriped()) {
      throw new FsException(Errno.ENODATA, "the file is not striped");
    }
    long hosts = layout.parts().stream().filter(part -> part.start() == 0).count();
    String text = hosts + "x" + layout.stripeBytes() / KIBIBYTE + "K";
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /** EPERM if the inode is no directory. */
  void set(InodeId inode, byte[] value, int flags) {
    requireDirectory(inode);
    String stored;
    try {
      stored = StripeWish.stored(new String(value, StandardCharsets.UTF_8));
    } catch (FsException e) {
      throw AttributeRefusal.of(Metadata.STRIPE, e.errno(), e.detail());
    }
    metadata.setXattr(inode, NAME, stored.getBytes(StandardCharsets.UTF_8), flags);
  }

  /** EPERM if the inode is no directory. */
  void remove(InodeId inode) {
    requireDirectory(inode);
    metadata.removeXattr(inode, NAME);
  }

  private void requireDirectory(InodeId inode) {
    AttributeRefusal.unlessDirectory(
        metadata.attributes(inode), Metadata.STRIPE, "copy the file into such a directory");
  }
}
