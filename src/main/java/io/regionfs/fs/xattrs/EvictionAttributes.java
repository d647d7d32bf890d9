package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.TimeToLive;
import io.regionfs.base.model.UserInput;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/**
 * The attributes {@code regionfs.evict}, {@code regionfs.ttl} and {@code regionfs.pinned}. They are
 * stored in one spelling, which the metadata service reads.
 */
final class EvictionAttributes {
  private final Metadata metadata;

  EvictionAttributes(Metadata metadata) {
    this.metadata = metadata;
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  byte[] get(InodeId inode, String name) {
    return metadata.xattr(inode, bytes(name));
  }

  /**
   * EINVAL for a wrong value; EPERM for a wrong type of inode, and for the directory of another
   * user.
   */
  void set(InodeId inode, String name, byte[] value, int flags, Caller caller) {
    Attributes attributes = metadata.attributes(inode);
    // The service checks this too, but it is not told of a program whose groups cannot be found
    // out.
    if (attributes.type() == FileType.DIRECTORY
        && caller.uid() != 0
        && caller.uid() != attributes.uid()) {
      throw AttributeRefusal.of(
          name, Errno.EPERM, "only the directory's owner and root can set it");
    }
    String text = UserInput.strip(new String(value, StandardCharsets.UTF_8));
    boolean off = UserInput.is(text, "none") || UserInput.truth(text).equals(Optional.of(false));
    if (name.equals(Metadata.PINNED)) {
      pin(inode, text, off, flags);
      return;
    }
    AttributeRefusal.unlessDirectory(
        attributes, name, "set it there, and pin the files that are to stay");
    String stored =
        off ? Metadata.OFF : name.equals(Metadata.EVICT) ? policy(text) : timeToLive(text);
    try {
      metadata.setXattr(inode, bytes(name), bytes(stored), flags);
    } catch (FsException e) {
      throw e.errno() == Errno.EOPNOTSUPP ? AttributeRefusal.of(name, e.errno(), e.detail()) : e;
    }
  }

  private static String policy(String text) {
    if (!UserInput.is(text, Metadata.EVICT_LRU)) {
      throw AttributeRefusal.of(Metadata.EVICT, Errno.EINVAL, "it can be lru or off");
    }
    return Metadata.EVICT_LRU;
  }

  private static String timeToLive(String text) {
    Duration time;
    try {
      time = UserInput.time("the value", text, ChronoUnit.SECONDS);
    } catch (IllegalArgumentException e) {
      throw AttributeRefusal.of(Metadata.TTL, Errno.EINVAL, String.valueOf(e.getMessage()));
    }
    return TimeToLive.ofSeconds(time.toSeconds())
        .orElseThrow(() ->
            AttributeRefusal.of(
                Metadata.TTL,
                Errno.EINVAL,
                "it can be off, or a time from 1s to 3650d, such as 30m or 2h"))
        .toString();
  }

  /** An empty value pins too, as {@code setfattr -n} gives it. */
  private void pin(InodeId inode, String text, boolean off, int flags) {
    if (!off && !text.isEmpty() && UserInput.truth(text).isEmpty()) {
      throw AttributeRefusal.of(Metadata.PINNED, Errno.EINVAL, "it can be 1 or 0");
    }
    try {
      if (off) {
        remove(inode, Metadata.PINNED);
      } else {
        metadata.setXattr(inode, bytes(Metadata.PINNED), bytes("1"), flags);
      }
    } catch (FsException e) {
      if (!off || e.errno() != Errno.ENODATA) {
        throw e;
      }
    }
  }

  void remove(InodeId inode, String name) {
    metadata.removeXattr(inode, bytes(name));
  }
}
