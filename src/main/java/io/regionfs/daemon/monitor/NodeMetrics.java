package io.regionfs.daemon.monitor;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.fs.fuse.FuseMount;
import io.regionfs.fs.fuse.activity.Latencies;
import io.regionfs.fs.fuse.activity.RequestCounts;
import io.regionfs.memory.ByteCounts;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentStatus;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import java.time.Duration;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/** The metrics of a node, {@code regionfs_…}. They are read when Prometheus asks. */
public final class NodeMetrics {
  private static final String PREFIX = "regionfs.";
  private static final Duration HEALTH_FRESH = Duration.ofMillis(500);
  private static final double MICROS = 1e6;
  private static final double[] BOUNDS = bounds();

  private final MeterRegistry registry;

  public NodeMetrics(MeterRegistry registry) {
    this.registry = registry;
  }

  private static double[] bounds() {
    double[] bounds = new double[Latencies.BOUNDS + 1];
    for (int i = 0; i < Latencies.BOUNDS; i++) {
      bounds[i] = Latencies.boundMicros(i) / MICROS;
    }
    bounds[Latencies.BOUNDS] = Double.POSITIVE_INFINITY;
    return bounds;
  }

  public void observe(String name, Membership joined) {
    gauge("node", "1, with the name and ID of the daemon", joined, j -> 1, tags(name, joined));
    counter(
        "lease.renewals.missed",
        "Renewals of the daemon's lease that were not answered in time",
        joined,
        Membership::missedRenewals);
    counter(
        "lease.losses", "How often the daemon's lease has expired", joined, Membership::lostLeases);
  }

  /**
   * @param source asks the whole cluster, once for all metrics of a scrape
   */
  public void observeHealth(Supplier<ClusterHealth> source, DirectoryLabels labels) {
    Supplier<ClusterHealth> labelled =
        () -> {
          ClusterHealth found = source.get();
          labels.update(found);
          return found;
        };
    RenewedValue<ClusterHealth> health =
        new RenewedValue<>(
            labelled,
            HEALTH_FRESH,
            System::nanoTime,
            task -> DaemonThreads.execute(task, "health"));
    gauge(
        "trouble",
        "1 if 'regionfs status' shows a problem",
        health,
        h -> h.get().troubles().isEmpty() ? 0 : 1);
    ClusterHealth.COUNTED.forEach((state, kind) ->
        gauge(
            "hurt.files",
            "Files of the cluster that lack a replica, wait for a host, or are lost",
            health,
            h -> total(h.get().files(), kind),
            Tags.of("state", state)));
    if (registry instanceof PrometheusMeterRegistry prometheus) {
      prometheus.getPrometheusRegistry().register(new CacheMetrics(health::get, labels));
      prometheus.getPrometheusRegistry().register(new PersistMetrics(health::get, labels));
    }
  }

  private static double total(@Nullable HurtFiles files, FileHealth kind) {
    return files == null ? Double.NaN : files.total(kind);
  }

  private static Tags tags(String name, Membership joined) {
    return Tags.of("name", name, "id", joined.node().toString());
  }

  public void observe(MountRecords records) {
    restarts("planned", records, r -> r.restarts().planned());
    restarts("crash", records, r -> r.restarts().crashes());
  }

  private void restarts(String cause, MountRecords records, ToDoubleFunction<MountRecords> value) {
    FunctionCounter.builder(PREFIX + "restarts", records, value)
        .description("How often another process has taken over the mount")
        .tag("cause", cause)
        .register(registry);
  }

  public void observe(FuseMount mount) {
    observe(mount.activity().requests());
    counter(
        "passthrough.opens",
        "Opened files that the kernel reads and writes itself; these bytes are not counted",
        mount,
        FuseMount::passedOpens);
    gauge(
        "passthrough.files",
        "Open files that the kernel reads and writes itself",
        mount,
        FuseMount::passedFiles);
    counter(
        "page.cache.hits",
        "Opens of other hosts' files that kept the kernel's pages",
        mount,
        m -> m.pageCache().hits());
    counter(
        "page.cache.misses",
        "Cached opens of other hosts' files that began without pages",
        mount,
        m -> m.pageCache().misses());
    counter(
        "page.cache.recalls",
        "Files whose cached pages were lost with their lease",
        mount,
        m -> m.pageCache().recalls());
    counter(
        "ahead.fetches",
        "Pieces of other hosts' files that were fetched by read-ahead",
        mount,
        m -> m.pageCache().fetchesAhead());
    counter(
        "ahead.reads",
        "Read requests that were answered from read-ahead",
        mount,
        m -> m.pageCache().readsFromAhead());
  }

