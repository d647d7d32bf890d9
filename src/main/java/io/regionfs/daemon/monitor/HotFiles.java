package io.regionfs.daemon.monitor;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.NodeId;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.ActivityQuery;
import io.regionfs.proto.FileUse;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Finds the busiest files of the cluster, and the hosts that have their bytes. */
record HotFiles(ClusterActivity cluster, KnownPeers peers) {
  private static final int REQUEST_BYTES = 4096;

  private record Used(String host, FileUse file) {
    double weight() {
      return weightOf(file);
    }
  }

  static double weightOf(FileUse file) {
    return (file.getReads() + file.getWrites() + file.getOpens()) * REQUEST_BYTES
        + file.getReadBytes()
        + file.getWrittenBytes();
  }

  /**
   * @param askService false if it is known to be away
   */
  List<ActivityReply.FileUse> of(List<ClusterActivity.Host> hosts, int most, boolean askService) {
    List<Used> all = new ArrayList<>();
    for (ClusterActivity.Host host : hosts) {
      if (host.activity() != null) {
        host.activity().getBusiestList().forEach(f -> all.add(new Used(host.node().name(), f)));
      }
    }
    List<Used> busiest =
        all.stream()
            .sorted(Comparator.comparingDouble(Used::weight).reversed())
            .limit(most)
            .toList();
    List<Long> inodes = busiest.stream().map(used -> used.file.getInode()).distinct().toList();
    List<Attributes> files =
        askService && !inodes.isEmpty()
            ? peers.listOrNothing(service -> service.committedAttributes(inodes))
            : List.of();
    Map<Long, List<String>> stored = storedAt(files, hosts);
    Map<Long, List<String>> cached = cachedAt(files, hosts);
    return busiest.stream().map(used -> use(used, stored, cached)).toList();
  }

  private static Map<Long, List<String>> storedAt(
      List<Attributes> files, List<ClusterActivity.Host> hosts) {
    Map<NodeId, String> names = new HashMap<>();
    hosts.forEach(host -> names.put(host.node().id(), host.node().name()));
    Map<Long, List<String>> stored = new HashMap<>();
    for (Attributes file : files) {
      stored.put(
          file.inode().value(),
          file.layout().parts().stream()
              .flatMap(part -> part.upToDate().stream())
              .map(names::get)
              .filter(Objects::nonNull)
              .toList());
    }
    return stored;
  }

  /** Asks the hosts that have any cached copy. */
  private Map<Long, List<String>> cachedAt(
      List<Attributes> files, List<ClusterActivity.Host> hosts) {
    List<Long> sealed =
        files.stream().filter(Attributes::isSealed).map(file -> file.inode().value()).toList();
    Map<Long, List<String>> cached = new HashMap<>();
    if (sealed.isEmpty()) {
      return cached;
    }
    List<ClusterNode> holders =
        hosts.stream()
            .filter(host ->
                host.activity() != null && host.activity().getCachedReplicas().getFiles() > 0)
            .map(ClusterActivity.Host::node)
            .toList();
    for (ClusterActivity.Host host :
        cluster.askSome(holders, ActivityQuery.newBuilder().addAllCachedOf(sealed).build())) {
      if (host.activity() != null) {
        host.activity()
            .getCachedList()
            .forEach(inode ->
                cached.computeIfAbsent(inode, key -> new ArrayList<>()).add(host.node().name()));
      }
    }
    return cached;
  }

  private static ActivityReply.FileUse use(
      Used used, Map<Long, List<String>> stored, Map<Long, List<String>> cached) {
    FileUse file = used.file;
    return new ActivityReply.FileUse(
        used.host,
        file.getInode(),
        ActivityReport.path(file.getPath()),
        ActivityReport.tenths(file.getReads()),
        ActivityReport.tenths(file.getWrites()),
        (long) file.getReadBytes(),
        (long) file.getWrittenBytes(),
        ActivityReport.tenths(file.getOpens()),
        stored.getOrDefault(file.getInode(), List.of()),
        cached.getOrDefault(file.getInode(), List.of()));
  }
}
