package io.regionfs.replication;

import static io.regionfs.replication.BackupHosts.INODES_PER_CALL;
import static io.regionfs.replication.Replicator.logged;

import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.HomeReply;
import io.regionfs.replication.BackupReplicas.Held;
import io.regionfs.store.LentMemory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes this host the home of regions of which it has copies: when their home has ended, has lost
 * its memory, or hands them over. Drops copies that nobody needs.
 */
public final class Failover {
  private static final Logger LOG = LoggerFactory.getLogger(Failover.class);

  /**
   * How often homes are asked whether they still have the regions of which this host has copies.
   */
  private static final long ASKED_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final int LOCKS = 64;

  private final LentMemory memory;
  private final BackupReplicas held;
  private final BackupHosts hosts;
  private final FileHomes homes;

  private final RepairWorkers fanOut;

  /** One is held while this host finds out whose a region is, and may become its home. */
  private final Object[] locks = Stream.generate(Object::new).limit(LOCKS).toArray();

  /** Regions that their home is handing over. The thread of the move finds out how it went. */
  private final Set<InodeId> moving = ConcurrentHashMap.newKeySet();

  /** Regions for whose home another host takes this one. */
  private final Set<InodeId> expected = ConcurrentHashMap.newKeySet();

  /** Used only by the thread that calls {@link #askHomes}. */
  private long asked = System.nanoTime();

  private final AtomicBoolean urgent = new AtomicBoolean();

  Failover(LentMemory memory, BackupHosts hosts, RepairWorkers fanOut) {
    this.fanOut = fanOut;
    this.memory = memory;
    this.held = memory.heldCopies();
    this.hosts = hosts;
    this.homes = hosts.homes();
  }

  private Object lockOf(InodeId inode) {
    return locks[Math.floorMod(inode.value(), LOCKS)];
  }

  /** Replaces homes that have ended, and finds the homes that are not known. */
  void replaceEnded() {
    Map<NodeId, Boolean> alive = new HashMap<>();
    List<Map.Entry<InodeId, Held>> homeless = new ArrayList<>();
    held.all()
        .forEach(
            (inode, copy) -> {
              if (copy.home().equals(NodeId.NONE)
                  || held.isReplacingHome(inode)
                  || !alive.computeIfAbsent(copy.home(), homes::isAlive)) {
                homeless.add(Map.entry(inode, copy));
              }
            });
    fanOut.forEach(homeless, one -> replaceHome(one.getKey(), one.getValue(), false));
    for (InodeId inode : List.copyOf(expected)) {
      expected.remove(inode);
      logged(() -> checkExpected(inode));
    }
  }

  /**
   * Another host takes this one for the home of a region of which it has a copy. That is right if a
   * request of a former process has reached the service late.
   */
  public void expect(InodeId inode) {
    expected.add(inode);
  }

  private void checkExpected(InodeId inode) {
    Held copy = held.all().get(inode);
    if (copy != null && homes.attributes(inode).home().equals(homes.self())) {
      boolean unused = held.replacesHome(inode, copy);
    }
  }

  /** A home says that it has lost regions of which this host has copies. */
  void askSoon() {
    urgent.set(true);
  }

  /**
   * Asks the homes of all copies here, if it is time to. A home may have started again without its
   * memory before this host could replace it. It may also have given up a copy while this host did
   * not answer.
   */
  void askHomes() {
    if (homes.lease() < 0
        || (!urgent.getAndSet(false) && System.nanoTime() - asked < ASKED_NANOS)) {
      return;
    }
    Map<InodeId, Held> seen = Map.copyOf(held.all());
    Map<NodeId, List<InodeId>> byHome = new HashMap<>();
    seen.forEach(
        (inode, copy) -> byHome.computeIfAbsent(copy.home(), home -> new ArrayList<>()).add(inode));
    byHome.remove(NodeId.NONE);
    byHome.forEach(
        (home, inodes) -> {
          for (int from = 0; from < inodes.size() && homes.isAlive(home); from += INODES_PER_CALL) {
            List<InodeId> some =
                inodes.subList(from, Math.min(from + INODES_PER_CALL, inodes.size()));
            logged(() -> ask(home, some, seen));
          }
        });
    asked = System.nanoTime();
  }

