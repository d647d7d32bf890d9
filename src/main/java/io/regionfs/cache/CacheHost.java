package io.regionfs.cache;

import io.regionfs.cache.copies.CachedCopies;
import io.regionfs.cache.copies.CachedCopy;
import io.regionfs.cache.disk.DiskCache;
import io.regionfs.data.Origins;
import io.regionfs.data.Regions;
import io.regionfs.data.remote.RemoteRegions;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.client.MetadataClient;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.replication.Replicator;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentRegion;
import io.regionfs.threads.Environment;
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
    Origins origins,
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
