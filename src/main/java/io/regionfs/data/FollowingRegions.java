package io.regionfs.data;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.data.FollowingRegion.Place;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.model.Stripes;
import io.regionfs.placement.Placer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All regions of the cluster, also while they move from one home to another. A home that no longer
 * has a region says so (EIO). Then the metadata service knows whether the region has moved, and
 * where to.
 */
public final class FollowingRegions implements Regions {
  private static final Logger LOG = LoggerFactory.getLogger(FollowingRegions.class);

  /**
   * How often homes may refuse an operation that the metadata service names. More than once,
   * because a region may move away and back, and again before the next attempt.
   */
  private static final int MOST_REFUSALS = 4;

  /**
   * How long homes may refuse operations on a region that was there before: it has probably moved,
   * and is not lost. On a busy host, it may have moved again before each attempt.
   */
  private static final long REFUSED_AFTER_USE_NANOS = TimeUnit.SECONDS.toNanos(2);

  private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  private static final int MOST_PAUSES = 10;

  /** How long a home that has ended may take to be replaced by a host with a copy. */
  private static final long REPLACED_NANOS = TimeUnit.SECONDS.toNanos(30);

  private static final long REPLACED_PAUSE_MILLIS = 50;

  private final Regions regions;
  private final Metadata metadata;

  /** The caller closes both. */
  public FollowingRegions(Regions regions, Metadata metadata) {
    this.regions = regions;
    this.metadata = metadata;
  }

  @Override
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed by the result
  public Region open(InodeId inode, NodeId home, boolean mayBeNew) {
    return open(inode, home, mayBeNew, 0);
  }

  /**
   * @param part of a striped file, whose parts have different homes; 0 for other files
   */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed by the result
  private Region open(InodeId inode, NodeId home, boolean mayBeNew, int part) {
    Place place = find(inode, home, part, mayBeNew);
    return new FollowingRegion(inode, part, place, this);
  }

  @Override
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed by the result, or here
  public Region open(InodeId inode, Stripes stripes, boolean mayBeNew) {
    List<Region> parts = new ArrayList<>();
    boolean done = false;
    try {
      for (int part = 0; part < stripes.hosts().size(); part++) {
        parts.add(open(inode, stripes.hosts().get(part), mayBeNew, part));
      }
      done = true;
      return new StripedRegion(stripes.bytes(), parts);
    } finally {
      if (!done) {
        parts.forEach(Region::close);
      }
    }
  }

  /** Which node has a part of a file. */
  private static NodeId homeOf(Attributes file, int part) {
    return part == 0 ? file.home() : file.stripes().hosts().get(part);
  }

  /**
   * Whether a region is lost that its home has refused so often. Pauses before a later attempt.
   *
   * @param used whether any operation has succeeded before
   * @param start when this operation began, by System.nanoTime
   */
  static boolean isLost(int refusals, boolean used, long start) {
    boolean late = used && System.nanoTime() - start > REFUSED_AFTER_USE_NANOS;
    if (refusals >= MOST_REFUSALS && (late || !used)) {
      return true;
    }
    if (refusals > 1) {
      LockSupport.parkNanos(PAUSE_NANOS * Math.min(refusals, MOST_PAUSES));
    }
    return Thread.currentThread().isInterrupted();
  }

  /** Opens a region that exists. */
  Place find(InodeId inode, NodeId lastKnown, int part) {
    return find(inode, lastKnown, part, false);
  }

  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  private Place find(InodeId inode, NodeId lastKnown, int part, boolean mayBeNew) {
    NodeId home = lastKnown;
    for (int refusals = 1; ; refusals++) {
      try {
        NodeId asked = home;
        boolean makes = mayBeNew && home.equals(lastKnown);
        return new Place(home, onceReplaced(inode, () -> regions.open(inode, asked, makes)));
      } catch (FsException e) {
        home = homeAfter(e, inode, home, part);
        if (refusals == MOST_REFUSALS) {
          throw e;
        }
      }
    }
  }

  /**
   * The home of a region now. It can be the same as before, and still have the region: if that has
   * moved away and back.
   *
   * @param failure what the former home has answered; thrown unless the region may have moved
   */
  NodeId homeAfter(FsException failure, InodeId inode, NodeId former, int part) {
    NodeId home = homeAfter(failure, inode, former, part, metadata);
    if (!home.equals(former)) {
      return home;
    }
    for (NodeId copy : metadata.attributes(inode).copies().hosts()) {
      try {
        regions.replaceLost(inode, copy);
        home = homeAfter(failure, inode, former, part, metadata);
        if (!home.equals(former)) {
          return home;
        }
      } catch (FsException e) {
        LOG.debug("node {} does not replace the home of region {}", copy, inode, e);
      }
    }
    return home;
  }

