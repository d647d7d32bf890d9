package io.regionfs.memory.store;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.restart.AppendRecords;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.AppendOutcomeQuery;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.ByteCounts;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.store.files.BackingFiles;
import io.regionfs.memory.store.files.Budget;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.memory.store.keys.Exposures;
import io.regionfs.memory.store.keys.KeyRounds;
import io.regionfs.memory.store.keys.MappedChunks;
import io.regionfs.memory.store.slots.CardTables;
import io.regionfs.memory.store.slots.LoopbackAtomics;
import io.regionfs.memory.store.slots.RegionSlot;
import io.regionfs.memory.store.slots.SlotTable;
import io.regionfs.memory.words.BarrierRounds;
import io.regionfs.memory.words.WordWatches;
import io.regionfs.metadata.AllowanceService;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Fabric;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The regions whose home is this host. Programs of this host reach them through {@link Regions},
 * other hosts through {@code HomeHandler}.
 *
 * <p>Locks are taken in this order:
 *
 * <ol>
 *   <li>the region's turn to append ({@link AppendLock})
 *   <li>the lock of {@link BackupReplicas}, while a region becomes a copy or the other way round
 *   <li>{@link KnownAppends#changing}
 *   <li>the region's lock
 *   <li>the lock of {@link MappedChunks}, {@link Exposures}, {@link SlotTable} or {@link
 *       LoopbackAtomics}, never two of them
 * </ol>
 */
public final class LentMemory implements Regions {
  private static final Logger LOG = LoggerFactory.getLogger(LentMemory.class);

  private static final int MOST_REMEMBERED = 4096;

  private final Environment environment;
  private final MemoryDirectory directory;
  private final SlotTable slots;
  private final RegionContext host;
  private final LoopbackAtomics loopback;
  private final BounceBuffers bounceBuffers;
  private final CardTables cardTables;
  private volatile Consumer<InodeId> whenRemoved = inode -> {};
  private final IntFunction<TransferBuffer> buffers;

  private final long generation;
  private final ConcurrentMap<InodeId, LentRegion> regions = new ConcurrentHashMap<>();

  /**
   * Regions that {@link #end} has removed while hosts had them open. They are not created again.
   */
  private final Set<InodeId> ended = ConcurrentHashMap.newKeySet();

  private final Set<InodeId> lostUnreported = ConcurrentHashMap.newKeySet();

  /** Regions whose files programs went on using after the former process had ended. */
  private final Set<InodeId> stillUsed = new HashSet<>();

  private final HugePageMaker hugePages;

  private final ByteCounts traffic = new ByteCounts();

  private final BackupReplicas held;
  private final RunningRemovals removals = new RunningRemovals();
  private final SpareRegions spare;
  private final CleanerWatch cleaners;

  /** The layout versions in which the latest regions have left this host, the oldest first. */
  private final Map<InodeId, Long> departures =
      Collections.synchronizedMap(BoundedMap.fifo(MOST_REMEMBERED));

  /**
   * The latest files that were deleted, the oldest first. Nobody would free a new region of one.
   */
  private final Set<InodeId> deletions =
      Collections.synchronizedSet(BoundedMap.fifoSet(MOST_REMEMBERED));

  /** Null until this host can reach others. */
  private volatile @Nullable Replication replication;

  private volatile boolean closed;

  /** An earlier process may have freed memory, and have ended before the service heard of it. */
  private volatile boolean mayHaveUnreported = true;

  private volatile boolean draining;
  private volatile Consumer<Boolean> drainRecord = drained -> {};
  private volatile AppendLog appends = AppendLog.NONE;

  /** Looks after the replicas of this host's regions. */
  public interface Replication {
    /** As {@link Regions#keepCopies}. */
    void keep(InodeId inode, int wanted);

    /** As {@link Regions#replaceLost}. */
    void replaceLost(InodeId inode);

    void deleted(InodeId inode);

    /** Regions or backups of this host have lost their memory. */
    void onMemoryLost();
  }

  private LentMemory(
      MemoryDirectory directory,
      SlotTable slots,
      RegionContext host,
      SpareRegions spare,
      Fabric fabric,
      IntFunction<TransferBuffer> buffers) {
    this.environment = host.environment();
    this.directory = directory;
    this.slots = slots;
    this.host = host;
    this.loopback = host.loopback();
    this.spare = spare;
    this.bounceBuffers = new BounceBuffers(environment, fabric, Access.REMOTE_WRITE);
    this.cardTables = new CardTables(fabric);
    this.buffers = buffers;
    this.generation = environment.random().nextLong();
    this.hugePages = new HugePageMaker(host, regions.values());
    this.held = new BackupReplicas(slots, host, inode -> whenRemoved.accept(inode));
    this.cleaners = new CleanerWatch(this, slots);
  }

  /** As {@link io.regionfs.memory.store.slots.ChangeTracker#cards}. */
  public @Nullable CardTableLayout cardsOf(LentRegion region) {
    return region.slot().tracker().cards(cardTables);
  }

  public Environment environment() {
    return environment;
  }

  /**
   * Opens the directory and finds the regions that a former process left in it.
   *
   * @param fabric the caller closes it after this object
   * @param self the address at which the fabric listens, for other hosts and for this one itself;
   *     it has to listen until this object is closed
   * @param buffers makes the buffers of {@link #newBuffer}, of a capacity in bytes
   * @throws IOException if the directory cannot be used, or another process uses it
   */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // both are closed by the result, or here
  public static LentMemory open(
      Environment environment,
      LentMemoryOptions options,
      Fabric fabric,
      InetSocketAddress self,
      IntFunction<TransferBuffer> buffers)
      throws IOException {
    MemoryDirectory directory = MemoryDirectory.lock(options.directory());
    @Nullable SlotTable slots = null;
    boolean done = false;
    try {
      slots = SlotTable.open(options.directory().resolve(MemoryDirectory.SLOTS), fabric);
      BackingFiles files = new BackingFiles(options.files(), options.hugePages());
      LoopbackAtomics loopback = new LoopbackAtomics(environment, fabric, self);
      Budget budget = new Budget(options.budgetBytes());
      RegionContext host =
          new RegionContext(
              environment,
              files,
              budget,
              new MappedChunks(files, options.maxMappings()),
              new Exposures(
                  environment, fabric, budget, options.pinBudgetBytes(), options.maxExposures()),
              new Allowances(environment),
              fabric.limits().atomics(),
              loopback,
              new LingeringMappings(environment),
              new WordWatches(environment),
              new BarrierRounds(environment),
              new BufferRecalls(environment));
      SpareRegions spare = new SpareRegions(options, fabric, host);
      LentMemory memory = new LentMemory(directory, slots, host, spare, fabric, buffers);
      memory.recover(options.files());
      files.watchBy(memory.cleaners);
      if (options.hugePages()) {
        memory.hugePages.start();
      }
      done = true;
      return memory;
    } finally {
      if (!done) {
        if (slots != null) {
          slots.close();
        }
        directory.close();
      }
    }
  }

  /**
   * Finds the regions of the former process. Each region has a slot, and a file if it has ever held
   * memory. The slot of a region that has lost its memory is freed, and a file without a slot is
   * deleted.
   */
  private void recover(Path files) throws IOException {
    Set<InodeId> withFile = filesFound(files);
    for (RegionSlot slot : slots.occupiedSlots()) {
      InodeId retired = slot.retired();
      if (retired != null) {
        withFile.remove(retired);
        host.files().delete(retired);
        slots.vacate(slot);
        continue;
      }
      InodeId inode = slot.inode();
      boolean hasFile = withFile.contains(inode);
      boolean isKnown = regions.containsKey(inode) || held.has(inode);
      if (isKnown || (!hasFile && slot.allocatedBytes() != 0)) {
        LOG.warn("Region {} has lost its memory", inode);
        directory.coverNothing();
        slots.vacate(slot);
        continue;
      }
      if (slot.state() == SlotLayout.IS_COPY) {
        held.recover(slot);
        continue;
      }
      LentRegion region = new LentRegion(inode, slot, host, KnownAppends.fromNowOn(environment));
      region.appendTurn().inherit();
      if (hasFile && region.recover()) {
        stillUsed.add(inode);
      }
      host.bufferRecalls().onChanged(region);
      regions.put(inode, region);
    }
    withFile.removeAll(regions.keySet());
    withFile.removeAll(held.all().keySet());
    for (InodeId orphan : withFile) {
      LOG.debug("removing the memory of region {}, which has no slot", orphan);
      directory.coverNothing();
      host.files().delete(orphan);
    }
    if (!regions.isEmpty()) {
      LOG.info(
          "Found {} regions with {} bytes in {}",
          regions.size(),
          host.budget().usedBytes(),
          directory.path());
    }
  }

  private static Set<InodeId> filesFound(Path files) throws IOException {
    Set<InodeId> found = new HashSet<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(files)) {
      for (Path entry : entries) {
        String name = String.valueOf(entry.getFileName());
        if (BackingFiles.isRegionName(name)) {
          found.add(BackingFiles.inodeOf(name));
        }
      }
    }
    return found;
  }

  /**
   * Changes when this process starts again. Everything that it gave out to other hosts before is
   * then invalid.
   */
  public long generation() {
    return generation;
  }

  /**
   * The files that programs of this host had open or mapped when the former process ended, and
   * still had when this process began.
   */
  public Set<InodeId> stillUsed() {
    return Collections.unmodifiableSet(stillUsed);
  }

  /** From now on appends are recorded. Called before anybody can append. */
  public void recordAppendsIn(AppendRecords records) {
    records.recover(inode -> {
      LentRegion region = regions.get(inode);
      return region == null ? -1 : region.slot().size();
    });
    records.recoverWords(new RecoveredWords());
    appends = new AppendLog(records);
  }

  private final class RecoveredWords implements AppendRecords.RecoveredWords {
    @Override
    public OptionalLong read(InodeId inode, long offset) {
      try {
        return OptionalLong.of(find(inode).words().readRecovered(offset));
      } catch (FsException e) {
        return OptionalLong.empty();
      }
    }

    @Override
    public boolean onUndone(InodeId inode, long id) {
      LentRegion region = find(inode);
      region.words().onUndone(id);
      return !region.role().is(ReplicaRole.SOLE);
    }
  }

  @Override
  public OptionalLong findWordChange(InodeId inode, NodeId host, AppendOutcomeQuery query) {
    return appends.findWordChange(inode, query, environment.nanos());
  }

  public WordWatches wordWatches() {
    return host.watches();
  }

  public BarrierRounds barrierRounds() {
    return host.rounds();
  }

  public BufferRecalls bufferRecalls() {
    return host.bufferRecalls();
  }

  public AppendLog appends() {
    return appends;
  }

  /** Visits the regions that are no backups. */
  public void forEachRegion(BiConsumer<InodeId, LentRegion> visit) {
    regions.forEach(visit);
  }

  @Override
  public boolean isUsedByKernel(InodeId inode) {
    LentRegion region = regions.get(inode);
    return region != null && region.isUsedByKernel();
  }

  HugePageMaker hugePages() {
    return hugePages;
  }

  /** Memory into which other hosts put the bytes that this host is to write for them. */
  public BounceBuffers bounceBuffers() {
    return bounceBuffers;
  }

  public KeyRounds keyRounds() {
    return host.exposures().rounds();
  }

  /** Closes the keys that a host has got for one transfer. */
  public void endLoan(long loan) {
    host.exposures().endLoan(loan);
  }

  /** The listener hears of each region or backup that ends or moves away. It must not wait. */
  public void whenRemoved(Consumer<InodeId> listener) {
    whenRemoved = listener;
  }

  /**
   * Whether this host must change a region's size with its device once another host has attached to
   * the region.
   */
  public boolean sharesSizesByDevice() {
    return host.atomics() == AtomicCapability.DEVICE;
  }

  /**
   * Where another host reaches the region's slot.
   *
   * @param access the most that the host's key may permit
   */
  public SlotTable.Place slotPlace(LentRegion region, Access access) {
    RegionSlot slot = region.slot();
    return access != Access.REMOTE_WRITE
        ? Objects.requireNonNullElse(spare.slotsOf(region), slots).readable(slot, access)
        : new SlotTable.Place(slot.remoteAddress(), slot.remoteKey());
  }

  /**
   * Returns a region, or fails with {@link NotPrimaryException} if it is not here, and with EAGAIN
   * if this host is just becoming its primary.
   */
  public LentRegion find(InodeId inode) {
    LentRegion region = regions.get(inode);
    if (region == null) {
      if (held.isCandidate(inode)) {
        throw new FsException(Errno.EAGAIN, "this host is becoming the home of region " + inode);
      }
      region = regions.get(inode); // it may have become so in between
    }
    if (region == null) {
      throw new NotPrimaryException(
          inode, departures.getOrDefault(inode, NotPrimaryException.UNKNOWN));
    }
    return region;
  }

  public @Nullable LentRegion findOrNull(InodeId inode) {
    return regions.get(inode);
  }

  /** Makes the region of a new file, if there is none yet. */
  public void make(InodeId inode) {
    var _ = findOrMake(inode, ANY_LAYOUT);
  }

  /**
   * As {@link #find}, but makes an empty region of a file that was never written. It makes none for
   * a caller that may not know that the file has moved away: nobody would read its bytes.
   *
   * @param layoutVersion that the caller knows, or {@link #ANY_LAYOUT}
   */
  public LentRegion findOrMake(InodeId inode, long layoutVersion) {
    checkInode(inode);
    LentRegion found = regions.get(inode);
    if (found != null) {
      return found;
    }
    // A copy has the same file as a region would.
    return held.underLock(() -> {
      Long left = departures.get(inode);
      boolean outdated =
          left != null
              && (left == NotPrimaryException.UNKNOWN
                  || layoutVersion < left
                  || layoutVersion == ANY_LAYOUT);
      return held.has(inode) || outdated
          ? find(inode)
          : regions.computeIfAbsent(inode, this::newRegion);
    });
  }

  private LentRegion newRegion(InodeId inode) {
    if (closed) {
      throw new FsException(Errno.EIO, "the home is shutting down");
    }
    if (ended.contains(inode)) {
      throw new FsException(Errno.EIO, "region " + inode + " was ended");
    }
    if (deletions.contains(inode)) {
      throw new FsException(Errno.ENOENT, "file " + inode + " was deleted");
    }
    if (directory.isLost(inode)) {
      throw new NotPrimaryException(inode, NotPrimaryException.UNKNOWN);
    }
    departures.remove(inode);
    LentRegion region = new LentRegion(inode, slots.occupy(inode, environment.timeOfDay()), host);
    region.words().barriers().onCreated();
    return region;
  }

  /** Other numbers mark a free or a retired slot. */
  private static void checkInode(InodeId inode) {
    if (inode.value() <= 0) {
      throw new FsException(Errno.EINVAL, inode + " is no inode");
    }
  }

  @Override
  @MustBeClosed
  public Region open(InodeId inode, NodeId home, boolean mayBeNew) {
    return open(inode, home, mayBeNew, ANY_LAYOUT);
  }

  @Override
  @MustBeClosed
  public Region open(InodeId inode, NodeId home, boolean mayBeNew, long layoutVersion) {
    return LocalRegion.patient(
        mayBeNew ? findOrMake(inode, layoutVersion) : find(inode), traffic, appends, layoutVersion);
  }

  @Override
  @MustBeClosed
  public Region openUnderLease(InodeId inode, NodeId home, long layoutVersion, long lease) {
    return LocalRegion.patient(find(inode), traffic, appends, layoutVersion).underLease(lease);
  }

  @Override
  public NodeId bufferingHost(InodeId inode, NodeId home) {
    return BufferLease.holderOf(find(inode).slot().bufferLease());
  }

  @Override
  public long fence(InodeId inode, NodeId host, long layoutVersion) {
    if (!held.has(inode)) { // a backup that is promoted later changes the layout's version
      find(inode).layoutFence().raise(layoutVersion);
    }
    return Math.max(0, freeBytes());
  }

  @Override
  public Region readBackup(InodeId inode, NodeId host, long number) {
    return LocalRegion.patient(held.find(inode, number), traffic, AppendLog.NONE, ANY_LAYOUT);
  }

  @Override
  public RegionStat stat(InodeId inode, NodeId home) {
    LentRegion region = find(inode);
    region.awaitRecall();
    return region.layoutFence().pass(ANY_LAYOUT, region::stat);
  }

  @Override
  public RegionStat confirmedStat(InodeId inode, NodeId home) {
    return LocalRegion.patient(find(inode), traffic, appends, ANY_LAYOUT).stat();
  }

  @Override
  public boolean isEmpty(InodeId inode, NodeId home) {
    return wasNeverWritten(inode) || stat(inode, home).size() == 0;
  }

  @Override
  public void drop(InodeId inode, NodeId home) {
    drop(inode);
  }

  @Override
  public void end(InodeId inode) {
    ended.add(inode);
    drop(inode, true);
  }

  public MemoryDirectory directory() {
    return directory;
  }

  /** Whether this host has a region or a copy of the file. */
  public boolean hasBytesOf(InodeId inode) {
    return held.underLock(() -> held.has(inode) || regions.containsKey(inode));
  }

  /**
   * Promises to make no region of a file under a layout before this version, in which a backup
   * takes its place. Returns false if this host has the file's bytes.
   */
  public boolean tryGiveUp(InodeId inode, long layoutVersion) {
    return held.underLock(() -> {
      boolean lacks = !hasBytesOf(inode);
      if (lacks) {
        departures.merge(inode, layoutVersion, Math::max);
      }
      return lacks;
    });
  }

  /**
   * The files that had writers, but no size at the service, when this memory began. A first writer
   * that is late must not make their regions: a second one may have written to the former memory.
   */
  public Set<InodeId> lostUnreported() {
    return lostUnreported;
  }

  /** To be asked only for a file of this home. Its writer may have ended before it came here. */
  public boolean wasNeverWritten(InodeId inode) {
    return findOrNull(inode) == null && directory.covers(inode) && !hasBytesOf(inode);
  }

  /** Begins the empty backup of a file that its primary has just made, if there is none yet. */
  public void makeFirstBackup(InodeId inode, long number, NodeId primary) {
    held.runUnderLock(() -> {
      if (!hasBytesOf(inode) && !directory.isLost(inode)) {
        held.make(inode, number, primary);
      }
    });
  }

  public SpareRegions spare() {
    return spare;
  }

  /** Runs a task that gives a region the bytes of its file's other parts. No quota refuses them. */
  public void mergeParts(LentRegion region, Runnable task) {
    host.allowances().exempt(region.lentSlot(), task);
  }

  public BackupReplicas heldCopies() {
    return held;
  }

  /** From now on, regions can have backups at other hosts. */
  public void replicateBy(Replication now) {
    replication = now;
  }

  public boolean hasCopies(InodeId inode) {
    LentRegion region = regions.get(inode);
    return region != null && region.changes().order() != null;
  }

  @Override
  public void keepCopies(InodeId inode, NodeId home, int wanted) {
    Replication now = replication;
    if (now == null) {
      throw new FsException(Errno.EOPNOTSUPP, "this host cannot make replicas");
    }
    now.keep(inode, wanted);
  }

  @Override
  public void replaceLost(InodeId inode, NodeId copy) {
    Replication now = replication;
    if (now != null) {
      now.replaceLost(inode);
    }
  }

  /**
   * Begins an empty backup, and drops what this host had of the file.
   *
   * @param stale the region that the caller has found to be out of date; null: there was none
   */
  public void makeBackup(InodeId inode, long number, NodeId primary, @Nullable LentRegion stale) {
    checkInode(inode);
    if (closed || number == 0) {
      throw new FsException(Errno.EIO, "no replica can be made now");
    }
    if (draining) {
      throw new FsException(Errno.ENOSPC, "the other host is being drained");
    }
    held.runUnderLock(() -> {
      if (stale != null) {
        abandon(inode, stale, NotPrimaryException.UNKNOWN);
      }
      if (regions.containsKey(inode)) {
        throw new FsException(Errno.EAGAIN, "this host has just got a part of file " + inode);
      }
      held.make(inode, number, primary);
      directory.forgetLoss(inode);
    });
  }

  /** As {@link Regions#beginPart}. The caller has checked the version. */
  public void beginPart(InodeId inode, long number, long layoutVersion, long bytes) {
    checkInode(inode);
    if (closed || number == 0) {
      throw new FsException(Errno.EIO, "no part can be made now");
    }
    if (freeBytes() < bytes) {
      throw new FsException(Errno.ENOSPC, "the other host is full by now");
    }
    held.runUnderLock(() -> {
      if (hasBytesOf(inode)) {
        throw new FsException(Errno.EBUSY, "the other host has bytes of file " + inode);
      }
      held.makePending(inode, number, layoutVersion);
    });
  }

  /** Tells the service at once what a region uses, if a quota limits that. */
  public void reportUse(LentRegion region) {
    host.allowances().onFreed(region.lentSlot());
  }

  /** As {@link BackupReplicas#promote}. */
  public @Nullable LentRegion promote(InodeId inode, BackupReplicas.Held seen) {
    Consumer<LentRegion> publish =
        region -> {
          regions.put(inode, region);
          departures.remove(inode);
          host.allowances().onPromoted(region.lentSlot());
          host.bufferRecalls().onChanged(region);
        };
    return held.<@Nullable LentRegion>underLock(() -> held.promote(inode, seen, host, publish));
  }

  /** Keeps a region as a backup, because this version of the layout has promoted another host. */
  public void demote(InodeId inode, LentRegion region, long version) {
    depart(inode, region, version, () -> held.keep(region));
  }

  /** Frees a region that has another primary since this version. Its backups belong to that. */
  public void abandon(InodeId inode, LentRegion region, long version) {
    depart(inode, region, version, () -> region.drop(slots, false));
  }

  public CleanerWatch cleaners() {
    return cleaners;
  }

  Collection<LentRegion> regions() {
    return regions.values();
  }

  /** Ends regions, backups and cached copies whose files were removed. Returns how many. */
  int giveUp(List<LentRegion> lost) {
    int count = 0;
    for (LentRegion region : lost) {
      count += spare.giveUp(region) || held.underLock(() -> giveUp(region)) ? 1 : 0;
    }
    Replication now = replication;
    if (now != null && count > 0) {
      now.onMemoryLost();
    }
    return count;
  }

  private boolean giveUp(LentRegion region) {
    InodeId inode = region.inode();
    BackupReplicas.Held backup = held.all().get(inode);
    if (!region.equals(backup != null ? backup.region() : regions.get(inode))) {
      return false;
    }
    region.onGivenUp();
    if (region.slot().size() > 0 || region.slot().isDirect()) {
      directory.onLost(inode);
    }
    held.drop(inode);
    remove(inode, region, false, () -> region.drop(slots, false));
    return true;
  }

  private void depart(InodeId inode, LentRegion region, long version, Runnable end) {
    held.runUnderLock(() -> {
      region.leftInVersion(version);
      departures.put(inode, version);
      remove(inode, region, false, end);
    });
  }

  /**
   * Frees everything that a deleted inode holds here. Hosts that have it open get EIO. Does nothing
   * if there is no such region.
   */
  public void drop(InodeId inode) {
    drop(inode, false);
  }

  private void drop(InodeId inode, boolean open) {
    deletions.add(inode);
    held.drop(inode);
    directory.forgetLoss(inode);
    Replication now = replication;
    if (now != null) {
      now.deleted(inode);
    }
    LentRegion region = regions.get(inode);
    if (region != null) {
      removals.run(() -> remove(inode, region, true, () -> region.drop(slots, open)));
    }
  }

  /**
   * @param deleted as in {@link ChangeOrder#regionRemoved}
   * @param end ends the region, unless another thread has removed it
   */
  private void remove(InodeId inode, LentRegion region, boolean deleted, Runnable end) {
    if (regions.remove(inode, region)) {
      whenRemoved.accept(inode);
      ChangeOrder order = region.changes().order();
      if (order != null) {
        order.regionRemoved(deleted);
      }
      end.run();
      region.changes().order(null); // who has it open now hears that it is gone
      host.allowances().forget(inode);
    }
  }

  /** Completes when the regions and backups are freed that other threads are removing now. */
  public CompletableFuture<Void> removalsInProgress() {
    return held.underLock(removals::ended); // backups and moved regions are freed under this lock
  }

  /** Whether the kernel is freeing a region's memory. That waits for nothing else. */
  public boolean isFreeing() {
    return host.budget().isFreeing();
  }

  @Override
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker")
  public TransferBuffer newBuffer(int bytes) {
    return buffers.apply(bytes);
  }

  /**
   * From now on, quotas may limit the memory of files, until {@link #quotasChanged} says that they
   * do not.
   *
   * @param patience how long programs of this host wait for the service; null: without limit
   */
  public void limitBy(AllowanceService metadata, @Nullable Duration patience) {
    host.allowances().waitFor(patience);
    host.allowances().limit(0, metadata);
  }

  /**
   * For a host that is shutting down: writes that need the metadata service because of a quota fail
   * with ETIMEDOUT if it has not answered after this time.
   */
  public void giveUpAfter(Duration limit) {
    host.allowances().giveUpAfter(limit);
  }

  /**
   * Reports what the files use whose memory is limited now.
   *
   * @param version of the quotas
   * @param metadata null: no quota limits the memory of files
   */
  public void quotasChanged(long version, @Nullable AllowanceService metadata) {
    if (metadata == null) {
      host.allowances().unlimit();
      return;
    }
    host.allowances().limit(version, metadata);
    if (mayHaveUnreported) {
      metadata.visitLimited(this::reportIfDifferent);
      mayHaveUnreported = false;
    }
    for (InodeId inode : metadata.unsettled()) {
      LentRegion region = regions.get(inode);
      if (region != null) {
        host.allowances().giveBack(region.lentSlot());
      } else if (!hasBytesOf(inode)) { // else a backup, which reports when it is promoted
        var _ = metadata.request(inode, 0, 0, 0);
      }
    }
  }

  private void reportIfDifferent(InodeId inode, long counted) {
    LentRegion region = regions.get(inode);
    if (region != null && region.lentSlot().heldBytes() != counted) {
      host.allowances().giveBack(region.lentSlot());
    }
  }

  /**
   * Compares the memory that files use with what counts for quotas.
   *
   * @param repair whether to report what differs
   */
  public AllowanceCheck checkAllowances(boolean repair) {
    AllowanceService metadata = host.allowances().service();
    AllowanceCheck check = new AllowanceCheck(this, host.allowances(), metadata, repair);
    check.run();
    return check;
  }

  /**
   * What programs of this host have read and written here, without what their kernel did itself.
   */
  public ByteCounts traffic() {
    return traffic;
  }

  /** The regions that hold the most memory, in bytes, the largest first. */
  public List<Map.Entry<InodeId, Long>> largest(int most) {
    PriorityQueue<Map.Entry<InodeId, Long>> found =
        new PriorityQueue<>(Map.Entry.comparingByValue());
    regions.forEach((inode, region) -> {
      found.add(Map.entry(inode, region.slot().allocatedBytes()));
      if (found.size() > most) {
        found.remove();
      }
    });
    return found.stream().sorted(Map.Entry.<InodeId, Long>comparingByValue().reversed()).toList();
  }

  @Override
  public List<Map.Entry<InodeId, Long>> largestMovable(int most) {
    return largest(most).stream()
        .filter(file -> {
          LentRegion region = regions.get(file.getKey());
          return region != null && !region.slot().isDirect();
        })
        .toList();
  }

  @Override
  public boolean hasRoom() {
    return Regions.hasRoom(offeredBytes(), takenBytes());
  }

  @Override
  public boolean hasRoomToGrow() {
    return freeBytes() >= host.budget().limitBytes() / 4;
  }

  @Override
  public long freeBytes() {
    return offeredBytes() - takenBytes();
  }

  /** The memory that new files cannot get: that of regions, backups and held cached copies. */
  public long takenBytes() {
    return host.budget().usedBytes() + spare.heldBytes();
  }

  /** While this host is being drained, new files and files that move go to other hosts. */
  public void takeNoFiles(boolean draining) {
    drainRecord.accept(draining);
    this.draining = draining;
  }

  /** Takes over whether an earlier process of the mount was drained, and tells a later one. */
  public void recordDrainIn(MountRecords records) {
    draining = records.isDrained();
    drainRecord = records::drained;
  }

  public boolean isDraining() {
    return draining;
  }

  /** Some of the files of which this host has bytes, as their home or as a copy. */
  public List<InodeId> someFiles(int most) {
    return Stream.concat(regions.keySet().stream(), held.all().keySet().stream())
        .limit(most)
        .toList();
  }

  /** The memory that regions and backups hold. */
  public long usedBytes() {
    return host.budget().usedBytes();
  }

  /** The memory that this host offers to files, with what they use already. */
  public long offeredBytes() {
    return draining ? takenBytes() : host.budget().limitBytes();
  }

  /** Unlike {@link #status}, it waits for no thread that maps or exposes memory. */
  public int regionCount() {
    return regions.size();
  }

  public LentStatus status() {
    return new LentStatus(
        generation,
        regions.size(),
        host.budget().usedBytes(),
        host.budget().limitBytes(),
        host.exposures().count(),
        host.exposures().pinnedBytes(),
        host.pieces().count());
  }

  /** Waits for copies in progress, ends all exposures, and leaves the regions to the next start. */
  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    cleaners.close();
    host.bufferRecalls().close();
    hugePages.close();
    host.allowances().close();
    host.leftMappings().close();
    host.watches().close();
    host.rounds().close();
    regions.values().forEach(LentRegion::leave);
    held.close();
    spare.close();
    regions.clear();
    loopback.close();
    bounceBuffers.close();
    cardTables.close();
    host.exposures().close();
    host.pieces().close();
    slots.close();
    directory.close();
  }
}
