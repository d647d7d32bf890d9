package io.regionfs.monitor;

import io.regionfs.model.FileHealth;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What is wrong in the cluster at one moment.
 *
 * @param files null if the metadata service has not counted them
 */
public record ClusterHealth(List<Troubles.Trouble> troubles, @Nullable HurtFiles files) {
  /** The names under which reports and metrics count hurt files. */
  static final Map<String, FileHealth> COUNTED =
      Map.of("degraded", FileHealth.DEGRADED, "away", FileHealth.AWAY, "lost", FileHealth.LOST);

  /** Adds {@code trouble} and {@code hurtFiles}. The latter is empty if it is not known. */
  public void addTo(Map<String, @Nullable Object> report) {
    Map<String, Object> counts = new TreeMap<>();
    if (files != null) {
      COUNTED.forEach((name, health) -> counts.put(name, files.total(health)));
    }
    report.put("hurtFiles", counts);
    report.put("trouble", troubles.stream().map(Troubles.Trouble::json).toList());
  }
}
