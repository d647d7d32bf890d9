package io.regionfs.fs.fuse.cache;

import static io.regionfs.fs.fuse.cache.names.KernelNames.LONGEST;
import static io.regionfs.fs.fuse.cache.names.KernelNames.MARGIN;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.cache.names.ForcedLookups;
import io.regionfs.fs.fuse.cache.names.KernelNames;
import io.regionfs.fs.fuse.cache.names.NameInvalidator;
import io.regionfs.fs.fuse.cache.names.SuspectInodes;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fs.fuse.cache.notices.PageRetrievals;
import io.regionfs.fs.fuse.cache.notices.PendingPageWrites;
import io.regionfs.fs.fuse.cache.own.AttributeRefresh;
import io.regionfs.fs.fuse.cache.own.HiddenDirectory;
import io.regionfs.fs.fuse.cache.own.KernelInodes;
import io.regionfs.fs.fuse.cache.own.SelfMountCalls;
import io.regionfs.fs.fuse.cache.own.SelfMountDescriptors;
import io.regionfs.fs.fuse.cache.own.WriteBacks;
import io.regionfs.fs.fuse.cache.pages.PageCache;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.NodeIds;
import io.regionfs.fs.fuse.transport.RequestGate;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.WrittenRanges.Range;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides how long the kernel may cache names, attributes and ACLs, and makes it drop them in time.
 *
 * <p>The kernel may cache an answer only if both conditions hold:
 *
 * <ul>
 *   <li>The node had a lease for the inode before it asked the filesystem ({@link #mark}). A lease
 *       that another request obtained later covers the answer to that request only.
 *   <li>The inode has not been forgotten between this moment and the moment when the reply is
 *       built. {@link KernelCacheShard} checks this under the lock that it also holds to forget an
 *       inode.
 * </ul>
 *
 * <p>An inode may also be forgotten while the reply is on its way to the kernel. Then the kernel
 * does not cache its attributes: it began the request before the notice, and compares versions. It
 * has a version only for inodes that it already knows. So if a reply that tells it of a new inode
 * is on its way, forgetting the inode waits until the kernel has read the reply ({@link
 * #lookedUp}).
 *
 * <p>Names are guarded by the attributes of their directory. Forgetting a directory makes its names
 * suspect ({@link KernelNames}). The kernel gets no attributes to cache for it until they are gone,
 * and each path walk waits in {@link #checkNames}.
 *
 * <p>The kernel itself keeps the names right that its own requests change ({@link #changed}).
 *
 * <p>A reply may be delayed on its way, for example because a process was stopped, and the kernel
 * would cache it for too long. So the kernel may cache each answer for {@link KernelNames#MARGIN}
 * less than the lease. If sending took longer than that, the inode is forgotten at once.
 *
 * <p>The kernel caches ACLs, and their absence, without a time limit. It drops them before it asks
 * for attributes again, and whenever it drops attributes. So it never checks an ACL that is older
 * than the attributes that it checks with it. Forgetting an inode also drops ACLs that the kernel
 * requested while the node had a lease. This is for programs that only read the ACL.
 *
 * <p>The kernel may not cache names of a directory for a pause after they became suspect. A change
 * within the pause starts it again. One soon after it makes the next pause longer, up to a second.
 * A delegation to this node ends it.
 */
public final class KernelCaches implements FileSystem.ForgetListener, AutoCloseable {

  /**
   * A kernel that cannot expire names caches only those of directories, for this long, and only so
   * many in one parent. After a recall, each walk has to compare them with the filesystem.
   */
  private static final long BRIEFLY = Duration.ofMillis(250).toNanos();

  private static final int MOST_BRIEF_NAMES = 64;

  /** The kernel counts in ticks of 1/HZ, and HZ is at least 100. It rounds up. */
  private static final long TWO_TICKS = Duration.ofMillis(20).toNanos();

  private static final long UNTIL_THE_NEXT_TICK = 1;

  /** The mark if the node has no lease. No answer with it may be cached. */
  public static final long NOT_LEASED = -1;

  private static final int SHARD_BITS = 4;
  private static final long SPREAD = 0x9E3779B97F4A7C15L; // 2^64 / golden ratio

  private final FileSystem fileSystem;
  private final KernelNotifier notifier;
  private final PageInvalidator pages;
  private final PageRetrievals retrievals;
  private final KernelNames names = new KernelNames();
  private final SelfMountDescriptors descriptors;
  private final SelfMountCalls selfMountCalls;
  private final ForcedLookups forced;
  private final NameInvalidator nameInvalidator;
  private final PageCache pageCache;
  private final WriteBacks writeBacks;
  private final HiddenDirectory hidden;
  private final KernelPermissions permissions;
  private final LongSupplier clock;
  private volatile @Nullable AttributeRefresh refresh;
  private volatile HostFeatures features = HostFeatures.ALL;

  /** Whether the kernel may know inodes from an earlier process. */
  private volatile boolean inherited;

  private volatile long longest = LONGEST;

  /** The kernel uses no answer after this time. Lost updates differ by less than the margin. */
  private volatile long cachedUntil;

  private final KernelCacheShard[] shards = new KernelCacheShard[1 << SHARD_BITS];

  /**
   * @param channel the caller closes it, after this object
   * @param mountId see {@link HiddenDirectory}
   * @param clock as {@link System#nanoTime}
   * @param waiting called when the calling thread begins to wait for the kernel to drop pages
   * @param received see {@link PageInvalidator}
   */
  public KernelCaches(
      FileSystem fileSystem,
      FuseChannel channel,
      RequestGate gate,
      long mountId,
      LongSupplier clock,
      Runnable waiting,
      Supplier<BooleanSupplier> received) {
    this.fileSystem = fileSystem;
    this.descriptors = new SelfMountDescriptors(gate);
    this.selfMountCalls = new SelfMountCalls(descriptors);
    this.forced = new ForcedLookups(names, selfMountCalls);
    this.notifier = new KernelNotifier(channel);
    this.pages = new PageInvalidator(channel, waiting, received);
    this.retrievals = new PageRetrievals(channel);
    this.nameInvalidator = new NameInvalidator(fileSystem, names, notifier, forced, clock, waiting);
    this.writeBacks = new WriteBacks(notifier, selfMountCalls, gate, waiting);
    this.pageCache =
        new PageCache(fileSystem, pages, notifier, selfMountCalls, writeBacks, this::changed);
    this.permissions = new KernelPermissions(this::shard, selfMountCalls, waiting);
    this.hidden =
        new HiddenDirectory(
            mountId,
            notifier,
            descriptors,
            file -> shard(file).lookedUp(file.value()),
            file -> shard(file).forgotten(file.value(), 1));
    this.clock = clock;
    this.cachedUntil = clock.getAsLong();
    for (int i = 0; i < shards.length; i++) {
      shards[i] = new KernelCacheShard(notifier, names, clock);
    }
  }

  /** Called before {@link #begin}, with the outcome of INIT. */
  public void use(HostFeatures agreed) {
    features = agreed;
    nameInvalidator.use(agreed);
  }

  /** What the kernel offers to this mount. */
  public HostFeatures features() {
    return features;
  }

  /** Called after the answer to INIT and before the first request. */
  public void begin() {
    fileSystem.onForget(this);
  }

  /**
   * Called before {@link #begin} if an earlier process has made the mount. Its names and attributes
   * have expired.
   */
  public void inherit() {
    inherited = true;
  }

  /**
   * From now on the kernel may cache no answer for longer than this.
   *
   * @param time null: as long as the lease allows
   * @return until when it may use earlier answers, by {@link #now}
   */
  public long limitTo(@Nullable Duration time) {
    longest = time == null ? LONGEST : time.toNanos();
    return cachedUntil;
  }

  /**
   * Called before the filesystem is asked. With the result, {@link #keepAttributes} and {@link
   * #keepName} find out whether the answer is still valid.
   */
  public long mark(InodeId inode) {
    long drops = shard(inode).drops();
    return isLeased(inode) ? drops : NOT_LEASED;
  }

  private boolean isLeased(InodeId nodeId) {
    return !NodeIds.isSubstitute(nodeId) && fileSystem.leasedNanos(nodeId) > 0;
  }

  /** Whether it is certain that no other host has changed the directory since the mark. */
  public boolean hasSameNames(InodeId directory, long mark) {
    return mark != NOT_LEASED
        && isLeased(directory)
        && shard(directory).hasSameNames(directory.value(), mark);
  }

  /** Whether it is certain that the kernel has had no cached attributes since this time. */
  public boolean lacksAttributesSince(InodeId inode, long time) {
    return shard(inode).lacksAttributesSince(inode.value(), time);
  }

  /**
   * Offers the directories and names, now suspect, under which a call may have found the inode in
   * the kernel's cache before its request of this time.
   */
  public void forEachSuspectName(InodeId inode, long time, BiConsumer<InodeId, Name> receiver) {
    for (SuspectInodes.Link link : names.suspectsOf(inode.value(), time)) {
      receiver.accept(new InodeId(link.directory()), link.name());
    }
  }

  /** See {@link NameInvalidator#awaitUnused}. */
  public boolean awaitUnused(InodeId directory, Name name, InodeId file, Duration patience) {
    return nameInvalidator.awaitUnused(directory.value(), name, file.value(), patience);
  }

  /** Called before the answer to a request that has removed a name. */
  public void onRemoved(InodeId directory, Name name) {
    names.onRemoved(directory.value(), name, now());
    onNameChanged(directory);
  }

  /**
   * Called before the answer to a request that has changed a name in the directory. The kernel
   * corrects its cache only under the node id that it has used.
   */
  public void onNameChanged(InodeId directory) {
    if (NodeIds.isSubstitute(directory)) {
      forget(NodeIds.inode(directory));
    }
  }

  /**
   * Called before the kernel gets an answer that it counts as a lookup of the inode. Forgetting the
   * inode may wait for this answer, so it is sent at once. If the kernel does not get it, {@link
   * #forgotten} must follow.
   *
   * @return whether the kernel may know the inode already
   */
  public boolean lookedUp(InodeId nodeId, Attributes answer) {
    boolean known = shard(nodeId).lookedUp(nodeId.value());
    if (known) {
      permissions.beforeAnswer(nodeId, answer);
    } else {
      permissions.onSet(nodeId, answer);
    }
    return known || inherited;
  }

  public HiddenDirectory hidden() {
    return hidden;
  }

  public SelfMountDescriptors descriptors() {
    return descriptors;
  }

  public SelfMountCalls selfMountCalls() {
    return selfMountCalls;
  }

  public KernelPermissions permissions() {
    return permissions;
  }

  /** The kernel has dropped this many lookups of the inode. */
  public void forgotten(InodeId inode, long lookups) {
    shard(inode).forgotten(inode.value(), lookups);
    pageCache.forgotten(inode);
  }

  /**
   * For how many nanoseconds the kernel may cache these attributes; 0: not at all. {@link #sent}
   * must follow.
   */
  public long keepAttributes(InodeId inode, long mark) {
    long leased = mark == NOT_LEASED ? 0 : leased(inode);
    return leased > 0
            && pageCache.allowsValidAttributes(inode)
            && shard(inode).giveAttributes(inode.value(), mark, clock.getAsLong(), leased + MARGIN)
        ? leased
        : 0;
  }

  /**
   * For how many nanoseconds the kernel may cache the attributes of a file that it has just made,
   * so that it does not ask for them to finish the open. Call this before {@link #keepName}. Only
   * if the directory {@link #hasSameNames}, or the lease that came with the file lasts, nobody else
   * can have changed the file.
   */
  public long keepNewAttributes(InodeId file) {
    KernelCacheShard shard = shard(file);
    boolean given = shard.giveAttributes(file.value(), shard.drops(), clock.getAsLong(), TWO_TICKS);
    return given ? UNTIL_THE_NEXT_TICK : 0;
  }

  /**
   * Decides how long the kernel may cache a name in the directory.
   *
   * @param inode null if the name is absent
   * @param known the result of {@link #lookedUp}: the answer may renew a name that the kernel has
   * @param thread which gets the answer; 0 if it is not known
   */
  public NameGrant keepName(
      InodeId directory,
      Name name,
      @Nullable Attributes inode,
      boolean known,
      long mark,
      int thread) {
    long most = mark == NOT_LEASED ? 0 : longestForName(directory, inode);
    long leased = most == 0 ? 0 : Math.min(most, leased(directory));
    if (leased <= 0) {
      return NameGrant.NONE;
    }
    long number = inode == null ? KernelNames.ABSENT : inode.inode().value();
    KernelNames.Entry entry =
        shard(directory).giveName(directory.value(), name, number, thread, mark, now(), leased);
    if (entry == null) {
      return NameGrant.NONE;
    }
    return new NameGrant(leased, () -> names.sent(entry, now(), leased, known));
  }

  private long longestForName(InodeId directory, @Nullable Attributes inode) {
    if (features.has(HostFeature.EXPIRE_ONLY)) {
      return inode != null || features.has(HostFeature.DROP_ABSENT_NAMES) ? LONGEST : 0;
    }
    return inode != null
            && inode.type() == FileType.DIRECTORY
            && !names.hasAtLeast(directory.value(), MOST_BRIEF_NAMES, now())
        ? BRIEFLY
        : 0;
  }

  /** Called before the answer to a RENAME that has succeeded. */
  public void renamed(InodeId from, Name oldName, InodeId to, Name newName, boolean exchange) {
    names.renamed(from.value(), oldName, to.value(), newName, exchange, now());
    onNameChanged(from);
    if (!from.equals(to)) {
      onNameChanged(to);
      changed(to);
      changed(from);
    }
  }

  /**
   * Called before each answer to GETATTR, with no lock held. Returns when the kernel has no
   * outdated name in this inode. {@link NameInvalidator#check} has the details.
   */
  public void checkNames(InodeId inode, int thread) {
    if (selfMountCalls.includes(thread)) {
      forced.beforeAttributes(inode, thread);
    } else if (names.contains(inode.value())) {
      if (!isLeased(inode)) {
        names.suspect(inode.value()); // no recall comes after the end of a lease
      }
      nameInvalidator.check(inode, thread);
    }
  }

  /**
   * A request begins for which the kernel may hold the lock of this inode. {@link #onUnlocked} must
   * follow.
   */
  public void onLocked(InodeId inode) {
    nameInvalidator.locked(inode.value());
  }

  public void onUnlocked(InodeId inode) {
    nameInvalidator.unlocked(inode.value());
  }

  /**
   * Called before the filesystem is asked for an ACL, because the kernel caches the answer. If the
   * inode is forgotten before the answer arrives, the kernel notices this and does not cache it.
   */
  public void willKeepAcls(InodeId inode) {
    if (fileSystem.leasedNanos(inode) > 0) {
      shard(inode).giveAcls(inode.value(), clock.getAsLong());
    }
  }

  private long leased(InodeId inode) {
    long nanos = Math.min(longest, fileSystem.leasedNanos(inode) - MARGIN);
    long until = now() + nanos;
    if (until + MARGIN / 2 - cachedUntil > 0) {
      cachedUntil = until + MARGIN;
    }
    return nanos;
  }

  public long now() {
    return clock.getAsLong();
  }

  /**
   * Called when the kernel has received the answer.
   *
   * @param givenAt {@link #now} before {@link #keepAttributes} was called
   */
  public void sent(InodeId inode, long givenAt) {
    if (clock.getAsLong() - givenAt > MARGIN) {
      shard(inode).forget(inode.value(), clock.getAsLong());
    }
  }

  @Override
  public void forget(InodeId inode) {
    pageCache.revoke(inode);
    shard(inode).forget(inode.value(), clock.getAsLong());
  }

  @Override
  public void recalled(InodeId inode) {
    pageCache.recall(inode);
    forget(inode);
  }

  @Override
  public void onStoresLost(InodeId inode) {
    pageCache.drops().runBriefly(() -> dropPages(inode, 0, Long.MAX_VALUE));
  }

  @Override
  public boolean needsRefresh(InodeId inode) {
    return pageCache.needsRefresh(inode);
  }

  /** The kernel's cache of the bytes of files. */
  public PageCache pageCache() {
    return pageCache;
  }

  @Override
  public void changed(InodeId inode) {
    shard(inode).changed(inode.value(), clock.getAsLong());
  }

  @Override
  public void onAcquired(InodeId directory) {
    shard(directory).endBusy(directory.value(), clock.getAsLong());
  }

  @Override
  public void forgetAll() {
    pageCache.recallAll();
    for (KernelCacheShard shard : shards) {
      shard.forgetAll(clock.getAsLong());
    }
  }

  @Override
  public void refresh(InodeId inode) {
    AttributeRefresh known = refresh;
    if (known != null) {
      known.refresh(inode);
    }
  }

  /**
   * Whether this thread, which sent a SETATTR request, works for {@link #refresh}. Then the request
   * is to be answered with the current attributes and changes nothing.
   */
  public boolean isRefreshing(int thread) {
    AttributeRefresh known = refresh;
    return known != null && known.isAsking(descriptors.callerOf(thread));
  }

  /** Programs can use the mount from now on. */
  public void mountedAt(Path mountPoint) {
    KernelInodes inodes = new KernelInodes(mountPoint, hidden, descriptors);
    if (inherited) {
      DaemonThreads.execute(inodes::prepare, "fuse-prepare"); // no request is served yet
    } else {
      inodes.prepare();
    }
    writeBacks.descriptors().isolate();
    pageCache.mounted(inodes);
    selfMountCalls.reachBy(inodes);
    refresh = new AttributeRefresh(inodes);
    if (!features.has(HostFeature.AWAITS_WRITEBACK)) {
      pages.awaitWritesAt(mountPoint);
    }
  }

  /** The WRITE requests in progress that bring back changed pages of mappings. */
  public PendingPageWrites pageWrites() {
    return pages.writes();
  }

  /** The caller holds no lock. {@link PageInvalidator} says what this call waits for. */
  @Override
  public void dropPages(InodeId inode, long offset, long length) {
    pages.drop(inode.value(), offset, length);
  }

  @Override
  public void dropUnchanged(InodeId inode, Range range) {
    pages.dropStale(inode.value(), range.from(), range.length());
  }

  @Override
  public boolean dropAndAwaitStores(InodeId inode, List<Range> ranges) {
    ranges.forEach(range -> pages.dropStale(inode.value(), range.from(), range.length()));
    Range all = new Range(ranges.get(0).from(), ranges.getLast().to());
    return all.length() <= 0 || pages.awaitStores(inode.value(), all.from(), all.length());
  }

  @Override
  public boolean dropStale(InodeId inode, List<Range> ranges) {
    ranges.forEach(range -> pages.dropStale(inode.value(), range.from(), range.length()));
    return pages.awaitSentStores(inode.value());
  }

  @Override
  public boolean tryWriteBack(InodeId inode) {
    return writeBacks.tryWriteBack(inode);
  }

  @Override
  public boolean tryWriteBack(InodeId inode, Range range) {
    return writeBacks.tryWriteBack(inode, range)
        && pages.awaitStores(inode.value(), range.from(), range.length());
  }

  @Override
  public void dropAttributes(InodeId inode) {
    var _ = notifier.dropAttributes(inode.value());
  }

  @Override
  public int retrieve(InodeId inode, long offset, int length, ReadSink sink) {
    int[] count = {-1};
    boolean _ =
        pages.whileWaiting(() -> {
          count[0] = retrievals.retrieve(inode.value(), offset, length, sink);
          return true;
        });
    return count[0];
  }

  public PageRetrievals retrievals() {
    return retrievals;
  }

  @Override
  public boolean isMapped(InodeId inode) {
    return pageCache.isMapped(inode);
  }

  @Override
  public Set<InodeId> startWriteBacks(List<InodeId> files) {
    return writeBacks.start(files);
  }

  @Override
  public void endWriteBacks(InodeId inode) {
    writeBacks.end(inode);
  }

  @Override
  public boolean hasCurrentPages(InodeId inode) {
    return pageCache.isCurrent(inode) || pageCache.hasFinalPages(inode);
  }

  public WriteBacks writeBacks() {
    return writeBacks;
  }

  /** The number of threads that wait for the kernel to drop pages, names or permissions. */
  public int droppingPages() {
    return pages.inFlight()
        + writeBacks.inFlight()
        + nameInvalidator.inFlight()
        + selfMountCalls.inFlight();
  }

  /** From now on {@link #dropPages} does nothing, because the mount is about to be closed. */
  public void stopDroppingPages() {
    pages.stop();
    writeBacks.stop();
    nameInvalidator.stop();
    selfMountCalls.reachBy(null);
  }

  private KernelCacheShard shard(InodeId inode) {
    return shards[(int) ((inode.value() * SPREAD) >>> (Long.SIZE - SHARD_BITS))];
  }

  /** Called when the mount is gone, so the kernel caches nothing any more. */
  @Override
  public void close() {
    refresh = null;
    writeBacks.stop();
    pageCache.close();
    pages.close();
    nameInvalidator.close();
    notifier.close();
    writeBacks.descriptors().close();
    descriptors.close();
  }
}
