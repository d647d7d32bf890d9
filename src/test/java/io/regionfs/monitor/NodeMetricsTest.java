package io.regionfs.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.regionfs.fuse.activity.RequestCounts;
import io.regionfs.fuse.protocol.Opcode;
import org.junit.jupiter.api.Test;

class NodeMetricsTest {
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
