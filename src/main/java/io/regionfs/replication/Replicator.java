package io.regionfs.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.RemoteRegions;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentRegion;
import io.regionfs.store.RegionTransit;
import io.regionfs.threads.DaemonThreads;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees to it that regions have as many copies as they should: those of this home get new copies for
 * lost ones, and a copy here replaces a home that has ended ({@link Failover}).
 */
public final class Replicator implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Replicator.class);
  private static final long PERIOD_MILLIS = 250;

  /** The copies of small regions are complete when {@link #keep} returns. */
  private static final long SMALL_BYTES = 1 << 20;

  /** What one call compares. */
  private static final long COMPARED_BYTES = 64 << 20;

  /** Regions whose copies are looked at in one period. */
  private static final int LOOKED_AT = 20;

  private final LentMemory memory;
  private final BackupHosts hosts;
  private final Failover succession;
  private final Inventory inventory;
  private final RepairWorkers fanOut = new RepairWorkers();

  /** The regions of this home that should have copies, and how many hosts should have the bytes. */
  private final Map<InodeId, Integer> wanted = new ConcurrentHashMap<>();

  private final ScheduledExecutorService timer =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("copies"));

  private final ScheduledExecutorService filler =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("copy-fill"));

  /** Asks homes. A silent home would keep the timer waiting, and a large region the filler. */
  private final ScheduledExecutorService asker =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("copy-ask"));

  @GuardedBy("this")
  private boolean started;

  /** The regions that the last attempt has left with fewer copies than they should have. */
  private final Set<InodeId> uncopied = ConcurrentHashMap.newKeySet();

  private long lease;

  private List<InodeId> next = List.of();

  /** The caller closes all arguments. */
  public Replicator(LentMemory memory, RemoteRegions others, FileHomes homes) {
    this.memory = memory;
    this.hosts = new BackupHosts(others, homes);
    this.succession = new Failover(memory, hosts, fanOut);
    this.inventory = new Inventory(memory, this, hosts);
    memory.keepCopiesBy(this);
    if (!memory.heldCopies().all().isEmpty()) {
      start();
    }
  }

  /** Begins to look after copies: this host has one, or a region here should have some. */
  @SuppressWarnings("FutureReturnValueIgnored") // the tasks report their own failures
  public synchronized void start() {
    if (!started && !timer.isShutdown()) {
      started = true;
      timer.scheduleWithFixedDelay(
          () -> logged(this::lookAfter), 0, PERIOD_MILLIS, TimeUnit.MILLISECONDS);
      filler.scheduleWithFixedDelay(
          () -> logged(this::completeAll), PERIOD_MILLIS, PERIOD_MILLIS, TimeUnit.MILLISECONDS);
      asker.scheduleWithFixedDelay(
          () -> logged(succession::askHomes), PERIOD_MILLIS, PERIOD_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  public Failover succession() {
    return succession;
  }

  public Inventory inventory() {
    return inventory;
  }

  public static void logged(Runnable task) {
    try {
      task.run();
    } catch (FsException e) {
      LOG.debug("copies are looked after again soon: {}", e.getMessage());
    } catch (RuntimeException e) {
      LOG.error("copies are looked after again soon", e); // an exception would end the timer
    }
  }

  /**
   * For how many regions of this home the last attempt to complete their copies has failed: no
   * other host has room, or programs of this host use them through the kernel.
   */
  public int uncopiedRegionCount() {
    return uncopied.size();
  }

  // ---- regions of this home

  /**
   * Gives a region of this home copies, or ends them. While programs of this host use the file
   * through the kernel, it gets none; it does as soon as they have closed it.
   *
   * @param number on how many hosts the bytes should be, this one included
   */
  public void keep(InodeId inode, int number) {
    LentRegion region = memory.find(inode);
    if (number <= 1) {
      region.changes().wantCopies(false);
      PrimaryReplica copied = region.changes().copies();
      if (copied != null) {
        wanted.put(inode, 1);
        copied.end();
      }
      forget(inode);
      return;
    }
    keepLater(inode, number);
    if (region.slot().size() <= SMALL_BYTES) {
      try {
        complete(inode);
      } catch (FsException e) {
        if (e.errno() != Errno.EAGAIN) {
          throw e;
        }
        LOG.debug("region {} gets its copies soon: {}", inode, e.getMessage());
      }
    }
  }

  /** As {@link #keep} with more than one host, but returns at once. */
  void keepLater(InodeId inode, int number) {
    memory.find(inode).changes().wantCopies(true);
    synchronized (this) {
      wanted.put(inode, number);
      hosts.incomplete(inode);
    }
    start();
  }

  /** On how many hosts this home keeps the bytes of a region. */
  int wanted(InodeId inode) {
    return wanted.getOrDefault(inode, 1);
  }

  /** Asks the service how many copies a region should have. The home may have missed a change. */
  void learnWanted(InodeId inode) {
    Attributes file = hosts.homes().attributes(inode);
    if (!file.home().equals(hosts.homes().self())) {
      return;
    }
    if (file.copies().wanted() > 1) {
      keepLater(inode, file.copies().wanted());
    } else {
      keep(inode, 1);
    }
  }

  /** Large regions are copied one after the other, so that {@link Throttle} has its effect. */
  private void completeAll() {
    Map<Boolean, List<InodeId>> bySize =
        hosts.incomplete().stream().collect(Collectors.partitioningBy(this::isSmall));
    fanOut.forEach(bySize.getOrDefault(true, List.of()), this::completeOrNote);
    bySize.getOrDefault(false, List.of()).forEach(this::completeOrNote);
  }

  private boolean isSmall(InodeId inode) {
    LentRegion region = memory.findOrNull(inode);
    return region == null || region.slot().size() <= SMALL_BYTES;
  }

  private void completeOrNote(InodeId inode) {
    logged(() -> complete(inode));
    PrimaryReplica copied = copiesOf(inode);
    long filled = copied == null ? 0 : copied.copies().stream().filter(Backup::isFilled).count();
    if (hosts.incomplete().contains(inode) && filled < wanted(inode) - 1) {
      uncopied.add(inode);
    }
    if (!hosts.incomplete().contains(inode)) { // also if another thread has just completed it
      uncopied.remove(inode);
    }
  }

  /** How many copies this host has of regions of other homes. */
  public int heldCopyCount() {
    return memory.heldCopies().all().size();
  }

  /** How many regions of this home outlive it, because another host has a copy that counts. */
  public int copiedRegionCount() {
    int count = 0;
    for (InodeId inode : wanted.keySet()) {
      PrimaryReplica copied = copiesOf(inode);
      count +=
          copied != null
                  && copied.copies().stream().anyMatch(copy -> copy.counts() && !copy.isDoubted())
              ? 1
              : 0;
    }
    return count;
  }

  /** Null if the region is gone, or has no copies. */
  private @Nullable PrimaryReplica copiesOf(InodeId inode) {
    LentRegion region = memory.findOrNull(inode);
    return region == null ? null : region.changes().copies();
  }

  /** What is left to do until all regions of this home have their copies. */
  public PendingResyncs repairs() {
    int regions = 0;
    long bytes = 0;
    for (InodeId inode : hosts.incomplete()) {
      LentRegion region = memory.findOrNull(inode);
      PrimaryReplica copied = region == null ? null : region.changes().copies();
      List<Backup> copies = copied == null ? List.of() : copied.copies();
      int needed = wanted(inode) - 1;
      if (region != null && copies.stream().filter(Backup::isFilled).count() < needed) {
        long size = region.slot().size();
        long done =
            copies.stream()
                .filter(one -> !one.isDoubted())
                .mapToLong(one -> one.isFilled() ? size : one.copied())
                .sum();
        regions++;
        bytes += Math.max(0, needed * size - done);
      }
    }
    return new PendingResyncs(regions, bytes);
  }

  private void complete(InodeId inode) {
    LentRegion region = memory.findOrNull(inode);
    Integer number = wanted.get(inode);
    if (region == null || number == null) {
      forgetIfGone(inode);
      return;
    }
    checkHome(inode);
    if (number <= 1) {
      keep(inode, number);
      return;
    }
    PrimaryReplica copied = begun(inode, region, number);
    if (copied != null) {
      copied.want(number);
      if (copied.maker().complete()) {
        hosts.incomplete().remove(inode);
        uncopied.remove(inode);
        if (!copied.isComplete() || !copied.isInUse()) { // a copy was lost since, or it has moved
          hosts.incomplete(inode);
        }
      }
    }
  }

  /** Null if the region cannot have copies now. */
  private @Nullable PrimaryReplica begun(InodeId inode, LentRegion region, int number) {
    synchronized (region) {
      PrimaryReplica known = region.changes().copies();
      if (known != null) {
        return known;
      }
      long valid = hosts.homes().lease();
      if (valid < 0) {
        return null;
      }
      PrimaryReplica copied = new PrimaryReplica(inode, region, hosts, number, valid);
      if (!region.transit().beginCopies(copied::isChangedByThisThread)) {
        return null;
      }
      region.changes().copies(copied);
      return copied;
    }
  }

  /** The region may have come back since the caller has missed it. */
  private synchronized void forgetIfGone(InodeId inode) {
    if (memory.findOrNull(inode) == null || !wanted.containsKey(inode)) {
      forget(inode);
    }
  }

  private void forget(InodeId inode) {
    wanted.remove(inode);
    uncopied.remove(inode);
    hosts.incomplete().remove(inode);
  }

  /** The copies of a region that is about to move, or one of whose copies is. */
  PrimaryReplica forMove(InodeId inode, int number) {
    keepLater(inode, number);
    LentRegion region = memory.find(inode);
    PrimaryReplica copied = begun(inode, region, number);
    if (copied == null) {
      throw region.slot().isDirect()
          ? RegionTransit.usedByKernel()
          : new FsException(Errno.EAGAIN, "region " + inode + " cannot get copies now");
    }
    return copied;
  }

  /**
   * Takes over the copies that count, because this process has become the home of a region. Nobody
   * can use the region before.
   *
   * @param equal as in {@link InheritedBackups#add}
   * @param publish lets others find the region
   */
  public void inherit(LentRegion region, Attributes file, boolean equal, Runnable publish) {
    InodeId inode = file.inode();
    int number = Math.max(1, file.copies().wanted());
    PrimaryReplica copied =
        new PrimaryReplica(inode, region, hosts, number, PrimaryReplica.UNKNOWN_LEASE);
    copied.inherit(file.copies().hosts(), equal);
    region.changes().copies(copied);
    region.transit().resumeWithCopies(copied::isChangedByThisThread);
    publish.run();
    keepLater(inode, number);
    logged(() -> checkHome(inode));
  }

  /** As {@link PrimaryReplica#close}, but returns at once. */
  public void dropped(PrimaryReplica copied, boolean deleted) {
    if (!filler.isShutdown()) {
      filler.execute(() -> logged(() -> copied.close(deleted)));
    }
  }

  /** Compares a part of a region of this home with its copies. */
  public CopiesChecked compare(InodeId inode, long from) {
    LentRegion region = memory.find(inode);
    PrimaryReplica copied = region.changes().copies();
    if (copied == null) {
      return CopiesChecked.getDefaultInstance();
    }
    int different =
        new ReplicaComparison(inode, region, copied, hosts).compare(from, COMPARED_BYTES);
    long next = from + COMPARED_BYTES;
    return CopiesChecked.newBuilder()
        .setNext(next < region.slot().size() ? next : 0)
        .setComplete((int) copied.copies().stream().filter(Backup::isFilled).count())
        .setDifferent(different)
        .build();
  }

  /**
   * Makes sure that a host which asks for a copy here is the region's home, because this host has
   * bytes of the region that it would give up. A host that was cut off may believe to be the home.
   */
  public void requireHome(InodeId inode, NodeId host) {
    NodeId home = hosts.homes().attributes(inode).home();
    if (!home.equals(host)) {
      throw new FsException(Errno.ESTALE, "region " + inode + " is at node " + home);
    }
  }

  // ---- looking after them

  private void lookAfter() {
    long now = hosts.homes().lease();
    if (now != lease || now < 0) {
      wanted.keySet().forEach(inode -> logged(() -> checkHome(inode)));
      lease = now;
    }
    if (now >= 0) {
      for (NodeId host : hosts.newlyEnded()) {
        doubtCopies(host, wanted.keySet());
      }
      succession.replaceEnded();
      checkSome();
    }
  }

  /** Another host says that it has lost its bytes of these files. */
  public void lostAt(NodeId host, List<InodeId> inodes) {
    doubtCopies(host, inodes);
    if (inodes.stream().anyMatch(memory.heldCopies()::has)) {
      succession.askSoon();
    }
  }

  private void doubtCopies(NodeId host, Collection<InodeId> inodes) {
    for (InodeId inode : inodes) {
      PrimaryReplica copied = copiesOf(inode);
      if (copied != null) {
        copied.doubtCopyAt(host);
      }
    }
  }

  /** As {@link PrimaryReplica#mayUseCopyAt}. */
  public boolean mayUseCopyAt(NodeId host, InodeId inode) {
    PrimaryReplica copied = copiesOf(inode);
    return copied != null && copied.mayUseCopyAt(host);
  }

  private void checkHome(InodeId inode) {
    LentRegion region = memory.findOrNull(inode);
    PrimaryReplica copied = region == null ? null : region.changes().copies();
    if (region != null && copied != null && !copied.isStillHome()) {
      LOG.info("another host has replaced this one as the home of region {}", inode);
      memory.abandon(inode, region);
    }
  }

  /**
   * Looks at the copies of some regions, and in time at those of all. Hosts of version 0.2 do not
   * report what they have lost.
   */
  private void checkSome() {
    if (next.isEmpty()) {
      next = List.copyOf(wanted.keySet());
    }
    int count = Math.min(LOOKED_AT, next.size());
    for (InodeId inode : next.subList(0, count)) {
      PrimaryReplica copied = copiesOf(inode);
      if (copied != null) {
        logged(copied.maker()::check);
      }
    }
    next = next.subList(count, next.size());
  }

  @Override
  public void close() {
    timer.shutdownNow();
    filler.shutdownNow();
    asker.shutdownNow();
    inventory.close();
    fanOut.close();
    try {
      if (!timer.awaitTermination(10, TimeUnit.SECONDS)
          || !filler.awaitTermination(10, TimeUnit.SECONDS)
          || !asker.awaitTermination(10, TimeUnit.SECONDS)) {
        LOG.warn("copies are still being made");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    hosts.close();
  }
}
