package io.regionfs.memory.parts;

import static io.regionfs.memory.parts.Parts.FIRST;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.memory.Region;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Keeps the operations of broken turns away from the parts of a file. The fence is the version of
 * the layout, which all these operations carry, and on which their keys depend:
 *
 * <ol>
 *   <li>Whoever gets the turn after a broken one raises the version at the metadata service, and
 *       has the first part refuse older ones.
 *   <li>The first part names that version with every later turn.
 *   <li>The holder has each other part refuse older versions before the file grows there.
 * </ol>
 *
 * <p>So a part whose host is lost stops only the changes that need it. Safe for use by many
 * threads.
 */
final class TurnFences {
  private final InodeId inode;
  private final Parts parts;
  private final ClusterRegions regions;

  /** For each part, the version before which it is known to refuse all. */
  private final AtomicLongArray inForce;

  TurnFences(InodeId inode, Parts parts, ClusterRegions regions) {
    this.inode = inode;
    this.parts = parts;
    this.regions = regions;
    this.inForce = new AtomicLongArray(parts.count());
  }

  /** Ends all earlier turns. The caller has the turn, and cannot use it any more either. */
  long raise() {
    regions.metadata().sync(); // the file may be new in a delegated directory
    Layout now = regions.metadata().attributes(inode).layout();
    long version = regions.raiseVersion(inode, now).version();
    ensure(FIRST, version);
    return version;
  }

  /** What makes the caller begin again, under this version or a later one. */
  NotPrimaryException outdatedBy(long version) {
    return new NotPrimaryException(inode, version);
  }

  /** Has a part refuse all older versions, unless it is known to. */
  void ensure(int part, long version) {
    if (inForce.get(part) < version) {
      parts.change(part, region -> fence(region, version));
      inForce.accumulateAndGet(part, version, Math::max);
    }
  }

  private static void fence(Region part, long version) {
    try {
      part.refuseLayoutsBefore(version);
    } catch (FsException e) {
      throw e.errno() == Errno.EBUSY ? new FsException(Errno.EAGAIN, e.detail(), e) : e;
    }
  }
}
