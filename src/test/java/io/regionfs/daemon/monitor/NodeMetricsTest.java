package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.regionfs.daemon.admin.CacheUse;
import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.fs.fuse.activity.RequestCounts;
import io.regionfs.fs.fuse.protocol.Opcode;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class NodeMetricsTest {
  private static final DirectoryLabels ALL_VISIBLE = new DirectoryLabels("c", () -> path -> true);

  @Test
  void aDirectoryThatNotEverybodyCanSeeHasNoName() {
    PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    List<CacheUse> caches =
        Stream.of("/open", "/patients/a", "/patients/b")
            .map(path -> new CacheUse(CacheUse.EVICTING, path, 1, 1, 1, 1, null, null, null))
            .toList();
    List<PersistStatus> persistStatus =
        List.of(new PersistStatus("a", "/patients/c", "/t", 1, 1, 1, 1, "quiet", null));
    new NodeMetrics(registry)
        .observeHealth(
            () -> new ClusterHealth(List.of(), null, caches, persistStatus, List.of()),
            new DirectoryLabels("c", () -> "/open"::equals));

    String metrics = registry.scrape();
    assertThat(metrics)
        .contains("directory=\"/open\"", "regionfs_persist_failing{directory=\"private-")
        .doesNotContain("patients");
    assertThat(metrics.lines().filter(line -> line.startsWith("regionfs_cache_files{"))).hasSize(3);
    registry.close();
  }

  @Test
  void cachesAndHotFilesHaveLabels() {
    PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    List<CacheUse> caches = List.of(CannedData.CACHE, CannedData.CACHE);
    new NodeMetrics(registry)
        .observeHealth(
            () -> new ClusterHealth(List.of(), null, caches, List.of(), List.of(CannedData.USE)),
            ALL_VISIBLE);

    assertThat(registry.scrape())
        .containsPattern("regionfs_cache_evictions_total\\{directory=.*,kind=\"evicting\"} 9.0")
        .contains(
            "regionfs_hot_file_requests{cached_at=\"host-1\",inode=\"5\",stored_at=\"host-2\",used_by=\"host-1\"} 1236.0")
        .doesNotContain("regionfs_cache_losses_total{");
    registry.close();
  }

  @Test
  void aDirectoryWithSeveralTargetsShowsItsWorst() {
    PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    List<PersistStatus> all =
        List.of(
            new PersistStatus("a", "/ck", "s3://secret", 7, 9000, 1, 1, "quiet", null),
            new PersistStatus("a", "/ck", "/nfs/secret", 3, 4000, 1, 1, "quiet", "no space"),
            new PersistStatus("b", "/logs", "/nfs/logs", 1, 2000, 1, 1, "quiet", null));
    new NodeMetrics(registry)
        .observeHealth(
            () -> new ClusterHealth(List.of(), null, List.of(), all, List.of()), ALL_VISIBLE);

    assertThat(registry.scrape())
        .contains(
            "regionfs_persist_failing{directory=\"/ck\"} 1.0",
            "regionfs_persist_failing{directory=\"/logs\"} 0.0",
            "regionfs_persist_generation_timestamp_seconds{directory=\"/ck\"} 4.0")
        .doesNotContain("secret");
    registry.close();
  }

  @Test
  void requestsAreAHistogramForPrometheus() {
    PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    RequestCounts requests = new RequestCounts();
    new NodeMetrics(registry).observe(requests);
    requests.served(Opcode.READ, 3_000);
    requests.served(Opcode.READ, 60_000_000_000L);
    assertThat(registry.scrape())
        .contains("# TYPE regionfs_requests_seconds histogram")
        .contains("regionfs_requests_seconds_bucket{kind=\"read\",le=\"2.0E-6\"} 0")
        .contains("regionfs_requests_seconds_bucket{kind=\"read\",le=\"4.0E-6\"} 1")
        .contains("regionfs_requests_seconds_bucket{kind=\"read\",le=\"+Inf\"} 2")
        .contains("regionfs_requests_seconds_sum{kind=\"read\"} 60.000003")
        .contains("regionfs_requests_seconds_count{kind=\"write\"} 0")
        .doesNotContain("mkdir");
    registry.close();
  }
}
