package io.regionfs.memory.parts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.HostSurvey;
import io.regionfs.memory.placement.Placer;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.Room;
import io.regionfs.proto.RoomNeed;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds memory for a file when the primary of one of its parts is full. The part moves if another
 * host has room for all of it. Otherwise the file goes on in a {@link FurtherPart}. If all hosts
 * are full, files are evicted from the directories that allow it. For one operation.
 *
 * <p>The result is ENOSPC only after all hosts have finished their removals, and each has then said
 * itself that it has no room.
 */
final class Growth {
  /** In place of an offset: the end of the file. */
  static final long AT_END = -1;

  private static final Logger LOG = LoggerFactory.getLogger(Growth.class);

  /** A host can refuse memory that it counts as free, so a part could move back and forth. */
  private static final int MOST_MOVES = 3;

  private static final int MOST_CHANGES = 64;
  private static final Set<Errno> OUTAGES = Set.of(Errno.EIO, Errno.EAGAIN, Errno.ETIMEDOUT);

  /** A host of the move has lost its lease or its new copy. */
  private static final Set<Errno> LOST_MOVES = Set.of(Errno.ENXIO, Errno.ESTALE);

  /** With their pauses they outlast a lease, after which a dead host is not chosen any more. */
  private static final int MOST_BROKEN_MOVES = 64;

  private static final Duration OUTAGE_PAUSE = Duration.ofMillis(250);

  private static final long MOVING_NANOS = TimeUnit.MINUTES.toNanos(1);
  private static final Duration MOVING_PAUSE = Duration.ofMillis(20);

  /**
   * Other writers may take the room first. But ENOSPC can also have a cause that no eviction cures.
   */
  private static final int MOST_EVICTIONS = 24;

  private static final int MOST_EVICTIONS_ELSEWHERE = 8;

  /** After this time, the leader knows what a host has freed. */
  private static final long FIGURES_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Environment environment;
  private final InodeId inode;
  private final ClusterRegions regions;
  private final long offset;
  private final long length;
  private final Set<NodeId> failed = new HashSet<>();

  /** Hosts that had no room for the whole part, although they had said so. */
  private final Set<NodeId> tooFull = new HashSet<>();

  /** It waits for removals once under the same primaries, as they may never end. */
  private final Set<List<NodeId>> waitedAt = new HashSet<>();

  /** The hosts that have not answered in this attempt. */
  private List<ClusterNode> silent = List.of();

  /** Why a move of this attempt has failed, unless that was for lack of room or is for good. */
  private @Nullable FsException brokenMove;

  private int brokenMoves;

  private int moves;
  private int changes;
  private int evictions;
  private int evictionsElsewhere;

  /** For an operation that needs memory for a range. */
  Growth(InodeId inode, ClusterRegions regions, long offset, long length) {
    this.environment = regions.environment();
    this.inode = inode;
    this.regions = regions;
    this.offset = offset;
    this.length = length;
  }

  /**
   * Returns the layout under which the operation is to be repeated; null: the same one.
   *
   * @throws FsException what the primary has answered, if no room is found
   * @throws PartFailure if a host is away or busy, which says nothing about room
   */
  @Nullable Layout makeRoom(Layout known, PartFailure full) {
    if (++changes > MOST_CHANGES) {
      throw full.failure();
    }
    silent = List.of();
    brokenMove = null;
    PartFailure remedy;
    try {
      return evictOrSpread(known, full.part());
    } catch (FsException e) {
      remedy = new PartFailure(full.part(), e);
    } catch (PartFailure e) {
      remedy = e;
    }
    LOG.debug("file {} gets no more room: {}", inode, remedy.failure().getMessage());
    if (OUTAGES.contains(remedy.failure().errno())) {
      changes--;
      throw remedy;
    }
    if (remedy.failure().errno() == Errno.ENOSPC) {
      if (waitedAt.add(known.primaries())) {
        regions.survey().awaitRemovals();
        failed.clear();
        tooFull.clear();
        return null;
      }
      requireCertain(known, full.part());
    }
    throw Retry.orInterrupt(remedy.failure(), full.failure());
  }

  /** Has the operation repeated if a host that could not be reached may have room. */
  private void requireCertain(Layout known, int part) {
    FsException broken = brokenMove;
    if (broken != null && ++brokenMoves > MOST_BROKEN_MOVES) {
      throw new FsException(
          Errno.EIO, "file " + inode + " cannot leave its full host: " + broken.detail(), broken);
    }
    if (broken != null || !silent.isEmpty()) {
      changes--;
      waitedAt.remove(known.primaries());
      pause(OUTAGE_PAUSE);
      String why = broken != null ? broken.detail() : silent.get(0).name() + " does not answer";
      throw new PartFailure(part, new FsException(Errno.EAGAIN, "its host is full, and " + why));
    }
  }

