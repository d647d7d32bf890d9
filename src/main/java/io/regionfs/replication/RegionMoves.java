package io.regionfs.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.RemoteRegions;
import io.regionfs.dataserver.HomeReplies;
import io.regionfs.meta.Messages;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.proto.HandOver;
import io.regionfs.proto.Reply;
import io.regionfs.proto.TakeOver;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentRegion;
import io.regionfs.store.RegionTransit;
import io.regionfs.threads.DaemonThreads;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves regions between homes. The new home does the work: it copies the bytes, and asks the old
 * one for each step of its {@link RegionTransit}. The old home tells the metadata service, because
 * only it knows that nobody can use the region there any more. A region with copies moves by one of
 * them: see {@link CopyArrival}.
 */
public final class RegionMoves implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RegionMoves.class);

  /** How many regions this home takes over at a time. */
  private static final int THREADS = 2;

  /** Moves whose outcome is remembered for those who ask again. */
  private static final int MOST_REMEMBERED = 4096;

  private final LentMemory memory;
  private final RemoteRegions others;
  private final FileHomes homes;
  private final ExecutorService executor =
      Executors.newFixedThreadPool(THREADS, DaemonThreads.numbered("region-move"));

  private final Set<InodeId> arriving = ConcurrentHashMap.newKeySet();

  /** By ticket. */
  @GuardedBy("this")
  private final Map<Long, Arrival> arrivals = new LinkedHashMap<>();

  /** Tickets of the regions that have left this home. */
  @GuardedBy("this")
  private final Set<Long> left = new LinkedHashSet<>();

  /** The caller closes all arguments. */
  public RegionMoves(LentMemory memory, RemoteRegions others, FileHomes homes) {
    this.memory = memory;
    this.others = others;
    this.homes = homes;
  }

  /** Starts to take over a region, or says how far that is. */
  public Reply takeOver(InodeId inode, TakeOver ask) {
    Arrival arrival;
    synchronized (this) {
      arrival = arrivals.get(ask.getTicket());
      if (arrival == null) {
        arrival =
            new Arrival(inode, new NodeId(ask.getFrom()), ask.getTicket(), memory, others, homes);
        arrivals.put(ask.getTicket(), arrival);
        Arrival begun = arrival;
        executor.execute(() -> begun.run(arriving));
        forgetOldest();
      }
    }
    arrival.throttle(ask.getThrottled());
    return HomeReplies.takingOver(arrival.progress());
  }

  @GuardedBy("this")
  private void forgetOldest() {
    if (arrivals.size() > MOST_REMEMBERED) {
      arrivals.values().removeIf(arrival -> arrival.progress().getFinished());
    }
    if (left.size() > MOST_REMEMBERED) {
      left.remove(left.iterator().next());
    }
  }

  /** Whether the step waits for the metadata service, or for copies. */
  public static boolean waits(HandOver ask) {
    return switch (ask.getStep()) {
      case HAND_OVER_STEP_GIVE_UP, HAND_OVER_STEP_UNSPECIFIED, UNRECOGNIZED -> false;
      default -> true;
    };
  }

  /** Does one step of giving a region to another home. */
  public Reply handOver(InodeId inode, HandOver ask) {
    switch (ask.getStep()) {
      case HAND_OVER_STEP_STOP_WRITES -> {
        LentRegion known = memory.findOrNull(inode);
        LentRegion region =
            known != null && known.transit().refusesWritesFor(ask.getTicket())
                ? known
                : leavingAlone(inode);
        return HomeReplies.stat(region.transit().refuseWrites(ask.getTicket()), inode);
      }
      case HAND_OVER_STEP_COMMIT -> commit(inode, ask);
      case HAND_OVER_STEP_FILL_COPY -> {
        return HomeReplies.takingOver(copiesOf(inode).maker().fillFor(new NodeId(ask.getTo())));
      }
      case HAND_OVER_STEP_SWAP_HOME -> {
        return HomeReplies.stat(swapHome(inode, ask), inode);
      }
      case HAND_OVER_STEP_END_COPY ->
          copiesOf(inode).maker().replace(new NodeId(ask.getFrom()), new NodeId(ask.getTo()));
      case HAND_OVER_STEP_GIVE_UP -> memory.find(inode).transit().giveUp(ask.getTicket());
      case HAND_OVER_STEP_UNSPECIFIED, UNRECOGNIZED ->
          throw new FsException(Errno.EOPNOTSUPP, "an unknown step of a move");
    }
    return HomeReplies.DONE;
  }

  private LentRegion leaving(Attributes file) {
    if (!file.isAt(homes.self())) {
      throw new FsException(Errno.ESTALE, "the file is at node " + file.home());
    }
    boolean neverWritten = file.size() == 0 && !file.atHome() && file.copies().hosts().isEmpty();
    return neverWritten ? memory.findOrMake(file.inode()) : memory.find(file.inode());
  }

  private LentRegion leavingAlone(InodeId inode) {
    Attributes file = homes.attributes(inode);
    LentRegion region = leaving(file);
    if (region.changes().copies() != null) {
      if (CopyArrival.isFor(file)) {
        throw new FsException(
            Errno.ESTALE, "the file has copies: upgrade RegionFS on the other host first");
      }
      memory.keeper().keep(inode, 1);
    }
    return region;
  }

  private PrimaryReplica copiesOf(InodeId inode) {
    Attributes file = homes.attributes(inode);
    LentRegion unused = leaving(file);
    if (!CopyArrival.isFor(file)) {
      throw new FsException(Errno.ESTALE, "the file has no copies any more");
    }
    return memory.keeper().forMove(inode, file.copies().wanted());
  }

  /** Makes a host with a copy the home, between two changes. Returns the size and times. */
  private RegionStat swapHome(InodeId inode, HandOver ask) {
    LentRegion region = memory.find(inode);
    PrimaryReplica copied = copiesOf(inode);
    return copied.inOrder(
        () -> {
          copied.maker().requireFilledFor(new NodeId(ask.getTo()));
          RegionStat stat = region.transit().refuseWrites(ask.getTicket());
          leave(inode, region.transit(), ask);
          memory.keepAsCopy(inode, region);
          return stat;
        });
  }

  /** Returns when the region belongs to the new home, and nobody can use it here. */
  private void leave(InodeId inode, RegionTransit transit, HandOver ask) {
    transit.refuseEverything(ask.getTicket());
    if (!hasLeft(inode, ask)) {
      transit.resume();
      throw new FsException(Errno.ESTALE, "the file has changed meanwhile");
    }
  }

  private void commit(InodeId inode, HandOver ask) {
    synchronized (this) {
      if (left.contains(ask.getTicket())) {
        return; // the new home has not heard the answer
      }
    }
    leave(inode, memory.find(inode).transit(), ask);
    synchronized (this) {
      left.add(ask.getTicket());
    }
    memory.drop(inode);
    LOG.debug("region {} has moved to node {}", inode, ask.getTo());
  }

  /**
   * Tells the metadata service of the new home. The ctime is what the new home has read. If that
   * has given up since, it has changed the ctime, and the service refuses.
   *
   * @return whether the region belongs to the new home now
   * @throws FsException if nobody can tell, because this process ends; the region then goes on
   *     refusing everything, and the next process finds out
   */
  private boolean hasLeft(InodeId inode, HandOver ask) {
    try {
      homes.move(inode, Messages.instant(ask.getCtime()), new NodeId(ask.getTo()));
      return true;
    } catch (FsException e) {
      if (!isOutcomeUnknown(e)) {
        LOG.debug("region {} stays", inode, e);
        return false;
      }
      LOG.debug("whether region {} has moved is not known yet", inode, e);
      return !isHere(inode, homes);
    }
  }

  private static boolean isOutcomeUnknown(FsException failure) {
    return switch (failure.errno()) {
      case EINTR, ETIMEDOUT, EIO, ENOTCONN -> true;
      default -> false;
    };
  }

  /**
   * Whether a file's home is this node, and no earlier request can change that any more. Waits
   * until the metadata service answers.
   *
   * @throws FsException if this process ends
   */
  static boolean isHere(InodeId inode, FileHomes homes) {
    while (true) {
      try {
        return homes.touch(inode).isAt(homes.self());
      } catch (FsException e) {
        if (e.errno() == Errno.ENOENT) {
          return false;
        }
        if (e.errno() != Errno.ETIMEDOUT) {
          throw e;
        }
      }
    }
  }

  /** Gives up what is being copied. */
  @Override
  public void close() {
    executor.shutdownNow();
    try {
      if (!executor.awaitTermination(10, TimeUnit.SECONDS)) {
        LOG.warn("a region is still being copied");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
