package io.regionfs.fs.fuse;

import io.regionfs.base.posix.memory.MemoryGroup;
import io.regionfs.base.posix.memory.SpareMemory;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;

/**
 * Sets how many pages programs may change through mappings before the kernel makes them wait until
 * some are written back. Only root can. By default, a FUSE mount gets 1 % of the limit for all
 * filesystems together, about 40 MB on a host with 24 GB. If a program changes a larger array again
 * and again, it then waits for each page in each round (20 rounds over 200 MB took 100 s instead of
 * 5 s).
 *
 * <p>The new value is 50 %. This leaves the rest to other filesystems while a home does not answer.
 *
 * <p>That limit knows nothing of memory cgroups. In a full group of version 1, a thread that needs
 * memory waits for pages under write-back, and from Linux 6.16 on those pages wait for this node.
 * So there the mount gets only a quarter of the group's {@link SpareMemory#reserve}.
 */
final class DirtyPages {
  static final int PERCENT = 50;

  private DirtyPages() {}

  /** The file with the setting of a mount, which is given by its device number, major:minor. */
  static Path setting(String device) {
    return KernelSetting.ofMount(device, "max_ratio");
  }

  static void adjust(String device) {
    KernelSetting.raise(setting(device), PERCENT);
    mostBytes(MemoryGroup.of(Path.of("/"), "self"))
        .ifPresent(bytes -> KernelSetting.lower(KernelSetting.ofMount(device, "max_bytes"), bytes));
  }

  static OptionalLong mostBytes(List<MemoryGroup> groups) {
    return groups.stream()
        .filter(MemoryGroup::isOfVersion1)
        .mapToLong(group -> SpareMemory.reserve(group.limitBytes()) / 4)
        .min();
  }
}
