package io.regionfs.caching.disk;

import io.regionfs.base.posix.DiskQuota;
import io.regionfs.base.posix.FilesystemStat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * One resource that a disk cache shares with other files: the bytes or inodes of a filesystem, or
 * of a quota. A part of each, the <i>reserve</i>, is left to those files.
 *
 * @param name what a lack of it is called
 * @param free negative beyond a soft limit
 */
record Supply(Shortage name, Unit unit, long total, long free) {
  private static final long MOST_RESERVED_BYTES = 1L << 30;

  enum Unit {
    BYTES,
    INODES
  }

  /** Tells the supplies of a directory. */
  interface Source {
    List<Supply> of(int directory) throws IOException;
  }

  /** Leaves out what has no limit, such as the inodes of Btrfs. */
  static List<Supply> of(int directory) throws IOException {
    FilesystemStat disk = FilesystemStat.of(directory);
    List<Supply> all = new ArrayList<>();
    all.add(new Supply(Shortage.SPACE, Unit.BYTES, disk.bytes(), disk.availableBytes()));
    all.add(new Supply(Shortage.INODES, Unit.INODES, disk.files(), disk.freeFiles()));
    for (DiskQuota quota : DiskQuota.of(directory)) {
      all.add(ofQuota(Unit.BYTES, quota.mostBytes(), quota.usedBytes()));
      all.add(ofQuota(Unit.INODES, quota.mostInodes(), quota.usedInodes()));
    }
    all.removeIf(supply -> supply.total <= 0);
    return all;
  }

  private static Supply ofQuota(Unit unit, long most, long used) {
    return new Supply(Shortage.QUOTA, unit, most, most - used);
  }

  private long reserve() {
    return unit == Unit.BYTES ? Math.min(MOST_RESERVED_BYTES, total / 20) : total / 20;
  }

  /** Not at once, because a cache that has just reached the reserve would give way to itself. */
  boolean isShort() {
    return free < reserve() - reserve() / 4;
  }

  /** The most that a cache which uses so much may have, so that the reserve is free. */
  long leavingReserve(long used) {
    return used + free - reserve();
  }

  /** Half of what the other files leave. */
  long half(long used) {
    return (used + free) / 2;
  }
}
