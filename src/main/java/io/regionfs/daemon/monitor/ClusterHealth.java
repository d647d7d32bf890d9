package io.regionfs.daemon.monitor;

import io.regionfs.base.model.FileHealth;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.CacheUse;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.admin.PersistStatus;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What is wrong in the cluster at one moment, and how its caches and persisted directories do.
 *
 * @param files null if the metadata service has not counted them
 */
public record ClusterHealth(
    List<NodeStatus.Trouble> troubles,
    @Nullable HurtFiles files,
    List<CacheUse> caches,
    List<PersistStatus> persisted,
    List<ActivityReply.FileUse> hotFiles) {
  /** The names under which reports and metrics count hurt files. */
  static final Map<String, FileHealth> COUNTED =
      Map.of("degraded", FileHealth.DEGRADED, "away", FileHealth.AWAY, "lost", FileHealth.LOST);

  /** The numbers of hurt files by their names; empty if they are not known. */
  public Map<String, Long> hurtFiles() {
    Map<String, Long> counts = new TreeMap<>();
    if (files != null) {
      COUNTED.forEach((name, health) -> counts.put(name, files.total(health)));
    }
    return counts;
  }
}
