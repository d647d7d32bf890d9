package io.regionfs.kubernetes.csi;

import csi.v1.Csi.VolumeCapability;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.mounts.BindMount;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * How a volume is to be mounted.
 *
 * @param flags of a {@link BindMount}
 * @param group the pod's fsGroup; null: it has none
 */
record Access(long flags, @Nullable Integer group) {
  private static final int SETGID_AND_GROUP = 02070;
  private static final String WRITABLE = "writable";
  private static final Map<String, Long> OPTIONS =
      Map.of(
          "ro",
          BindMount.READ_ONLY,
          "noexec",
          BindMount.NO_EXEC,
          "nosuid",
          BindMount.NO_SUID,
          "nodev",
          BindMount.NO_DEVICES,
          "rw",
          0L);

  /**
   * @throws IllegalArgumentException if the driver does not have the capability
   */
  static Access of(VolumeCapability capability, boolean readOnly) {
    if (!capability.hasMount()) {
      throw new IllegalArgumentException("a volume is a directory: ask for volumeMode Filesystem");
    }
    long flags =
        switch (capability.getAccessMode().getMode()) {
          case UNKNOWN, UNRECOGNIZED ->
              throw new IllegalArgumentException("access_mode is missing");
          default -> readOnly ? BindMount.READ_ONLY : 0;
        };
    for (String option : capability.getMount().getMountFlagsList()) {
      Long flag = OPTIONS.get(option);
      if (flag == null) {
        throw new IllegalArgumentException(
            "a volume cannot have the mount option '"
                + option
                + "', only ro, noexec, nosuid and nodev: give others to the daemon");
      }
      flags |= flag;
    }
    String group = capability.getMount().getVolumeMountGroup();
    if (!group.matches("\\d{0,10}")) {
      throw new IllegalArgumentException("'" + group + "' is not the number of a group");
    }
    return new Access(flags, group.isEmpty() ? null : Integer.parseUnsignedInt(group));
  }

  /**
   * The context of a new volume. The kubelet names only a volume's first access mode, so the
   * context tells if another one allows more.
   */
  static Map<String, String> contextFor(List<VolumeCapability> all) {
    return all.stream().anyMatch(Access::onlyReads) && !all.stream().allMatch(Access::onlyReads)
        ? Map.of(WRITABLE, "true")
        : Map.of();
  }

  static boolean isOnlyForReaders(VolumeCapability first, Map<String, String> context) {
    return onlyReads(first) && !"true".equals(context.get(WRITABLE));
  }

  private static boolean onlyReads(VolumeCapability capability) {
    return switch (capability.getAccessMode().getMode()) {
      case SINGLE_NODE_READER_ONLY, MULTI_NODE_READER_ONLY -> true;
      default -> false;
    };
  }

  boolean isReadOnly() {
    return (flags & BindMount.READ_ONLY) != 0;
  }

  /**
   * Gives the volume's root to the group. New files inherit the group, and existing ones stay as
   * they are.
   */
  void admitGroup(Directory root) throws IOException {
    if (group == null || isReadOnly() || CacheVolumes.isCache(root)) {
      return;
    }
    FileStat stat = root.stat();
    if (stat.gid() != group || (stat.mode() & SETGID_AND_GROUP) != SETGID_AND_GROUP) {
      AtSyscalls.setOwner(root.descriptor(), ".", -1, group);
      root.setMode((stat.mode() & ~FileStat.TYPE) | SETGID_AND_GROUP);
    }
  }
}
