package io.regionfs.memory.replication;

import static io.regionfs.memory.replication.BackgroundWork.logged;
import static io.regionfs.memory.replication.BackupHosts.INODES_PER_CALL;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.ReplicaSet.Role;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.memory.store.BackupReplicas;
import io.regionfs.memory.store.BackupReplicas.Held;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.proto.HomeReply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes this host the primary of regions of which it has backups: when their primary has ended, has
 * lost its memory, or hands them over, and when they are of a new part. Drops backups that nobody
 * needs.
 *
 * <pre>
 * from       to         when
 * orphan     backup     the layout names its primary
 * backup     candidate  its primary has ended, has lost the part, or hands it over
 * candidate  backup     the service has refused, or has it in sync with another primary
 * candidate  backup     it is not in sync, and its primary is alive and may still list it
 * candidate  primary    the layout names this host
 * pending    as above   its writer has added the new part to the layout, or was fenced after 60 s
 * any        dropped    the file is gone, or this host is not in sync and no primary may list it
 * </pre>
 *
 * An orphan's primary is not known: a former process has left it, or it was a primary. A candidate
 * that has got no answer raises the layout's version before it reads its role.
 */
final class Failover implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Failover.class);

  /** So long after it has begun or renewed a pending replica, its writer is taken for dead. */
  private static final long PENDING_NANOS = TimeUnit.SECONDS.toNanos(60);

  /** What becomes of a backup that the layout does not have in sync. */
  private enum IfUnlisted {
    DROP,
    /** Its primary may have filled it, and be about to tell the service. */
    ASK_PRIMARY
  }

  private final LentMemory memory;
  private final BackupReplicas held;
  private final BackupHosts hosts;
  private final LayoutService layoutService;
  private final LayoutSteps steps;
  private final Replicator replicator;
  private final BackgroundWork work;
  private final DeferredTask asker;

  /** One is held while this host finds out whose a region is, and may become its primary. */
  private final InodeLocks locks;

  /**
   * Regions that their primary is handing over. The thread of the move finds out how it went, and
   * then completes the value.
   */
  private final Map<InodeId, CompletableFuture<Void>> moving = new ConcurrentHashMap<>();

  /** Regions for whose primary another host takes this one. */
  private final Set<InodeId> expected = ConcurrentHashMap.newKeySet();

  Failover(LentMemory memory, Replicator replicator, BackupHosts hosts, BackgroundWork work) {
    this.replicator = replicator;
    this.steps = hosts.steps();
    this.work = work;
    this.asker =
        new DeferredTask(memory.environment(), "copy-ask", () -> logged(this::askPrimaries));
    this.locks = new InodeLocks(memory.environment());
    this.memory = memory;
    this.held = memory.heldCopies();
    this.hosts = hosts;
    this.layoutService = hosts.homes();
  }

  /**
   * Replaces primaries that have ended, and finds the primaries that are not known.
   *
   * @return whether there were any
   */
  boolean replaceEnded() {
    auditLater();
    Map<NodeId, Boolean> alive = new HashMap<>();
    List<Map.Entry<InodeId, Held>> orphans = new ArrayList<>();
    held.all()
        .forEach((inode, backup) -> {
          if (lacksPrimary(
              inode, backup, home -> alive.computeIfAbsent(home, layoutService::isAlive))) {
            orphans.add(Map.entry(inode, backup));
          }
        });
    work.forEach(orphans, one -> replacePrimary(one.getKey(), one.getValue(), false));
    for (InodeId inode : List.copyOf(expected)) {
      expected.remove(inode);
      logged(() -> checkLayout(inode));
    }
    return !orphans.isEmpty();
  }

  private boolean lacksPrimary(InodeId inode, Held backup, Predicate<NodeId> isAlive) {
    return backup.home().equals(NodeId.NONE)
        || held.isCandidate(inode)
        || !isAlive.test(backup.home());
  }

  /**
   * Another host takes this one for the primary of a region of which it has a backup. That is right
   * if a request of a former process has reached the service late.
   */
  void expect(InodeId inode) {
    expected.add(inode);
    replicator.watch();
  }

  /** The layout may also name a new primary that has lost its memory before it adopted backups. */
  private void checkLayout(InodeId inode) {
    Held backup = held.all().get(inode);
    if (backup == null) {
      return;
    }
    Layout layout = layoutService.attributes(inode).layout();
    if (steps.isPrimaryIn(layout)) {
      var _ = held.becomeCandidate(inode, backup);
      replicator.watch();
    } else if (layout.roleOf(layoutService.self()) == Role.IN_SYNC
        && !steps.ownPart(layout).primary().equals(backup.home())) {
      checkRole(inode, backup, IfUnlisted.ASK_PRIMARY);
    }
  }

  private void auditLater() {
    if (!held.all().isEmpty()) {
      asker.runWithin(Replicator.AUDIT_PERIOD);
    }
  }

  /** A primary says that it has lost regions of which this host has backups. */
  void askSoon() {
    asker.runWithin(Duration.ZERO);
  }

  /**
   * Asks the primaries of all backups here. A primary may have started again without its memory
   * before this host could replace it. It may also have given up a backup while this host did not
   * answer.
   */
  private void askPrimaries() {
    if (layoutService.lease() < 0) {
      asker.runWithin(Replicator.PERIOD);
      return;
    }
    auditLater();
    Map<InodeId, Held> seen = new HashMap<>(held.all());
    Map<NodeId, List<InodeId>> byPrimary = new HashMap<>();
    seen.forEach((inode, backup) ->
        byPrimary.computeIfAbsent(backup.home(), primary -> new ArrayList<>()).add(inode));
    byPrimary.remove(NodeId.NONE);
    byPrimary.forEach((primary, inodes) -> {
      for (int from = 0;
          from < inodes.size() && layoutService.isAlive(primary);
          from += INODES_PER_CALL) {
        List<InodeId> some = inodes.subList(from, Math.min(from + INODES_PER_CALL, inodes.size()));
        logged(() -> ask(primary, some, seen));
      }
    });
  }

  /** As {@link io.regionfs.memory.Regions#replaceLost}. */
  void replaceLost(InodeId inode) {
    settlePending(inode);
    checkLayout(inode);
    findPrimary(inode);
    Held backup = held.all().get(inode);
    if (backup != null && !backup.home().equals(NodeId.NONE)) {
      ask(backup.home(), List.of(inode), Map.of(inode, backup));
      var journals = replicator.incoming().journals();
      if ((journals.holdsBack(inode, backup.number()) || moving.containsKey(inode))
          && hosts.findMissing(List.of(inode), backup.home()).getMissing().getInodesCount() > 0) {
        journals.finishNow(backup.number()); // its node may keep it open for long
        awaitMove(inode); // it may still be waiting for the primary's former process
        replacePrimary(inode, backup, true);
      }
    }
  }

  private void awaitMove(InodeId inode) {
    CompletableFuture<Void> end = moving.get(inode);
    try {
      if (end != null) {
        memory.environment().await(end);
      }
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while file " + inode + " was moving", e);
    }
  }

  /** As {@link #replaceEnded}, which may be busy with other regions while a program gives up. */
  private void findPrimary(InodeId inode) {
    Held backup = held.all().get(inode);
    if (backup != null && lacksPrimary(inode, backup, layoutService::isAlive)) {
      replicator.incoming().journals().finishNow(backup.number());
      logged(() -> replacePrimary(inode, backup, false));
    }
  }

  /**
   * Gives the pending replica of a file its role, or frees it. Does nothing if there is none.
   *
   * @throws FsException EBUSY if its writer may still add it to the layout
   */
  void settlePending(InodeId inode) {
    Held backup = held.all().get(inode);
    if (backup != null && backup.pendingVersion() != 0) {
      replacePrimary(inode, backup, false);
    }
  }

  /** The file, with a layout to which the writer of a pending replica cannot add that any more. */
  private Attributes afterWriterOf(Held pending, InodeId inode) {
    Attributes file = layoutService.attributes(inode);
    if (file.layout().version() >= pending.pendingVersion()) {
      return file;
    }
    if (memory.environment().nanos() - pending.since() < PENDING_NANOS) {
      throw new FsException(Errno.EBUSY, "this host is getting the spill-over of file " + inode);
    }
    return steps.fence(inode);
  }

  /**
   * @param seen the backups as they were before the question
   */
  private void ask(NodeId primary, List<InodeId> inodes, Map<InodeId, Held> seen) {
    HomeReply reply = hosts.findMissing(inodes, primary);
    work.forEach(
        among(seen, reply.getMissing().getInodesList()),
        one -> replacePrimary(one.getKey(), one.getValue(), true));
    work.forEach(
        among(seen, reply.getUnusedCopiesList()),
        one -> checkRole(one.getKey(), one.getValue(), IfUnlisted.DROP));
    if (reply.getMissing().getInodesCount() + reply.getUnusedCopiesCount() > 0) {
      replicator.watch(); // a candidate may be left
    }
  }

  private static List<Map.Entry<InodeId, Held>> among(Map<InodeId, Held> seen, List<Long> inodes) {
    return inodes.stream()
        .map(InodeId::new)
        .filter(seen::containsKey)
        .map(inode -> Map.entry(inode, Objects.requireNonNull(seen.get(inode))))
        .toList();
  }

  /** Gives a backup that its primary may not use any more the role that the service has for it. */
  private void checkRole(InodeId inode, Held backup, IfUnlisted ifUnlisted) {
    locks.run(
        inode,
        () -> {
          if (backup.equals(held.all().get(inode))
              && !held.isCandidate(inode)
              && !replicator.incoming().journals().holdsBack(inode, backup.number())) {
            findRole(inode, backup, layoutService::attributes, ifUnlisted, null);
          }
        });
  }

  /**
   * Becomes the primary of a part that its primary hands over.
   *
   * @param promote asks the primary, and returns its final size and times. If that fails, the
   *     service decides
   * @throws FsException if this host is not the primary
   */
  void takeOver(InodeId inode, Supplier<RegionStat> promote) {
    CompletableFuture<Void> end = new CompletableFuture<>();
    Held backup =
        locks.get(
            inode,
            () -> {
              Held found = held.all().get(inode);
              if (found == null
                  || !held.becomeCandidate(inode, found)
                  || moving.putIfAbsent(inode, end) != null) {
                throw new FsException(Errno.ESTALE, "the new home has lost its replica: try again");
              }
              return found;
            });
    try {
      RegionStat stat = null;
      FsException failure =
          new FsException(Errno.ESTALE, "the file has changed meanwhile: try again");
      try {
        stat = promote.get();
      } catch (FsException e) {
        failure = e;
      }
      if (!findRole(
          inode,
          backup,
          stat == null ? steps::fence : layoutService::attributes,
          IfUnlisted.DROP,
          stat)) {
        throw failure;
      }
    } finally {
      moving.remove(inode);
      end.complete(null);
      replicator.watch();
    }
  }

  /**
   * Finds out what has become of the region, and returns whether this host is its primary.
   *
   * @param ask the metadata service for the file's attributes
   * @param handedOver as in {@link #promote}
   */
  private boolean findRole(
      InodeId inode,
      Held backup,
      Function<InodeId, Attributes> ask,
      IfUnlisted ifUnlisted,
      @Nullable RegionStat handedOver) {
    Attributes file;
    try {
      file = ask.apply(inode);
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        held.drop(inode, backup);
      }
      throw e;
    }
    switch (file.layout().roleOf(layoutService.self())) {
      case PRIMARY -> {
        return promote(file, backup, handedOver);
      }
      case IN_SYNC -> held.assignTo(inode, backup, steps.ownPart(file.layout()).primary());
      case SYNCING, NONE -> {
        NodeId primary = primaryOfUnlisted(file.layout());
        if (ifUnlisted == IfUnlisted.ASK_PRIMARY && mayList(primary, backup)) {
          held.assignTo(inode, backup, primary);
          asker.runWithin(Replicator.PERIOD);
        } else {
          held.drop(inode, backup);
        }
      }
    }
    return false;
  }

  /** Only the home fills a backup that the layout does not mention. */
  private NodeId primaryOfUnlisted(Layout layout) {
    return layout.partOf(layoutService.self()) < 0
        ? layout.home()
        : steps.ownPart(layout).primary();
  }

  /** An orphan is left even to a primary that has ended: {@link #replace} fences that one first. */
  private boolean mayList(NodeId primary, Held backup) {
    return !primary.equals(NodeId.NONE)
        && (backup.home().equals(NodeId.NONE) || backup.home().equals(primary));
  }

  /**
   * Ends a candidacy. The end of the primary's lease must be known before the fence: only then can
   * no command {@linkplain LayoutSteps#setBackups list the backup} after it.
   */
  private void fenceAndFindRole(InodeId inode, Held backup, boolean lost) {
    boolean ended =
        lost || (!backup.home().equals(NodeId.NONE) && !layoutService.isAliveNow(backup.home()));
    findRole(inode, backup, steps::fence, ended ? IfUnlisted.DROP : IfUnlisted.ASK_PRIMARY, null);
  }

  /**
   * Serves a part of which the layout names this host as the primary. Its times stay as they were.
   *
   * @param handedOver the size and times with which the former primary has stopped between two
   *     changes; null: it may have ended in the middle of one
   * @return false if the backup is not what it was
   */
  private boolean promote(Attributes file, Held backup, @Nullable RegionStat handedOver) {
    replicator.incoming().catchUp(file.inode());
    LentRegion region = memory.promote(file.inode(), backup);
    if (region == null) {
      return false;
    }
    if (handedOver != null) {
      region.slot().setTimes(handedOver);
    } else if (!file.atHome()) { // nobody writes, so the service has the final times
      region.slot().setTimes(new RegionStat(0, 0, file.mtime(), file.ctime()));
    }
    region.lentSlot().noEarlierThan(file.ctime());
    replicator.serve(region, file, handedOver != null);
    return true;
  }

  /**
   * Tries to become the primary of a region, or finds out first whose it is if that is not known.
   *
   * @param lost the primary is alive, and does not have the region
   */
  private void replacePrimary(InodeId inode, Held backup, boolean lost) {
    locks.run(
        inode,
        () -> {
          if (moving.containsKey(inode) || !backup.equals(held.all().get(inode))) {
            return;
          }
          if (backup.pendingVersion() != 0) {
            if (findRole(inode, backup, id -> afterWriterOf(backup, id), IfUnlisted.DROP, null)) {
              memory.reportUse(memory.find(inode)); // before the former hosts free these bytes
            }
          } else if (held.isCandidate(inode)) { // an answer was lost
            fenceAndFindRole(inode, backup, false);
          } else if (replicator.incoming().journals().holdsBack(inode, backup.number())) {
            LOG.trace("the journal that made the backup of region {} is still here", inode);
          } else if (backup.home().equals(NodeId.NONE)) {
            findRole(inode, backup, layoutService::attributes, IfUnlisted.ASK_PRIMARY, null);
          } else if (held.becomeCandidate(inode, backup)) {
            replace(inode, backup, lost);
          }
        });
  }

  private void replace(InodeId inode, Held backup, boolean lost) {
    Attributes file;
    try {
      NodeId primary = backup.home();
      file = steps.failOver(inode, primary, lost ? next -> fenceLost(inode, primary, next) : null);
    } catch (FsException e) {
      switch (e.errno()) {
        // This host is the primary if the answer to an earlier request was lost.
        case ESTALE, ENOENT -> fenceAndFindRole(inode, backup, lost);
        case EBUSY, ENXIO -> held.endCandidacy(inode);
        default -> LOG.debug("whose region {} is will be known soon", inode);
      }
      throw e;
    }
    LOG.info("this host has replaced host {} as the home of region {}", backup.home(), inode);
    promote(file, backup, null);
  }

  /** A first writer that is late would make an empty region there, whose bytes nobody reads. */
  private void fenceLost(InodeId inode, NodeId primary, long version) {
    if (!hosts.tryMakeGiveUp(inode, primary, version)) {
      throw new FsException(Errno.EBUSY, "host " + primary + " has region " + inode + " again");
    }
  }

  @Override
  public void close() {
    asker.close();
  }
}
