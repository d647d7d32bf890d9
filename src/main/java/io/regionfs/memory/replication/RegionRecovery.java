package io.regionfs.memory.replication;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.ReplicaRole;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the service about the regions that a former process has left, if they had or wanted backups.
 * The service cannot tell while a file's directory is delegated to an absent host. That must not
 * keep this node from starting, so such a region stays undecided, and is asked about again.
 */
final class RegionRecovery implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RegionRecovery.class);
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private final LentMemory memory;
  private final Replicator replicator;
  private final BackupHosts hosts;
  private final DeferredTask repetition;
  private final Set<LentRegion> undecided = ConcurrentHashMap.newKeySet();
  private final Set<LentRegion> postponed = ConcurrentHashMap.newKeySet();

  /** To be made before this process changes the role of any region. */
  RegionRecovery(LentMemory memory, Replicator replicator, BackupHosts hosts) {
    this.memory = memory;
    this.replicator = replicator;
    this.hosts = hosts;
    this.repetition =
        new DeferredTask(
            memory.environment(), "copy-recovery", () -> memory.forEachRegion(this::repeat));
    memory.forEachRegion((inode, region) -> {
      if (region.role().is(ReplicaRole.UNDECIDED)) {
        undecided.add(region);
      }
    });
  }

  void run() {
    memory.forEachRegion((inode, region) -> {
      try {
        recover(inode, region);
      } catch (FsException e) {
        if (e.errno() != Errno.EIO) {
          throw e;
        }
        LOG.warn("Region {} is recovered later: {}", inode, e.getMessage());
        postpone(region);
      }
    });
  }

  private void postpone(LentRegion region) {
    postponed.add(region);
    repetition.runWithin(PAUSE);
  }

  private void repeat(InodeId inode, LentRegion region) {
    try {
      if (postponed.remove(region)) {
        recover(inode, region);
      }
    } catch (FsException e) {
      LOG.debug("region {} is not recovered yet: {}", inode, e.getMessage());
      postpone(region);
    }
  }

  private void recover(InodeId inode, LentRegion region) {
    try {
      if (undecided.contains(region)) {
        decide(region, hosts.steps().fenceFormerProcess(inode));
      } else if (region.slot().wantsCopies()) {
        replicator.learnWanted(inode);
      }
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      if (undecided.contains(region)) { // otherwise the service may not know the file yet
        memory.abandon(inode, region, NotPrimaryException.UNKNOWN);
      }
    }
    undecided.remove(region);
  }

  private void decide(LentRegion region, Attributes file) {
    long version = file.layout().version();
    switch (file.layout().roleOf(hosts.homes().self())) {
      case PRIMARY -> replicator.serve(region, file, false);
      case IN_SYNC -> {
        memory.demote(file.inode(), region, version);
        replicator.watch();
      }
      case SYNCING, NONE -> memory.abandon(file.inode(), region, version);
    }
  }

  @Override
  public void close() {
    repetition.close();
  }
}
