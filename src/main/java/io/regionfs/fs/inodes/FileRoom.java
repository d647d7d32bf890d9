package io.regionfs.fs.inodes;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Finds the memory for the holes of one open file, before a program fills them through a mapping.
 * The kernel would end a program with SIGBUS if the file has passthrough and its home is full. Safe
 * for use by many threads.
 */
public final class FileRoom {
  private final InodeId id;
  private final Regions regions;
  private final PassthroughPolicy policy;

  /** The largest size for which room was sought. */
  private final AtomicLong soughtFor = new AtomicLong();

  private final AtomicBoolean prepared = new AtomicBoolean();
  private volatile boolean lacksRoom;
  private volatile boolean mayBeFilled;

  FileRoom(InodeId id, Regions regions, PassthroughPolicy policy) {
    this.id = id;
    this.regions = regions;
    this.policy = policy;
  }

  /** Whether the holes need other hosts. Those that exceed the cluster are meant to stay holes. */
  boolean outgrowsHome(RegionStat file) {
    return regions.fitsOnlyWithOtherHosts(file.size() - file.allocatedBytes());
  }

  /** The file was opened in the only way that allows stores through a mapping. */
  public void onOpenedToReadAndWrite() {
    mayBeFilled = true;
  }

  /** The node has learned the size of a file with passthrough. */
  public void onPassedSize(long size, long allocatedBytes) {
    if (mayBeFilled && soughtFor.getAndAccumulate(size, Math::max) < size) {
      var _ = tryMakeRoom(size - allocatedBytes);
    }
  }

  /** For a file with passthrough. Returns whether other files have made the room. */
  public boolean tryMakeRoom(long bytes) {
    if (!regions.fitsOnlyWithOtherHosts(bytes)) {
      return false;
    }
    boolean made = regions.makeRoomHere(bytes);
    lacksRoom = !made;
    if (!made) {
      policy.warnOfOutgrowing(id);
    }
    return made;
  }

  /** The home has refused memory to a file with passthrough, or may have. */
  void onRefused() {
    policy.full();
    if (lacksRoom) {
      policy.onOutgrown(id);
    }
  }

  /** For a file without passthrough. */
  public void beforeWriteBack(Region region) {
    if (!prepared.get() && prepared.compareAndSet(false, true)) {
      region.prepareToFill();
    }
  }

  void onLastClose() {
    soughtFor.set(0);
    prepared.set(false);
    lacksRoom = false;
    mayBeFilled = false;
  }
}
