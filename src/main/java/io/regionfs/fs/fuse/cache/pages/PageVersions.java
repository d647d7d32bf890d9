package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;

/**
 * Which version of each closed file the kernel has in its pages. Such files may be millions, far
 * more than have leases. An open that finds the same version under a new lease keeps the pages.
 * Safe for use by many threads.
 */
final class PageVersions {
  static final long NONE = 0;

  /** The only version of a sealed file. Those of files that can change are odd. */
  private static final long SEALED = 2;

  /** That of a cache's file. It outlasts all leases, because such a file cannot be lost. */
  static final long OF_ORIGIN = 4;

  /** So many neighbouring inode numbers share an array. */
  private static final int GROUP = 16;

  private final ConcurrentHashMap<Long, AtomicLongArray> groups = new ConcurrentHashMap<>();

  /** {@link #NONE} if the file is being written, or only older releases have written it. */
  static long of(Attributes file, long lossEpoch) {
    if (file.isSealed()) {
      return file.hasOrigin() ? OF_ORIGIN : SEALED;
    }
    long data = file.storage().dataVersion();
    return file.atHome() || data == 0 ? NONE : (data | 1) + 2 * lossEpoch;
  }

  boolean has(InodeId inode, long version) {
    AtomicLongArray group = groups.get(inode.value() / GROUP);
    return version != NONE && group != null && group.get(indexOf(inode)) == version;
  }

  void put(InodeId inode, long version) {
    groups.compute(
        inode.value() / GROUP,
        (key, known) -> {
          AtomicLongArray group = known == null ? new AtomicLongArray(GROUP) : known;
          group.set(indexOf(inode), version);
          return group;
        });
  }

  void forget(InodeId inode) {
    groups.computeIfPresent(
        inode.value() / GROUP,
        (key, group) -> {
          group.set(indexOf(inode), NONE);
          return isEmpty(group) ? null : group;
        });
  }

  /** No full table ends the lease of a sealed file, so its bytes may be lost. */
  void onLeaseEnded(InodeId inode) {
    if (has(inode, SEALED)) {
      forget(inode);
    }
  }

  /** All leases have ended. */
  void forgetAll() {
    for (Long key : groups.keySet()) {
      groups.computeIfPresent(
          key,
          (_, group) -> {
            for (int index = 0; index < GROUP; index++) {
              group.set(index, group.get(index) == OF_ORIGIN ? OF_ORIGIN : NONE);
            }
            return isEmpty(group) ? null : group;
          });
    }
  }

  private static boolean isEmpty(AtomicLongArray group) {
    return IntStream.range(0, GROUP).allMatch(index -> group.get(index) == NONE);
  }

  private static int indexOf(InodeId inode) {
    return Math.floorMod(inode.value(), GROUP);
  }
}
