package io.regionfs.daemon;

import io.regionfs.auth.ClusterSecret;
import io.regionfs.client.Addresses;
import io.regionfs.client.Transports;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.fuse.cache.PageCache;
import io.regionfs.meta.Membership;
import io.regionfs.monitor.ActivityReport;
import io.regionfs.monitor.ClusterHealth;
import io.regionfs.monitor.FabricReport;
import io.regionfs.monitor.HurtFiles;
import io.regionfs.monitor.MetadataReport;
import io.regionfs.monitor.Troubles;
import io.regionfs.replication.PendingResyncs;
import io.regionfs.replication.Replicator;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentStatus;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Builds the status of a node and its cluster. The node's own part never waits. For the cluster's
 * part, the metadata service is asked; if it does not answer, the report says so.
 */
final class StatusReport {
  private final NodeParts parts;
  private final ActivityReport cluster;
  private final MetadataReport metadata;
  private final FabricReport fabric;
  private final RunningMounts.Entry entry;
  private final Membership membership;
  private final LentMemory lent;

  StatusReport(NodeParts parts, ActivityReport cluster, MetadataReport metadata) {
    Transports transports = parts.session().transports();
    this.parts = parts;
    this.cluster = cluster;
    this.metadata = metadata;
    this.fabric =
        new FabricReport(
            transports.fabric(),
            transports.selection().isEncrypted(),
            parts.ports().memory(),
            parts.directory().options(),
            parts.directory().hugePages());
    this.entry = parts.entry();
    this.membership = parts.session().membership();
    this.lent = parts.lent();
  }

  Map<String, @Nullable Object> now() {
    Map<String, @Nullable Object> status = new LinkedHashMap<>();
    LentStatus memory = lent.status();
    Map<String, @Nullable Object> node = node();
    status.put("node", node);
    status.put("fabric", fabric.now());
    Map<String, @Nullable Object> capacity = new LinkedHashMap<>();
    capacity.put("ownBytes", entry.lentBytes());
    capacity.put("ownUsedBytes", memory.allocatedBytes());
    status.put("capacity", capacity);
    status.put("regions", regions(memory));
    Map<String, @Nullable Object> copies = copies();
    status.put("copies", copies);
    status.put("homeCalls", homeCalls());
    status.put("pageCache", pageCache());
    Map<String, @Nullable Object> service = new LinkedHashMap<>();
    service.put("clusterId", membership.clusterId());
    service.put("embedded", entry.ownsCluster());
    metadata.addTo(service, status, capacity);
    status.put("metadata", service);
    ClusterHealth health = cluster.health(service, List.of(membership.node()));
    health.addTo(status);
    node.put("trouble", ownTrouble(health));
    copies.put("onlyHere", onlyHere(health));
    return status;
  }

  private String ownTrouble(ClusterHealth health) {
    return health.troubles().stream()
        .filter(trouble -> trouble.host().equals(parts.session().name()))
        .map(Troubles.Trouble::text)
        .collect(Collectors.joining("; "));
  }

  /**
   * How many files cannot be read without this host. Only the home knows the newest files of its
   * delegated directories, and only the cluster knows the copies here that have lost their home.
   */
  private long onlyHere(ClusterHealth health) {
    int own = lent.status().regions() - parts.replicator().copiedRegionCount();
    HurtFiles files = health.files();
    return Math.max(own, files == null ? 0 : files.onlyAt(membership.node()));
  }

  private Map<String, @Nullable Object> copies() {
    Replicator keeper = parts.replicator();
    PendingResyncs repairs = keeper.repairs();
    Map<String, @Nullable Object> copies = new LinkedHashMap<>();
    copies.put("held", keeper.heldCopyCount());
    copies.put("copiedFiles", keeper.copiedRegionCount());
    copies.put("incompleteFiles", repairs.regions());
    copies.put("missingBytes", repairs.bytes());
    return copies;
  }

  private Map<String, @Nullable Object> node() {
    Ports ports = parts.ports();
    ClusterSecret secret = parts.session().transports().secret();
    Map<String, @Nullable Object> node = new LinkedHashMap<>();
    node.put("id", membership.node().value());
    node.put("name", parts.session().name());
    node.put("pid", entry.pid());
    node.put("mountPoint", entry.mountPoint().toString());
    node.put("stateDirectory", entry.stateDirectory().toString());
    node.put("memoryDirectory", entry.memoryDirectory().toString());
    node.put("rpcAddress", Addresses.text(ports.calls().address()));
    node.put("dataAddress", Addresses.text(ports.memory().address()));
    node.put("secret", secret.isPresent());
    node.put("openToAll", OpenPorts.areAt(ports.calls().address().getAddress(), secret));
    node.put("fuseThreads", parts.mount().threads());
    node.put("transport", parts.mount().transport().toString());
    node.put("filesAtHome", parts.directory().passThroughText(parts.fileSystem().passesThrough()));
    return node;
  }

  private Map<String, @Nullable Object> pageCache() {
    PageCache.Counts counts = parts.mount().pageCache();
    Map<String, @Nullable Object> cache = new LinkedHashMap<>();
    cache.put("enabled", counts.enabled());
    cache.put("hits", counts.hits());
    cache.put("misses", counts.misses());
    cache.put("recalls", counts.recalls());
    return cache;
  }

  private static Map<String, @Nullable Object> regions(LentStatus memory) {
    Map<String, @Nullable Object> regions = new LinkedHashMap<>();
    regions.put("own", memory.regions());
    regions.put("generation", Long.toHexString(memory.generation()));
    regions.put("exposures", memory.exposures());
    regions.put("pinnedBytes", memory.pinnedBytes());
    regions.put("mappings", memory.mappings());
    return regions;
  }

  /**
   * The calls that this home has answered, by kind and in total. One-sided reads and writes are not
   * calls, so they are not counted.
   */
  private Map<String, @Nullable Object> homeCalls() {
    Map<String, Long> counts = parts.home().callCounts();
    Map<String, @Nullable Object> calls = new LinkedHashMap<>(counts);
    calls.put("total", counts.values().stream().mapToLong(Long::longValue).sum());
    return calls;
  }
}
