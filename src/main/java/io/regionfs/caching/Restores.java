package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.Regions;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.LocalRegion;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.InodeList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes this host the home of sealed files that their own hosts have lost. It links the cached copy
 * to a region first, or else copies it into spare memory, and changes the layout afterwards. Safe
 * for use by many threads.
 *
 * <pre>
 * whole     -> last copy  the file's hosts have ended, or lack its bytes; it is not evicted now
 * last copy -> whole      the hosts are back with the bytes
 * last copy -> region     no host with a lower number restores it, and the service takes the layout;
 *                         after an orderly unmount of its hosts, only once a reader has asked
 * last copy -> failed     the audit tries again; other hosts do not leave the file to this one
 * </pre>
 */
final class Restores {
  private static final Logger LOG = LoggerFactory.getLogger(Restores.class);

  /** Larger files are copied one at a time, because their memory is taken twice meanwhile. */
  private static final long LARGE_BYTES = 16 << 20;

  private final NodeId self;
  private final MetadataClient metadata;
  private final LentMemory memory;
  private final CachedCopies cached;
  private final Replicator replicator;
  private final Regions regions;
  private final Peers peers;
  private final Departures departures;
  private final Lock large;

  /** This host tries these again, but nobody should wait for that. */
  private final Set<CachedCopy> failed = weakSet();

  /** Somebody waits for these files. */
  private final Set<CachedCopy> demanded = weakSet();

  Restores(CacheHost host, Peers peers, Departures departures) {
    this.large = host.environment().newLock();
    this.departures = departures;
    this.self = host.self();
    this.metadata = host.metadata();
    this.memory = host.memory();
    this.cached = host.cached();
    this.replicator = host.replicator();
    this.regions = host.regions();
    this.peers = peers;
  }

  private static Set<CachedCopy> weakSet() {
    return Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));
  }

  /** Those of the files of which a host has no bytes. All of them if it has ended. */
  List<InodeId> missingAt(NodeId host, List<InodeId> inodes) {
    if (!metadata.isAlive(host)) {
      return inodes;
    }
    return peers
        .regions()
        .findMissing(inodes, host, NodeId.NONE)
        .getMissing()
        .getInodesList()
        .stream()
        .map(InodeId::new)
        .toList();
  }

  boolean isLost(Attributes file) {
    return lostPart(file) != null;
  }

  /** A part that neither its primary nor a backup in sync can serve; null if there is none. */
  private @Nullable ReplicaSet lostPart(Attributes file) {
    for (ReplicaSet part : file.layout().parts()) {
      if (part.upToDate().stream()
          .noneMatch(host -> missingAt(host, List.of(file.inode())).isEmpty())) {
        return part;
      }
    }
    return null;
  }

  void demand(CachedCopy copy) {
    demanded.add(copy);
  }

  /** Returns whether somebody has asked for the file since the last call. */
  boolean takeDemand(CachedCopy copy) {
    return demanded.remove(copy);
  }

  /** Whether a lost file is left to its hosts, which were only unmounted. Its copies serve it. */
  boolean awaitsHosts(CachedCopy copy) {
    List<ReplicaSet> away =
        copy.file().layout().parts().stream()
            .filter(part -> part.upToDate().stream().noneMatch(metadata::isAlive))
            .toList();
    return !away.isEmpty()
        && away.stream()
            .allMatch(part -> part.upToDate().stream().anyMatch(departures::isExpectedBack));
  }

  boolean hasFailed(CachedCopy copy) {
    return failed.contains(copy);
  }

  /** Of several hosts with a whole copy, the one with the lowest number restores the file. */
  List<CachedCopy> leftToThisHost(Collection<CachedCopy> lost) {
    Map<Long, CachedCopy> left = new HashMap<>();
    lost.forEach(copy -> left.put(copy.inode().value(), copy));
    for (NodeId host : peers.living()) {
      if (host.value() < self.value()) {
        peers.inBatches(
            host,
            List.copyOf(left.keySet()),
            some ->
                peers
                    .ask(
                        host,
                        CacheCall.newBuilder()
                            .setRestore(InodeList.newBuilder().addAllInodes(some)))
                    .getInodesList()
                    .forEach(left::remove));
      }
    }
    return List.copyOf(left.values());
  }

  /**
   * @param copy is whole, and held as the last copy
   */
  void restore(CachedCopy copy) {
    boolean alone = copy.bytes() > LARGE_BYTES;
    if (alone) {
      large.lock();
    }
    try {
      restoreIfLost(copy);
    } catch (FsException e) {
      boolean overtaken = e.errno() == Errno.ESTALE || e.errno() == Errno.ENOENT;
      if (!overtaken && failed.add(copy)) {
        LOG.warn(
            "File {} is lost but for cached copies, and this host cannot become its home yet: {}",
            copy.inode(),
            e.getMessage());
      }
    } finally {
      if (alone) {
        large.unlock();
      }
    }
  }

  private void restoreIfLost(CachedCopy copy) {
    Attributes file = metadata.attributes(copy.inode());
    ReplicaSet lost = lostPart(file);
    if (lost == null) {
      return;
    }
    boolean hostAlive = lost.upToDate().stream().anyMatch(metadata::isAlive);
    LentRegion own = memory.findOrNull(file.inode());
    boolean links = own == null && cached.canLink(copy);
    if (!links) {
      cached.requireSpare(file.allocatedBytes() - (own == null ? 0 : own.slot().allocatedBytes()));
    }
    Consumer<LentRegion> claim =
        region -> {
          if (links) {
            cached.link(copy, region);
          } else {
            region.fillFromSpare(file.allocatedBytes());
            SparseCopy.copy(copy, file, new LocalRegion(region), regions);
          }
          region.changes().setModified(file.mtime());
          metadata.restore(file.inode(), file.layout(), self, hostAlive);
        };
    cached.replaceByRegion(copy, links, () -> becomeHome(file, claim));
    failed.remove(copy);
    LOG.info("This host has restored file {} from its cached copy", file.inode());
  }

  private void becomeHome(Attributes file, Consumer<LentRegion> claim) {
    switch (file.layout().roleOf(self)) {
      case NONE -> replicator.restore(file, claim);
      case PRIMARY -> {
        // Its own part gets the bytes of the others. That harms nothing if the service refuses.
        LentRegion own = memory.find(file.inode());
        memory.mergeParts(own, () -> claim.accept(own));
      }
      case IN_SYNC, SYNCING ->
          throw new FsException(Errno.EBUSY, "it has a backup of a part of the file");
    }
  }
}