  /**
   * As {@link io.regionfs.memory.Region#prepareToFill}, for the range of this object, which is the
   * whole file.
   */
  void spreadAhead(Layout known) {
    Layout layout = known;
    while (!layout.isStriped() && ++changes <= MOST_CHANGES) {
      int last = layout.parts().size() - 1;
      NodeId host = layout.part(last).primary();
      long held = regions.at(host).stat(inode, host).allocatedBytes();
      if (!regions.fitsOnlyWithOthers(host, length - layout.lastStart() - held)) {
        return;
      }
      layout = spread(layout, last);
    }
  }

  private @Nullable Layout evictOrSpread(Layout known, int part) {
    // The refusal may also be that of a backup.
    List<NodeId> hosts = known.part(part).upToDate();
    NodeId host = hosts.get(evictions % hosts.size());
    if (evict(RoomNeed.ROOM_NEED_IF_ALL_FULL, host)) {
      return null;
    }
    try {
      return spread(known, part);
    } catch (FsException e) {
      boolean made =
          e.errno() == Errno.ENOSPC
              && regions.metadata().evictions().isActive()
              && (evict(RoomNeed.ROOM_NEED_AT_HOST, host) || evictElsewhere(host));
      if (!made) {
        throw e;
      }
      return null;
    }
  }

  private Layout spread(Layout known, int part) {
    Layout layout = afterMoves();
    if (layout.primaries().equals(known.primaries())) {
      HostSurvey.Answers answers =
          regions.survey().askAll(any -> true, waitedAt.contains(known.primaries()));
      silent = answers.silent();
      if (!move(layout, part, answers.hosts())) {
        new FurtherPart(inode, regions, layout, failed).add(part, offset, length, answers.hosts());
      }
    }
    return layoutNow();
  }

  /** Returns whether files were evicted at the host. */
  private boolean evict(RoomNeed need, NodeId host) {
    boolean made =
        evictions < MOST_EVICTIONS
            && regions.metadata().evictions().makeRoom(need, host, length, inode).getMade();
    evictions += made ? 1 : 0;
    return made;
  }

  /**
   * For a host with nothing to evict. Returns whether another attempt to spread the file is due.
   */
  private boolean evictElsewhere(NodeId full) {
    if (++evictionsElsewhere > MOST_EVICTIONS_ELSEWHERE) {
      return false;
    }
    long bytes = length + FurtherPart.BUFFER_BYTES;
    Room room =
        regions.metadata().evictions().makeRoom(RoomNeed.ROOM_NEED_ELSEWHERE, full, bytes, inode);
    if (room.getHost() == 0) {
      return false;
    }
    NodeId host = new NodeId(room.getHost());
    failed.remove(host);
    tooFull.remove(host);
    long expected = room.getFreeBytes() - room.getFreeBytes() / 16;
    long since = environment.nanos();
    // The leader plans the next eviction by its own figures, and would free the same bytes again.
    while (environment.nanos() - since
            < (room.getMade() ? 0 : FIGURES_NANOS / MOST_EVICTIONS_ELSEWHERE)
        || (regions.metadata().node(host).freeBytes() < expected
            && environment.nanos() - since < FIGURES_NANOS)) {
      pause(MOVING_PAUSE);
    }
    return true;
  }

  private void pause(Duration time) {
    environment.sleep(time, FsException.interruptedWhile("file " + inode + " waits for memory"));
  }

  private Layout layoutNow() {
    return regions.metadata().attributes(inode).layout();
  }

  /** A file has backups that nobody has asked for while it moves, perhaps to a host with room. */
  private Layout afterMoves() {
    Layout layout = layoutNow();
    long since = environment.nanos();
    while (layout.parts().stream().anyMatch(part -> part.hosts().size() > part.wanted())
        && environment.nanos() - since < MOVING_NANOS) {
      pause(MOVING_PAUSE);
      layout = layoutNow();
    }
    return layout;
  }

  /** Returns whether another attempt is due: under a new layout, or at another host. */
  private boolean move(Layout layout, int part, List<ClusterNode> hosts) {
    NodeId from = layout.part(part).primary();
    long held = regions.at(from).stat(inode, from).allocatedBytes();
    NodeId to =
        Placer.among(hosts).except(tooFull).forGrowth(layout, part, held, length).orElse(null);
    if (to == null || moves >= MOST_MOVES) {
      return false;
    }
    LOG.info("file {} grows beyond the memory of host {}: it moves to {}", inode, from, to);
    try {
      regions.move(inode, from, to);
      moves++;
      return true;
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.debug("file {} does not move: {}", inode, e.getMessage());
      if (OUTAGES.contains(e.errno()) || LOST_MOVES.contains(e.errno())) {
        brokenMove = e;
      }
      return !afterMoves().hosts().equals(layout.hosts())
          || (e.errno() == Errno.ENOSPC && tooFull.add(to));
    }
  }
}
