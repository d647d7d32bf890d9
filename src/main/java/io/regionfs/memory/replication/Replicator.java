package io.regionfs.memory.replication;

import static io.regionfs.memory.replication.BackgroundWork.logged;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.ReplicaRole;
import io.regionfs.proto.CopiesChecked;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees to it that regions have as many backups as they should: those of this host get new backups
 * for lost ones, and a backup here replaces a primary that has ended ({@link Failover}).
 *
 * <p>It looks when a region has changed, when a node has joined or ended, and when this node's
 * lease has run out, and then once a period until nothing is left to do. While the host has
 * replicas it also looks every {@link #AUDIT_PERIOD}, because a call that would have told it may
 * have failed.
 */
public final class Replicator implements LentMemory.Replication, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Replicator.class);
  static final Duration PERIOD = Duration.ofMillis(250);
  static final Duration AUDIT_PERIOD = Duration.ofSeconds(5);

  /** The backups of small regions are complete when {@link #keep} returns. */
  static final long SMALL_BYTES = 1 << 20;

  /** What one call compares. */
  private static final long COMPARED_BYTES = 64 << 20;

  /** Regions whose backups are looked at in one period. */
  private static final int LOOKED_AT = 20;

  private final LentMemory memory;
  private final BackupHosts hosts;
  private final Failover failover;
  private final Inventory inventory;
  private final Migrations migrations;
  private final IncomingReplicas incoming;

  private final RegionRecovery recovery;

  private final BackgroundWork work;

  private final DeferredTask watcher;

  /** Apart from the watcher, which may be waiting for the service just when the lease runs out. */
  private final DeferredTask leaseGuard;

  /** Runs while a region is changing. The watcher may be waiting for that change. */
  private final DeferredTask changeGuard;

  /** The regions that the last run of {@link #changeGuard} has put in doubt. Only it uses them. */
  private final List<PrimaryReplica> orphaned = new ArrayList<>();

  /** Runs while a region is {@linkplain BackupHosts#markIncomplete incomplete}. */
  private final DeferredTask filler;

  /** One is held while a region gets its {@link PrimaryReplica}. */
  private final InodeLocks beginning;

  /**
   * The regions of this host that should have backups, and how many hosts should have the bytes.
   */
  private final Map<InodeId, Integer> wanted = new ConcurrentHashMap<>();

  /** The regions that the last attempt has left with fewer backups than they should have. */
  private final Set<InodeId> lacking = ConcurrentHashMap.newKeySet();

  /** Whether a check has left a region that others may not use. It is checked again. */
  private final AtomicBoolean anyInDoubt = new AtomicBoolean();

  private final AtomicBoolean clusterChanged = new AtomicBoolean();

  private long lease;

  private List<InodeId> next = List.of();

  /** The caller closes all arguments. */
  public Replicator(
      LentMemory memory, RemoteRegions others, LayoutService layoutService, HeldJournals journals) {
    this.work = new BackgroundWork(memory.environment(), "copy-repair", Integer.MAX_VALUE);
    this.watcher = new DeferredTask(memory.environment(), "copies", this::lookAfterAll);
    this.leaseGuard = new DeferredTask(memory.environment(), "copy-lease", this::guardLease);
    this.changeGuard = new DeferredTask(memory.environment(), "copy-change", this::guardChanges);
    this.filler = new DeferredTask(memory.environment(), "copy-fill", this::completeAll);
    this.beginning = new InodeLocks(memory.environment());
    this.incoming = new IncomingReplicas(memory, this, layoutService, journals);
    this.memory = memory;
    this.hosts =
        new BackupHosts(
            memory,
            others,
            layoutService,
            () -> filler.runWithin(PERIOD),
            this::watch,
            () -> changeGuard.runWithin(PERIOD));
    this.failover = new Failover(memory, this, hosts, work);
    this.migrations = new Migrations(memory, this, layoutService);
    this.inventory = new Inventory(memory, this, hosts);
    this.recovery = new RegionRecovery(memory, this, hosts);
    memory.replicateBy(this);
    layoutService.watch(this::onClusterChange);
    onClusterChange();
  }

  private void onClusterChange() {
    if (hasReplicas()) {
      clusterChanged.set(true);
      leaseGuard.runWithin(Duration.ZERO);
      watcher.runWithin(Duration.ZERO);
    }
  }

  private boolean hasReplicas() {
    return !wanted.isEmpty() || incoming.hasAny();
  }

  /** A replica of this host is new, or has changed its role. */
  void watch() {
    watcher.runWithin(PERIOD);
  }

  Failover failover() {
    return failover;
  }

  BackupHosts hosts() {
    return hosts;
  }

  public IncomingReplicas incoming() {
    return incoming;
  }

  public Migrations migrations() {
    return migrations;
  }

  public Inventory inventory() {
    return inventory;
  }

  /**
   * For how many regions of this host the last attempt to complete their backups has failed: no
   * other host has room, or programs of this host use them through the kernel.
   */
  public int uncopiedRegionCount() {
    return lacking.size();
  }

  // ---- regions of this host

  /**
   * Gives a region of this host backups, or ends them. While programs of this host use the file
   * through the kernel, it gets none; it does as soon as they have closed it.
   *
   * @param number on how many hosts the bytes should be, this one included
   */
  @Override
  public void keep(InodeId inode, int number) {
    if (!memory.hasBytesOf(inode)) {
      makeIfUnwritten(hosts.homes().attributes(inode));
    }
    keepLater(inode, number);
    memory.find(inode).layoutFence().requireUnbuffered(); // later writes have to reach the backups
    if (number <= 1 || isSmall(inode)) {
      try {
        complete(inode, true);
      } catch (FsException e) {
        if (e.errno() != Errno.EAGAIN && e.errno() != Errno.ENXIO) { // the chosen host is away
          throw e;
        }
        LOG.debug("region {} gets its copies soon: {}", inode, e.getMessage());
      }
    }
  }

  /** Makes the region of this host's part, unless it exists or is lost. */
  void makeIfUnwritten(Attributes file) {
    if (isUnwritten(file)) {
      var _ = memory.findOrMake(file.inode(), file.layout().version());
    }
  }

  /**
   * Whether this host is the primary of a part that has no bytes to lose. The file's first writer
   * may be slow, or may have reached only some of the hosts.
   */
  private boolean isUnwritten(Attributes file) {
    return file.size() == 0
        && hosts.steps().isPrimaryIn(file.layout())
        && hosts.steps().ownPart(file.layout()).inSync().isEmpty()
        && (!file.atHome() || memory.wasNeverWritten(file.inode()));
  }

  /** As {@link #keep} for a region that exists, but returns at once. */
  void keepLater(InodeId inode, int number) {
    memory.find(inode).role().wantBackups(number > 1);
    synchronized (this) {
      wanted.put(inode, Math.max(1, number));
      hosts.markIncomplete(inode);
    }
    hosts.markUnchecked(inode);
  }

  /** On how many hosts this primary keeps the bytes of a region. */
  int wanted(InodeId inode) {
    return wanted.getOrDefault(inode, 1);
  }

  /**
   * Asks the service how many replicas a region should have. This host may have missed a change.
   */
  void learnWanted(InodeId inode) {
    Layout layout = hosts.homes().attributes(inode).layout();
    if (hosts.steps().isPrimaryIn(layout)) {
      keepLater(inode, layout.wanted());
    }
  }

  /** Large regions are copied one after the other, so that {@link Throttle} has its effect. */
  private void completeAll() {
    Map<Boolean, List<InodeId>> bySize =
        hosts.incomplete().stream().collect(Collectors.partitioningBy(this::isSmall));
    work.forEach(bySize.getOrDefault(true, List.of()), this::completeOrNote);
    bySize.getOrDefault(false, List.of()).forEach(this::completeOrNote);
    if (!hosts.incomplete().isEmpty()) {
      filler.runWithin(PERIOD);
    }
  }

  private boolean isSmall(InodeId inode) {
    LentRegion region = memory.findOrNull(inode);
    return region == null || region.slot().size() <= SMALL_BYTES;
  }

  private void completeOrNote(InodeId inode) {
    logged(() -> complete(inode, false));
    PrimaryReplica primary = primaryOf(inode);
    long filled = primary == null ? 0 : primary.backups().stream().filter(Backup::isFilled).count();
    if (hosts.incomplete().contains(inode) && filled < wanted(inode) - 1) {
      lacking.add(inode);
    }
    if (!hosts.incomplete().contains(inode)) { // also if another thread has just completed it
      lacking.remove(inode);
    }
  }

  /** How many backups this host has of regions of other primaries. */
  public int heldCopyCount() {
    return memory.heldCopies().all().size();
  }

  /**
   * How many regions of this host outlive it, because another host has a backup that is in sync.
   */
  public int copiedRegionCount() {
    int count = 0;
    for (InodeId inode : wanted.keySet()) {
      PrimaryReplica primary = primaryOf(inode);
      count +=
          primary != null
                  && primary.backups().stream()
                      .anyMatch(backup -> backup.isInSync() && !backup.isDoubted())
              ? 1
              : 0;
    }
    return count;
  }

  /** Null if the region is gone, or has no backups. */
  private @Nullable PrimaryReplica primaryOf(InodeId inode) {
    return PrimaryReplica.of(memory.findOrNull(inode));
  }

  /** What is left to do until all regions of this host have their backups. */
  public PendingResyncs repairs() {
    int regions = 0;
    long bytes = 0;
    for (InodeId inode : hosts.incomplete()) {
      LentRegion region = memory.findOrNull(inode);
      PrimaryReplica primary = PrimaryReplica.of(region);
      List<Backup> backups = primary == null ? List.of() : primary.backups();
      int needed = wanted(inode) - 1;
      if (region != null && backups.stream().filter(Backup::isFilled).count() < needed) {
        long size = region.slot().size();
        long done =
            backups.stream()
                .filter(one -> !one.isDoubted())
                .mapToLong(one -> one.isFilled() ? size : one.copiedBytes())
                .sum();
        regions++;
        bytes += Math.max(0, needed * size - done);
      }
    }
    return new PendingResyncs(regions, bytes);
  }

  /**
   * @param awaited as in {@link Resync#complete}
   */
  private void complete(InodeId inode, boolean awaited) {
    LentRegion region = memory.findOrNull(inode);
    Integer number = wanted.get(inode);
    if (region == null || number == null) {
      forgetIfGone(inode);
      return;
    }
    checkPrimary(inode);
    if (number <= 1) {
      PrimaryReplica ending = PrimaryReplica.of(region);
      if (ending != null) {
        ending.want(1);
        ending.endUnlessMoving();
      }
      forgetIfGone(inode);
      return;
    }
    PrimaryReplica primary = begun(inode, region, number);
    if (primary != null) {
      primary.want(number);
      if (primary.resync().complete(awaited)) {
        hosts.incomplete().remove(inode);
        lacking.remove(inode);
        if (!primary.isComplete()
            || !primary.isInUse()) { // a backup was lost since, or it has moved
          hosts.markIncomplete(inode);
        }
      }
    }
  }

  /**
   * Gives a new, empty region the backups that its layout has in sync from the beginning. {@link
   * #keepLater} has to follow when their hosts can be asked for them.
   */
  void beginInSync(LentRegion region, Attributes file, List<Backup> backups) {
    long valid = hosts.homes().lease();
    PrimaryReplica primary =
        new PrimaryReplica(
            file.inode(),
            region,
            hosts,
            file.layout().wanted(),
            valid < 0 ? PrimaryReplica.UNKNOWN_LEASE : valid);
    primary.beginInSync(backups);
    boolean _ = region.role().beginBackups(primary::isChangedByThisThread); // nobody has it open
    region.changes().order(primary);
  }

  /** Null if the region cannot have backups now. */
  private @Nullable PrimaryReplica begun(InodeId inode, LentRegion region, int number) {
    return beginning.<@Nullable PrimaryReplica>get(
        inode,
        () -> {
          PrimaryReplica known = PrimaryReplica.of(region);
          if (known != null) {
            return known;
          }
          long valid = hosts.homes().lease();
          if (valid < 0) {
            return null;
          }
          PrimaryReplica primary = new PrimaryReplica(inode, region, hosts, number, valid);
          if (!region.role().beginBackups(primary::isChangedByThisThread)) {
            return null;
          }
          region.changes().order(primary);
          return primary;
        });
  }

  /**
   * Forgets a region that is gone or needs no backups. That may have changed since the caller
   * looked.
   */
  private synchronized void forgetIfGone(InodeId inode) {
    LentRegion region = memory.findOrNull(inode);
    if (region == null || (wanted(inode) == 1 && PrimaryReplica.of(region) == null)) {
      wanted.remove(inode);
      lacking.remove(inode);
      hosts.incomplete().remove(inode);
    }
  }

  /** Lets a region have backups, because one of its replicas is about to move. */
  PrimaryReplica forMove(InodeId inode, LentRegion region, int number) {
    region.layoutFence().requireUnbuffered(); // memory beyond the size does not move
    PrimaryReplica primary = begun(inode, region, number);
    if (primary == null) {
      throw region.slot().isDirect()
          ? new FsException(Errno.EBUSY, "programs of its host have the file open")
          : new FsException(Errno.EAGAIN, "region " + inode + " cannot get replicas now");
    }
    primary.want(number);
    keepLater(inode, number);
    return primary;
  }

  /** Drops the backup that a move has added, if it is one too many. */
  void abortMove(InodeId inode, NodeId to) {
    PrimaryReplica primary = primaryOf(inode);
    if (primary != null) {
      primary.resync().endMove(to);
      if (primary.isOnlyMoving()) {
        complete(inode, false);
      } else {
        primary.inOrder(primary.resync()::endSurplus);
      }
    }
  }

  /**
   * Ends the role {@link ReplicaRole#UNDECIDED} of a region, because the layout names this host as
   * its primary. The backups in sync stay so.
   *
   * @param equal as in {@link InheritedBackups#add}
   */
  void serve(LentRegion region, Attributes file, boolean equal) {
    InodeId inode = file.inode();
    // Under an older layout, this host had another part, or was about to get a further one.
    var _ = region.slot().raiseLeastLayout(file.layout().version());
    ReplicaSet part = hosts.steps().ownPart(file.layout());
    if (!part.isReplicated()) {
      region.role().wantBackups(false);
      region.role().resume(null);
      return;
    }
    PrimaryReplica primary =
        new PrimaryReplica(inode, region, hosts, part.wanted(), PrimaryReplica.UNKNOWN_LEASE);
    primary.inherit(file.layout(), equal);
    beginning.run(
        inode,
        () -> {
          region.changes().order(primary);
          region.role().resume(primary::isChangedByThisThread);
        });
    keepLater(inode, part.wanted());
    logged(() -> checkPrimary(inode));
    if (equal) {
      logged(() -> primary.inOrder(primary.resync()::endSurplus)); // adopts the backups at once
    }
  }

  /** Runs the {@link RegionRecovery}. To be called once, before the regions are used. */
  public void recover() {
    recovery.run();
  }

  /** Runs a short task when the hosts of all backups that have ended so far were told of it. */
  public void afterDrops(Runnable task) {
    hosts.later(() -> hosts.later(task)); // a removed region queues its drops from the same queue
  }

  @Override
  public void deleted(InodeId inode) {
    inventory.forget(inode);
  }

  @Override
  public void onMemoryLost() {
    inventory.onLoss();
  }

  @Override
  public void replaceLost(InodeId inode) {
    failover.replaceLost(inode);
  }

  /** Compares a part of a region of this host with its backups. */
  public CopiesChecked compare(InodeId inode, long from) {
    if (!memory.hasBytesOf(inode) && isUnwritten(hosts.homes().attributes(inode))) {
      return CopiesChecked.getDefaultInstance();
    }
    LentRegion region = memory.find(inode);
    PrimaryReplica primary = PrimaryReplica.of(region);
    if (primary == null) {
      return CopiesChecked.getDefaultInstance();
    }
    ReplicaComparison.Compared compared =
        new ReplicaComparison(inode, region, primary, hosts).compare(from, COMPARED_BYTES);

    return CopiesChecked.newBuilder()
        .setNext(compared.next())
        .setComplete((int) primary.backups().stream().filter(Backup::isFilled).count())
        .setDifferent(compared.different())
        .build();
  }

  /**
   * Makes this host the primary of a file of which it has no part. The region is a candidate backup
   * until the service has agreed, so a failure or a crash at any point leaves nothing behind.
   *
   * @param claim fills the region, and has the service change the layout
   * @throws FsException if this host is not the primary
   */
  public void restore(Attributes file, Consumer<LentRegion> claim) {
    InodeId inode = file.inode();
    long number = memory.environment().random().nextLong() | 1;
    memory.makeBackup(inode, number, NodeId.NONE, null);
    failover.takeOver(
        inode,
        () -> {
          claim.accept(memory.heldCopies().find(inode, number));
          return new RegionStat(file.size(), file.allocatedBytes(), file.mtime(), file.ctime());
        });
  }

  // ---- looking after them

  private void guardLease() {
    for (InodeId inode : wanted.keySet()) {
      PrimaryReplica primary = primaryOf(inode);
      if (primary != null && hosts.homes().lease() < 0) {
        doubt(primary);
      }
    }
  }

  private void guardChanges() {
    orphaned.forEach(primary -> logged(primary::endDoubtIfHome));
    orphaned.clear();
    for (PrimaryReplica primary : hosts.changing()) {
      changeGuard.runWithin(PERIOD);
      if (primary.hasOrphanedChange()) {
        orphaned.add(primary);
        doubt(primary);
      }
    }
  }

  private void doubt(PrimaryReplica primary) {
    logged(primary::doubtPrimary);
    anyInDoubt.set(true);
    watch();
  }

  private void lookAfterAll() {
    boolean[] idle = {false};
    logged(() -> idle[0] = lookAfter());
    if (hasReplicas() || !hosts.unchecked().isEmpty()) {
      watcher.runWithin(idle[0] ? AUDIT_PERIOD : PERIOD);
    }
  }

  /** Returns whether nothing is left to do. */
  private boolean lookAfter() {
    long now = hosts.homes().lease();
    if (anyInDoubt.getAndSet(false) || now != lease || now < 0) {
      wanted.keySet().forEach(inode -> logged(() -> checkPrimary(inode)));
      lease = now;
    }
    if (now < 0) {
      return false;
    }
    List<NodeId> ended = hosts.takeEnded();
    ended.forEach(host -> doubtBackups(host, wanted.keySet()));
    if (clusterChanged.getAndSet(false) || !ended.isEmpty()) {
      hosts.unchecked().addAll(wanted.keySet()); // hosts of version 0.2 do not report their losses
    }
    boolean journals = incoming.holdsJournals(); // they make backups without a call
    boolean orphans = failover.replaceEnded();
    checkSome();
    return !journals && !orphans && !anyInDoubt.get() && hosts.unchecked().isEmpty();
  }

  /** Another host says that it has lost its bytes of these files. */
  public void lostAt(NodeId host, List<InodeId> inodes) {
    doubtBackups(host, inodes);
    if (inodes.stream().anyMatch(memory.heldCopies()::has)) {
      failover.askSoon();
    }
  }

  private void doubtBackups(NodeId host, Collection<InodeId> inodes) {
    for (InodeId inode : inodes) {
      PrimaryReplica primary = primaryOf(inode);
      if (primary != null) {
        primary.doubtBackupAt(host);
      }
    }
  }

  /** As {@link PrimaryReplica#mayUseBackupAt}. */
  public boolean mayUseBackupAt(NodeId host, InodeId inode) {
    PrimaryReplica primary = primaryOf(inode);
    return primary != null && primary.mayUseBackupAt(host);
  }

  private void checkPrimary(InodeId inode) {
    LentRegion region = memory.findOrNull(inode);
    PrimaryReplica primary = PrimaryReplica.of(region);
    if (region == null || primary == null) {
      return;
    }
    try {
      if (!primary.confirmPrimary()) {
        LOG.info("another host has replaced this one as the home of region {}", inode);
        memory.abandon(inode, region, NotPrimaryException.UNKNOWN);
      }
    } finally {
      if (!primary.isHome() || region.slot().state() == SlotLayout.MOVING) {
        anyInDoubt.set(true);
        watch();
      }
    }
  }

  /** Looks at the backups of some unchecked regions, and in time at those of all. */
  private void checkSome() {
    if (next.isEmpty()) {
      next = List.copyOf(hosts.unchecked());
    }
    int count = Math.min(LOOKED_AT, next.size());
    for (InodeId inode : next.subList(0, count)) {
      hosts.unchecked().remove(inode); // a check that fails marks it again
      PrimaryReplica primary = primaryOf(inode);
      if (primary != null) {
        logged(primary.resync()::check);
      }
    }
    next = next.subList(count, next.size());
  }

  @Override
  public void close() {
    recovery.close();
    migrations.close();
    work.close();
    watcher.close();
    leaseGuard.close();
    changeGuard.close();
    filler.close();
    failover.close();
    inventory.close();
    hosts.close();
  }
}
