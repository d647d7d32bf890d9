package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.disk.DiskCache;
import io.regionfs.memory.OriginReader;
import io.regionfs.memory.Regions;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.MetadataClient;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a node that the cache borrows.
 *
 * @param regions all of the cluster, as programs reach them
 * @param peers other hosts, over connections of their own; it gives up after a few seconds
 * @param lends false on a read-only host, which keeps no copies
 * @param disk null if this host keeps no pieces on a disk
 */
public record CacheHost(
    NodeId self,
    MetadataClient metadata,
    LentMemory memory,
    CachedCopies cached,
    Replicator replicator,
    Regions regions,
    RemoteRegions peers,
    OriginReader origins,
    boolean lends,
    @Nullable DiskCache disk) {
  Environment environment() {
    return memory.environment();
  }

  /** Whether this host has a region with all of the file, which programs use as they would one. */
  boolean needsNoCopy(Attributes file) {
    LentRegion region = isOnlyPrimary(file) ? memory.findOrNull(file.inode()) : null;
    try {
      return region != null && region.mayPassThrough();
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      return true; // the service does not say whether a quota limits the file: the region will do
    }
  }

  /** The hosts with their memory, which decide on trackers and keepers. */
  Map<NodeId, Long> lenders() {
    Map<NodeId, Long> all = new HashMap<>();
    for (ClusterNode node : metadata.steadyNodes()) {
      if (node.isLender()) {
        all.put(node.id(), node.capacityBytes());
      }
    }
    return all;
  }

  boolean isOnlyPrimary(Attributes file) {
    return file.home().equals(self) && !file.layout().hasSeveralParts();
  }

  /** The top directory of the cache of a file with an origin. May wait for the metadata service. */
  InodeId cacheOf(InodeId file) {
    CachedCopy copy = cached.find(file);
    InodeId known = copy == null ? null : copy.cache();
    return known != null ? known : origins.cacheOf(file);
  }
}
