package io.regionfs.daemon.monitor;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.CacheUse;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The metrics of the cluster's caches and hot files. Their labels come and go, which Micrometer's
 * counters cannot do. A hot file has no path here, because everybody may read the metrics.
 */
record CacheMetrics(Supplier<ClusterHealth> health, DirectoryLabels directories)
    implements MultiCollector {
  @Override
  public MetricSnapshots collect() {
    ClusterHealth now = health.get();
    // Names that are not UTF-8 may look alike, and equal labels would fail the whole scrape.
    Map<Labels, CacheUse> caches = new LinkedHashMap<>();
    now.caches()
        .forEach(cache ->
            caches.put(
                Labels.of(
                    "kind",
                    cache.kind(),
                    "directory",
                    cache.directory() == null ? "" : directories.of(cache.directory())),
                cache));
    return MetricSnapshots.of(
        gauge("files", "Files in a cache of the cluster", caches, CacheUse::files),
        gauge("bytes", "Memory that a cache uses", caches, CacheUse::bytes),
        counter("hits", "Opens that found their file in a cache", caches, CacheUse::hits),
        counter("misses", "Files that had to be fetched or written anew", caches, CacheUse::misses),
        counter("evictions", "Files evicted for lack of memory", caches, CacheUse::evictions),
        counter("expirations", "Files removed by age", caches, CacheUse::expired),
        counter("losses", "Files removed with their host", caches, CacheUse::lost),
        counter("loaded_bytes", "Bytes that came from the origin", caches, CacheUse::loadedBytes),
        counter("opened_bytes", "Sizes of the files of all opens", caches, CacheUse::openedBytes),
        counter("read_bytes", "Bytes read, without the page cache", caches, CacheUse::readBytes),
        counter("disk_read_bytes", "Bytes that came from disks", caches, CacheUse::diskReadBytes),
        hotFiles(now.hotFiles()));
  }

  private static GaugeSnapshot gauge(
      String name, String help, Map<Labels, CacheUse> caches, ToLongFunction<CacheUse> value) {
    GaugeSnapshot.Builder gauge = GaugeSnapshot.builder().name("regionfs_cache_" + name).help(help);
    caches.forEach(
        (labels, cache) -> gauge.dataPoint(point(labels, (double) value.applyAsLong(cache))));
    return gauge.build();
  }

  private static GaugeDataPointSnapshot point(Labels labels, double value) {
    return GaugeDataPointSnapshot.builder().labels(labels).value(value).build();
  }

  /** Null: this kind of cache has no such count. */
  private interface Count {
    @Nullable Long of(CacheUse cache);
  }

  private static CounterSnapshot counter(
      String name, String help, Map<Labels, CacheUse> caches, Count count) {
    CounterSnapshot.Builder counter =
        CounterSnapshot.builder().name("regionfs_cache_" + name).help(help);
    caches.forEach((labels, cache) -> {
      Long value = count.of(cache);
      if (value != null) {
        counter.dataPoint(
            CounterDataPointSnapshot.builder().labels(labels).value(value.doubleValue()).build());
      }
    });
    return counter.build();
  }

  private static GaugeSnapshot hotFiles(List<ActivityReply.FileUse> files) {
    GaugeSnapshot.Builder gauge =
        GaugeSnapshot.builder()
            .name("regionfs_hot_file_requests")
            .help("Opens, reads and writes per second of the busiest files");
    Map<Labels, Double> rates = new LinkedHashMap<>();
    for (ActivityReply.FileUse file : files) {
      Labels labels =
          Labels.of(
              "inode", Long.toString(file.inode()),
              "used_by", file.host(),
              "stored_at", String.join(",", file.storedAt()),
              "cached_at", String.join(",", file.cachedAt()));
      rates.merge(labels, file.opens() + file.reads() + file.writes(), Double::sum);
    }
    rates.forEach((labels, rate) -> gauge.dataPoint(point(labels, rate)));
    return gauge.build();
  }
}
