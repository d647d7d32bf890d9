package io.regionfs.daemon;

import io.regionfs.client.Addresses;
import io.regionfs.client.Transports;
import io.regionfs.daemon.admin.MissingFeature;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.admin.UnavailablePath;
import io.regionfs.daemon.monitor.ActivityReport;
import io.regionfs.daemon.monitor.ClusterHealth;
import io.regionfs.daemon.monitor.FabricReport;
import io.regionfs.daemon.monitor.HurtFiles;
import io.regionfs.daemon.monitor.MetadataReport;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.fs.fuse.cache.pages.PageCache;
import io.regionfs.memory.replication.PendingResyncs;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentStatus;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.client.Membership;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.proto.BlockedPath;
import io.regionfs.proto.BlockedPaths;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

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
            parts.isEncrypted(),
            parts.ports().memory(),
            parts.directory().options(),
            parts.directory().hugePages());
    this.entry = parts.entry();
    this.membership = parts.session().membership();
    this.lent = parts.lent();
  }

  NodeStatus now() {
    LentStatus memory = lent.status();
    MetadataReport.Answer answer = metadata.ask(membership.clusterId(), entry.ownsCluster());
    Metadata.Space space = answer.space();
    ClusterHealth health = cluster.health(answer.service(), List.of(membership.node()));
    PageCache.Counts cache = parts.mount().pageCache();
    BlockedPaths blocked = cluster.blockedPaths(health);
    return new NodeStatus(
        node(health),
        fabric.now(),
        new NodeStatus.Capacity(
            entry.lentBytes(),
            memory.allocatedBytes(),
            space == null ? null : space.capacityBytes(),
            space == null ? null : space.usedBytes()),
        new NodeStatus.Regions(
            memory.regions(),
            Long.toHexString(memory.generation()),
            memory.exposures(),
            memory.pinnedBytes(),
            memory.mappings()),
        copies(health),
        homeCalls(),
        new NodeStatus.PageCache(cache.enabled(), cache.hits(), cache.misses(), cache.recalls()),
        parts.restarts().status(),
        health.caches(),
        health.persisted(),
        health.hotFiles(),
        answer.nodes(),
        answer.service(),
        health.hurtFiles(),
        health.troubles(),
        blocked.getPathsList().stream().map(this::inMount).toList(),
        blocked.getOmitted());
  }

  private UnavailablePath inMount(BlockedPath blocked) {
    String path = blocked.getPath().toStringUtf8();
    return new UnavailablePath(
        entry.mountPoint() + (path.equals("/") ? "" : path), blocked.getHost());
  }

  private String ownTrouble(ClusterHealth health) {
    return health.troubles().stream()
        .filter(trouble -> trouble.host().equals(parts.session().name()))
        .map(NodeStatus.Trouble::text)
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

  private NodeStatus.Copies copies(ClusterHealth health) {
    Replicator replicator = parts.replicator();
    PendingResyncs repairs = replicator.repairs();
    return new NodeStatus.Copies(
        replicator.heldCopyCount(),
        replicator.copiedRegionCount(),
        repairs.regions(),
        repairs.bytes(),
        onlyHere(health));
  }

  private NodeStatus.Node node(ClusterHealth health) {
    Ports ports = parts.ports();
    ClusterSecret secret = parts.secret();
    return new NodeStatus.Node(
        membership.node().value(),
        parts.session().name(),
        entry.pid(),
        entry.mountPoint().toString(),
        entry.stateDirectory().toString(),
        entry.memoryDirectory().toString(),
        Addresses.text(ports.calls().address()),
        Addresses.text(ports.memory().address()),
        secret.isPresent(),
        !secret.isPresent(),
        parts.mount().threads(),
        parts.mount().transport().toString(),
        parts.fileSystem().passesOnlySealedThrough()
            ? "by the daemon, unless they are sealed: -o volumes"
            : parts.directory().passThroughText(parts.fileSystem().passesThrough()),
        JitCompiler.ofThisProcess(),
        MissingFeature.allOf(parts.mount().features()),
        ownTrouble(health));
  }

  private Map<String, Long> homeCalls() {
    Map<String, Long> counts = parts.home().callCounts();
    Map<String, Long> calls = new LinkedHashMap<>(counts);
    calls.put("total", counts.values().stream().mapToLong(Long::longValue).sum());
    return calls;
  }
}