  /** Micrometer cannot take over buckets that are counted already, so this goes around it. */
  public void observe(RequestCounts requests) {
    if (registry instanceof PrometheusMeterRegistry prometheus) {
      prometheus.getPrometheusRegistry().register(() -> histogram(requests));
    }
  }

  private static HistogramSnapshot histogram(RequestCounts requests) {
    HistogramSnapshot.Builder histogram =
        HistogramSnapshot.builder()
            .name("regionfs_requests_seconds")
            .help("Requests of programs by kind, from arrival to answer");
    requests
        .byKind()
        .forEach((kind, latencies) ->
            histogram.dataPoint(
                HistogramDataPointSnapshot.builder()
                    .labels(Labels.of("kind", kind))
                    .classicHistogramBuckets(ClassicHistogramBuckets.of(BOUNDS, latencies.counts()))
                    .sum(latencies.seconds())
                    .build()));
    return histogram.build();
  }

  public void observeDataCalls(LongSupplier count) {
    counter("data.calls", "RPCs for files that this host stores", registry, _ -> count.getAsLong());
  }

  public void observe(LentMemory lent, RemoteTraffic remote, ByteCounts cached) {
    bytes("read", "cached", cached, ByteCounts::readBytes);
    bytes("read", "local", lent.traffic(), ByteCounts::readBytes);
    bytes("written", "local", lent.traffic(), ByteCounts::writtenBytes);
    bytes("read", "one_sided", remote, r -> r.oneSided().readBytes());
    bytes("written", "one_sided", remote, r -> r.oneSided().writtenBytes());
    bytes("read", "call", remote, r -> r.calls().readBytes());
    bytes("written", "call", remote, r -> r.calls().writtenBytes());
    counter(
        "retries",
        "Attempts to use another host's memory that failed and were retried",
        remote,
        r -> r.retries().sum());
    memory("lent", "Memory that this host lends at most", lent, LentStatus::budgetBytes);
    memory("used", "Lent memory that files use", lent, LentStatus::allocatedBytes);
    memory("pinned", "Lent memory that other hosts can reach", lent, LentStatus::pinnedBytes);
    gauge("files", "Files whose memory is this host's", lent, l -> l.status().regions());
  }

  public void observe(CachedCopies cached) {
    gauge("memory.cached.bytes", "Lent memory that cached copies use", cached, CachedCopies::bytes);
  }

  /**
   * @param transfers by the other host; the caller keeps it reachable
   */
  public void observeTransfers(Supplier<Map<NodeId, RemoteTraffic.Bytes>> transfers) {
    counter(
        "transfer.read.bytes",
        "File data that this daemon has read from other hosts",
        transfers,
        t -> t.get().values().stream().mapToLong(RemoteTraffic.Bytes::readBytes).sum());
    counter(
        "transfer.written.bytes",
        "File data that this daemon has written to other hosts",
        transfers,
        t -> t.get().values().stream().mapToLong(RemoteTraffic.Bytes::writtenBytes).sum());
  }

  private <T> void bytes(String direction, String way, T counts, ToDoubleFunction<T> value) {
    FunctionCounter.builder(PREFIX + direction + ".bytes", counts, value)
        .description("Bytes of files that were " + direction + ", by way")
        .tag("way", way)
        .register(registry);
  }

  private void memory(
      String name, String description, LentMemory lent, ToDoubleFunction<LentStatus> value) {
    gauge("memory." + name + ".bytes", description, lent, l -> value.applyAsDouble(l.status()));
  }

  public void observe(MetadataClient metadata, KnownPeers peers) {
    gauge(
        "leased.inodes",
        "Inodes whose attributes or directory entries this daemon has cached under a lease",
        metadata,
        MetadataClient::leasedInodes);
    gauge(
        "cache.lease.age.seconds",
        "How long this daemon has been allowed to cache without a gap; 0 while a renewal is late",
        metadata,
        client -> client.leaseAgeNanos() / 1e9);
    gauge("nodes.up", "Hosts of the cluster that are up", peers, p -> p.count(true));
    gauge("nodes.down", "Hosts of the cluster that are down", peers, p -> p.count(false));
    gauge(
        "metadata.reachable",
        "1 if the metadata service answers this daemon",
        peers,
        p -> p.isServiceReachable() ? 1 : 0);
  }

  private <T> void counter(String name, String description, T of, ToDoubleFunction<T> value) {
    FunctionCounter.builder(PREFIX + name, of, value).description(description).register(registry);
  }

  private <T> void gauge(String name, String description, T of, ToDoubleFunction<T> value) {
    gauge(name, description, of, value, Tags.empty());
  }

  private <T> void gauge(
      String name, String description, T of, ToDoubleFunction<T> value, Tags tags) {
    Gauge.builder(PREFIX + name, of, value)
        .description(description)
        .tags(tags)
        .strongReference(true)
        .register(registry);
  }
}