  /** As {@link io.regionfs.data.Regions#replaceLost}. */
  public void replaceLost(InodeId inode) {
    Held copy = held.all().get(inode);
    if (copy != null && !copy.home().equals(NodeId.NONE)) {
      ask(copy.home(), List.of(inode), Map.of(inode, copy));
    }
  }

  /**
   * @param seen the copies as they were before the question
   */
  private void ask(NodeId home, List<InodeId> inodes, Map<InodeId, Held> seen) {
    HomeReply reply = hosts.findMissing(inodes, home);
    fanOut.forEach(
        among(seen, reply.getMissing().getInodesList()),
        one -> replaceHome(one.getKey(), one.getValue(), true));
    fanOut.forEach(
        among(seen, reply.getUnusedCopiesList()),
        one -> dropUnlisted(one.getKey(), one.getValue()));
  }

  private static List<Map.Entry<InodeId, Held>> among(Map<InodeId, Held> seen, List<Long> inodes) {
    return inodes.stream()
        .map(InodeId::new)
        .filter(seen::containsKey)
        .map(inode -> Map.entry(inode, Objects.requireNonNull(seen.get(inode))))
        .toList();
  }

  /** Drops a copy that its home does not use, unless the service still lists it. */
  private void dropUnlisted(InodeId inode, Held copy) {
    synchronized (lockOf(inode)) {
      if (copy.equals(held.all().get(inode)) && !held.isReplacingHome(inode)) {
        findHome(inode, copy, homes::attributes, false);
      }
    }
  }

  /**
   * Becomes the home of a region that its home hands over.
   *
   * @param swap asks the home, and returns whether it has agreed. If not, the service decides
   * @return whether this host is the home now
   */
  boolean takeOver(InodeId inode, BooleanSupplier swap) {
    Held copy;
    synchronized (lockOf(inode)) {
      copy = held.all().get(inode);
      if (copy == null || !held.replacesHome(inode, copy) || !moving.add(inode)) {
        return false;
      }
    }
    try {
      boolean agreed = swap.getAsBoolean();
      return findHome(inode, copy, agreed ? homes::attributes : homes::touch, agreed);
    } finally {
      moving.remove(inode);
    }
  }

  /**
   * Finds out what has become of the region, and returns whether this host is its home.
   *
   * @param ask the metadata service for the file's attributes
   * @param equal as in {@link InheritedBackups#add}
   */
  private boolean findHome(
      InodeId inode, Held copy, Function<InodeId, Attributes> ask, boolean equal) {
    Attributes file;
    try {
      file = ask.apply(inode);
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        held.drop(inode, copy);
      }
      throw e;
    }
    if (file.home().equals(homes.self())) {
      return held.replacesHome(inode, copy) && memory.replaceHome(file, equal);
    }
    if (file.copies().hosts().contains(homes.self())) {
      held.belongsTo(inode, copy, file.home());
    } else {
      held.drop(inode, copy);
    }
    return false;
  }

  /**
   * Tries to become the home of a region, or finds out first whose it is if that is not known.
   *
   * @param lost the home is alive, and does not have the region
   */
  private void replaceHome(InodeId inode, Held copy, boolean lost) {
    synchronized (lockOf(inode)) {
      if (moving.contains(inode) || !copy.equals(held.all().get(inode))) {
        return;
      }
      if (held.isReplacingHome(inode)) {
        findHome(inode, copy, homes::touch, false); // an answer was lost
      } else if (copy.home().equals(NodeId.NONE)) {
        findHome(inode, copy, homes::attributes, false);
      } else if (held.replacesHome(inode, copy)) {
        replace(inode, copy, lost);
      }
    }
  }

  private void replace(InodeId inode, Held copy, boolean lost) {
    Attributes file;
    try {
      file = homes.takeHome(inode, copy.home(), lost);
    } catch (FsException e) {
      switch (e.errno()) {
        // This host is the home if the answer to an earlier request was lost.
        case ESTALE, ENOENT -> findHome(inode, copy, homes::touch, false);
        case EBUSY, ENXIO -> held.replacesNoHome(inode);
        default -> LOG.debug("whose region {} is will be known soon", inode);
      }
      throw e;
    }
    LOG.info("this host has replaced node {} as the home of region {}", copy.home(), inode);
    memory.replaceHome(file, false);
  }
}
