package io.regionfs.kubernetes.csi;

import csi.v1.Csi.NodeGetVolumeStatsResponse;
import csi.v1.Csi.VolumeCondition;
import csi.v1.Csi.VolumeUsage;
import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.FileHealth;
import io.regionfs.base.posix.FilesystemStat;
import io.regionfs.daemon.admin.ControlCommand;
import java.io.IOException;
import java.util.Map;

/** A volume's use and health. */
final class VolumeStats {
  private VolumeStats() {}

  static NodeGetVolumeStatsResponse of(Directory volume, HostMount mount) throws IOException {
    FilesystemStat space = FilesystemStat.of(volume.descriptor());
    return withCondition(trouble(volume, mount))
        .addUsage(
            usage(VolumeUsage.Unit.BYTES, space.bytes(), space.freeBytes())
                .setAvailable(space.availableBytes()))
        .addUsage(usage(VolumeUsage.Unit.INODES, space.files(), space.freeFiles()))
        .build();
  }

  /** The kubelet ignores a reply without any usage. */
  static NodeGetVolumeStatsResponse ofEndedMount() {
    return withCondition("the node's mount has ended since the pod started: delete the pod")
        .addUsage(usage(VolumeUsage.Unit.BYTES, 0, 0))
        .build();
  }

  private static VolumeUsage.Builder usage(VolumeUsage.Unit unit, long total, long free) {
    return VolumeUsage.newBuilder()
        .setUnit(unit)
        .setTotal(total)
        .setUsed(total - free)
        .setAvailable(free);
  }

  private static NodeGetVolumeStatsResponse.Builder withCondition(String trouble) {
    return NodeGetVolumeStatsResponse.newBuilder()
        .setVolumeCondition(
            VolumeCondition.newBuilder()
                .setAbnormal(!trouble.isEmpty())
                .setMessage(trouble.isEmpty() ? "all files can be read" : trouble));
  }

  /** Walks through the volume only while the cluster has unreadable files. */
  private static String trouble(Directory volume, HostMount mount) throws IOException {
    Map<String, Long> hurt = mount.control().get().ask(ControlCommand.STATUS).hurtFiles();
    if (hurt != null && hurt.getOrDefault("away", 1L) + hurt.getOrDefault("lost", 1L) == 0) {
      return "";
    }
    Map<FileHealth, Long> counts = mount.countUnreadable(volume);
    return counts.isEmpty()
        ? ""
        : "%s lost, %s on nodes that are down: see 'regionfs find --lost --away'"
            .formatted(
                CountFormat.files(counts.getOrDefault(FileHealth.LOST, 0L)),
                CountFormat.files(counts.getOrDefault(FileHealth.AWAY, 0L)));
  }
}
