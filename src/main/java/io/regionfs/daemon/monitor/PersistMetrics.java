package io.regionfs.daemon.monitor;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.regionfs.daemon.admin.PersistStatus;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;

/**
 * The metrics of the cluster's persisted directories. A target has no label, because everybody may
 * read the metrics; a directory with several targets shows the worst.
 */
record PersistMetrics(Supplier<ClusterHealth> health, DirectoryLabels directories)
    implements MultiCollector {
  @Override
  public MetricSnapshots collect() {
    List<PersistStatus> all = health.get().persisted();
    return MetricSnapshots.of(
        gauge(
            "failing",
            "1 if the changes of a persisted directory do not reach its target",
            byDirectory(all, one -> one.failure() == null ? 0 : 1, Math::max)),
        gauge(
            "generation_timestamp_seconds",
            "When the newest generation of a persisted directory was written",
            byDirectory(all, one -> one.time() / 1e3, Math::min)));
  }

  private Map<String, Double> byDirectory(
      List<PersistStatus> all,
      ToDoubleFunction<PersistStatus> value,
      BinaryOperator<Double> worse) {
    Map<String, Double> values = new TreeMap<>();
    all.forEach(
        one -> values.merge(directories.of(one.directory()), value.applyAsDouble(one), worse));
    return values;
  }

  private static GaugeSnapshot gauge(String name, String help, Map<String, Double> values) {
    GaugeSnapshot.Builder gauge =
        GaugeSnapshot.builder().name("regionfs_persist_" + name).help(help);
    values.forEach((directory, value) ->
        gauge.dataPoint(
            GaugeDataPointSnapshot.builder()
                .labels(Labels.of("directory", directory))
                .value(value)
                .build()));
    return gauge.build();
  }
}
