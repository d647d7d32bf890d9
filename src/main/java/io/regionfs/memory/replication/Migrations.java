package io.regionfs.memory.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.HandOver;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.TakeOver;
import io.regionfs.proto.TakeOverProgress;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Both ends of moves. The host that gets a replica runs a {@link Migration}, which asks the part's
 * primary for each step. The primary changes the layout, because only it knows when the backup is
 * in sync and when nobody can use the region there any more.
 */
public final class Migrations implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Migrations.class);

  /** How many regions move to this host at a time. */
  private static final int THREADS = 2;

  /** Moves whose outcome is remembered for those who ask again. */
  private static final int MOST_REMEMBERED = 4096;

  private final LentMemory memory;
  private final Replicator replicator;
  private final LayoutService layoutService;
  private final LayoutSteps steps;
  private final BackgroundWork moves;

  /** The latest move of each file that is moving to this host. */
  private final Map<InodeId, Migration> arriving = new ConcurrentHashMap<>();

  @GuardedBy("this")
  private final Map<Long, Migration> byTicket = new HashMap<>();

  Migrations(LentMemory memory, Replicator replicator, LayoutService layoutService) {
    this.moves = new BackgroundWork(memory.environment(), "region-move", THREADS);
    this.memory = memory;
    this.replicator = replicator;
    this.layoutService = layoutService;
    this.steps = new LayoutSteps(layoutService);
  }

  /** Starts to move a replica to this host, or says how far that is. */
  public synchronized TakeOverProgress takeOver(InodeId inode, TakeOver ask) {
    Migration migration = byTicket.get(ask.getTicket());
    if (migration == null) {
      if (byTicket.size() > MOST_REMEMBERED) {
        byTicket.values().removeIf(one -> one.progress().getFinished());
      }
      Migration begun =
          new Migration(inode, new NodeId(ask.getFrom()), replicator, memory::isDraining);
      byTicket.put(ask.getTicket(), begun);
      Migration earlier = arriving.put(inode, begun);
      var _ = moves.start(() -> begun.run(earlier)).thenRun(() -> arriving.remove(inode, begun));
      migration = begun;
    }
    migration.throttle(ask.getThrottled());
    return migration.progress();
  }

  /** Does one step at the primary. */
  public HomeReply handOver(InodeId inode, HandOver ask) {
    NodeId to = new NodeId(ask.getTo());
    HomeReply.Builder reply = HomeReply.newBuilder();
    switch (ask.getStep()) {
      case HAND_OVER_STEP_SYNC -> reply.setTakeOver(moving(inode).resync().fillFor(to));
      case HAND_OVER_STEP_PROMOTE ->
          reply.setStat(ProtoConversions.settle(inode, promote(inode, to, ask.getLayoutVersion())));
      case HAND_OVER_STEP_DROP -> moving(inode).resync().replace(new NodeId(ask.getFrom()), to);
      case HAND_OVER_STEP_ABORT -> replicator.abortMove(inode, to);
      case HAND_OVER_STEP_UNSPECIFIED, UNRECOGNIZED ->
          throw new FsException(Errno.EINVAL, "no step of a move");
    }
    return reply.build();
  }

  private PrimaryReplica moving(InodeId inode) {
    Attributes file = layoutService.attributes(inode);
    if (!steps.isPrimaryIn(file.layout())) {
      throw new NotPrimaryException(inode, file.layout().version());
    }
    replicator.makeIfUnwritten(file);
    return replicator.forMove(inode, memory.find(inode), steps.ownPart(file.layout()).wanted());
  }

  /** Makes a backup the primary, between two changes. Returns the final size and times. */
  private RegionStat promote(InodeId inode, NodeId to, long version) {
    PrimaryReplica primary = moving(inode);
    LentRegion region = primary.region();
    return primary.inOrder(() -> {
      primary.resync().requireFilledFor(to);
      Layout expected = layoutService.attributes(inode).layout();
      if (expected.version() != version) {
        throw new FsException(Errno.ESTALE, "the file has changed meanwhile: try again");
      }
      RegionStat stat = region.role().suspend();
      Layout now;
      try {
        now = steps.handOver(inode, expected, to);
      } catch (FsException e) {
        if (!(e instanceof LayoutSteps.Undecided)) { // else the next process finds out
          region.role().resume(primary::isChangedByThisThread);
        }
        throw e;
      }
      if (now.roleOf(layoutService.self()) == ReplicaSet.Role.IN_SYNC) {
        memory.demote(inode, region, now.version());
        replicator.watch();
      } else {
        memory.abandon(inode, region, now.version());
      }
      LOG.debug("region {} has moved to node {}", inode, to);
      return stat;
    });
  }

  /** Gives up the moves to this host. */
  @Override
  public void close() {
    moves.close();
  }
}