  static NodeId homeAfter(
      FsException failure, InodeId inode, NodeId former, int part, Metadata metadata) {
    if (failure.errno() != Errno.EIO) {
      throw failure;
    }
    long start = System.nanoTime();
    try {
      Attributes file = metadata.attributes(inode);
      while (homeOf(file, part).equals(former) && !metadata.node(former).alive()) {
        if (file.copies().hosts().isEmpty() || System.nanoTime() - start > REPLACED_NANOS) {
          throw failure;
        }
        pause(inode, failure); // one of the hosts that have copies becomes the home
        file = metadata.attributes(inode);
      }
      NodeId now = homeOf(file, part);
      LOG.debug("region {} was at node {} and is at node {} now", inode, former, now);
      return now;
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      if (!e.equals(failure)) {
        failure.addSuppressed(e);
      }
    }
    throw failure;
  }

  /** Repeats what is refused (EAGAIN) while this host replaces the region's former home. */
  private static <T> T onceReplaced(InodeId inode, Supplier<T> call) {
    long start = System.nanoTime();
    while (true) {
      try {
        return call.get();
      } catch (FsException e) {
        if (e.errno() != Errno.EAGAIN || System.nanoTime() - start > REPLACED_NANOS) {
          throw e;
        }
        pause(inode, e);
      }
    }
  }

  private static void pause(InodeId inode, FsException why) {
    try {
      Thread.sleep(REPLACED_PAUSE_MILLIS);
    } catch (InterruptedException e) {
      why.addSuppressed(e);
      throw new FsException(Errno.EINTR, "interrupted while region " + inode + " has no home", why);
    }
  }

  /**
   * Moves a region to the emptiest host that has room for it.
   *
   * @param needed for how many bytes more
   * @param full what its home has answered; thrown if there is no such host
   * @return its home now
   */
  NodeId makeRoom(InodeId inode, NodeId home, long needed, FsException full) {
    try {
      long held = regions.stat(inode, home).allocatedBytes();
      Layout layout = metadata.attributes(inode).layout();
      NodeId to =
          Placer.among(metadata.recentNodes())
              .forGrowth(layout, Math.max(0, layout.partOf(home)), held, needed)
              .orElseThrow(() -> full);
      LOG.info("region {} grows beyond the memory of node {}: it moves to {}", inode, home, to);
      move(inode, home, to);
      return to;
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      if (!e.equals(full)) {
        LOG.debug("region {} does not move: {}", inode, e.getMessage());
        full.addSuppressed(e);
      }
      throw full;
    }
  }

  @Override
  public void move(InodeId inode, NodeId from, NodeId to) {
    metadata.sync(); // the file may be new in a directory that this host has for itself
    regions.move(inode, from, to);
  }

  @Override
  public boolean isUsedByKernel(InodeId inode) {
    return regions.isUsedByKernel(inode);
  }

  @Override
  public boolean hasRoomToGrow() {
    return regions.hasRoomToGrow();
  }

  @Override
  public RegionStat stat(InodeId inode, NodeId home) {
    try {
      return onceReplaced(inode, () -> regions.stat(inode, home));
    } catch (FsException e) {
      NodeId now = homeAfter(e, inode, home, 0);
      return onceReplaced(inode, () -> regions.stat(inode, now));
    }
  }

  @Override
  public Map<InodeId, byte[]> readSmall(List<InodeId> files, NodeId home) {
    return regions.readSmall(files, home);
  }

  @Override
  public void drop(InodeId inode, NodeId home) {
    regions.drop(inode, home);
  }

  @Override
  public void keepCopies(InodeId inode, NodeId home, int wanted) {
    try {
      regions.keepCopies(inode, home, wanted);
    } catch (FsException e) {
      regions.keepCopies(inode, homeAfter(e, inode, home, 0), wanted);
    }
  }

  @Override
  public void end(InodeId inode) {
    regions.end(inode);
  }

  @Override
  public boolean hasRoom() {
    return regions.hasRoom();
  }

  @Override
  @MustBeClosed
  public TransferBuffer newBuffer(int bytes) {
    return regions.newBuffer(bytes);
  }

  /** Does nothing: the caller of the constructor closes the regions. */
  @Override
  public void close() {}
}
