package io.regionfs.daemon.monitor;

import io.regionfs.daemon.admin.CacheUse;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.proto.Activity;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.EvictingDirectory;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.ListedCache;
import io.regionfs.proto.ReplicaCounts;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** Sums up the caches of the cluster. What the service or a host does not tell is left out. */
record CacheReport(KnownPeers peers) {
  /**
   * @param counts null if the service is known to be away
   */
  List<CacheUse> of(List<ClusterActivity.Host> hosts, @Nullable FileGroups counts) {
    List<Activity> answers =
        hosts.stream().map(ClusterActivity.Host::activity).filter(Objects::nonNull).toList();
    List<CacheUse> caches = new ArrayList<>();
    CacheUse replicas = replicas(answers.stream().map(Activity::getCachedReplicas).toList());
    if (replicas.files() + replicas.hits() + replicas.misses() > 0) {
      caches.add(replicas);
    }
    if (counts != null && counts.hasCaches()) {
      counts.getCaches().getCachesList().forEach(one -> caches.add(origin(one, answers)));
      counts.getEvicting().getDirectoriesList().forEach(one -> caches.add(evicting(one)));
    } else if (counts != null) {
      peers.listOrNothing(MetadataClient::caches).forEach(one -> caches.add(origin(one, answers)));
      peers
          .listOrNothing(MetadataClient::evictingDirectories)
          .forEach(one -> caches.add(evicting(one)));
    }
    return caches;
  }

  private static CacheUse replicas(List<ReplicaCounts> hosts) {
    return new CacheUse(
        CacheUse.REPLICAS,
        null,
        sum(hosts, ReplicaCounts::getFiles),
        sum(hosts, ReplicaCounts::getBytes),
        sum(hosts, ReplicaCounts::getHits),
        sum(hosts, ReplicaCounts::getMisses),
        sum(hosts, ReplicaCounts::getEvictions),
        null,
        null);
  }

  private static CacheUse origin(ListedCache cache, List<Activity> answers) {
    List<CacheCounts> hosts =
        answers.stream()
            .map(host ->
                host.getOriginsOrDefault(cache.getDirectory(), CacheCounts.getDefaultInstance()))
            .toList();
    long misses = sum(hosts, CacheCounts::getMisses);
    long onDisk = sum(hosts, CacheCounts::getDiskBytes);
    long fromDisk = sum(hosts, CacheCounts::getDiskReadBytes);
    return new CacheUse(
        CacheUse.ORIGIN,
        cache.getPath().toStringUtf8(),
        cache.getRecord().getFiles(),
        sum(hosts, CacheCounts::getCachedBytes),
        Math.max(0, sum(hosts, CacheCounts::getOpens) - misses),
        misses,
        null,
        null,
        null,
        sum(hosts, CacheCounts::getLoadedBytes),
        sum(hosts, CacheCounts::getOpenedBytes),
        sum(hosts, CacheCounts::getReadBytes),
        onDisk + fromDisk == 0 ? null : onDisk,
        onDisk + fromDisk == 0 ? null : fromDisk);
  }

  private static CacheUse evicting(EvictingDirectory directory) {
    return new CacheUse(
        CacheUse.EVICTING,
        directory.getPath().toStringUtf8(),
        directory.getFiles(),
        directory.getBytes(),
        directory.getHits(),
        directory.getMisses(),
        directory.getEvicted(),
        directory.getExpired(),
        directory.getLost());
  }

  private static <T> long sum(List<T> hosts, ToLongFunction<T> count) {
    return hosts.stream().mapToLong(count).sum();
  }
}
