package io.regionfs.fuse.cache.pages;

import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fuse.cache.own.KernelInodes;
import io.regionfs.fuse.cache.own.OwnCalls;
import io.regionfs.fuse.cache.own.WriteBacks;
import io.regionfs.fuse.protocol.Reply;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.ExtentSet;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.posix.LibC;
import io.regionfs.restart.HandleRecords;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets the kernel answer reads from its page cache, and never with stale bytes (decision 44).
 *
 * <p>A file's pages are <em>current</em> if the kernel has read all of them under a lease that has
 * not ended since, and this host has not written the file since. So they are if the file still has
 * {@linkplain PageVersions their version}. An open under a lease is <em>cached</em>; it keeps the
 * pages if they are current. Before each read through a cached descriptor, the kernel asks for the
 * attributes unless it has valid ones. So one rule is enough:
 *
 * <p><b>While a file has cached descriptors, the kernel has valid attributes only if the pages are
 * current. Otherwise the node drops the pages before it answers the GETATTR of a read.</b> Of
 * {@link MappedPages} it drops the outdated ones.
 *
 * <p>Attributes are valid no longer than the lease, so the rule also holds if the node is stopped
 * or cut off.
 *
 * <p>The {@linkplain CachedFile#hasFinalPages final pages} of an open sealed file are never
 * dropped.
 *
 * <p>Before Linux 6.6, only cached descriptors can have shared mappings. There every open that can
 * read is cached, with or without a lease, and the same rule keeps its reads right. Those kernels
 * also ignore the pages when a direct descriptor reads or writes, so the node drops them.
 *
 * <p>Safe for use by many threads.
 */
public final class PageCache {

  private static final long NO_GENERATION = -1;
  private static final long STREAMED_BYTES = 16 << 20;

  private final FileSystem fileSystem;
  private final Consumer<InodeId> dropAttributes;
  private final CachedFiles files;
  private final Revalidation revalidation;
  private final UnleasedFiles unleased;
  private final Prefetcher prefetcher = new Prefetcher();
  private final LongAdder hits = new LongAdder();
  private final LongAdder misses = new LongAdder();
  private final LongAdder recalls = new LongAdder();
  private volatile @Nullable KernelInodes inodes;
  private volatile boolean enabled;
  private volatile boolean mapsDirectFiles = true;

  /**
   * @param hits cached opens that found the pages of an earlier one current
   * @param misses cached opens that began without pages
   * @param recalls how often the current pages of a file were lost with their lease
   */
  public record Counts(boolean enabled, long hits, long misses, long recalls) {}

  public PageCache(
      FileSystem fileSystem,
      PageInvalidator pages,
      KernelNotifier notifier,
      OwnCalls ownCalls,
      WriteBacks writeBacks,
      Consumer<InodeId> dropAttributes) {
    this.fileSystem = fileSystem;

    this.dropAttributes = dropAttributes;
    MountedKernel kernel = new MountedKernel(fileSystem, pages, notifier, ownCalls, writeBacks);
    this.files = new CachedFiles(kernel);
    this.revalidation = new Revalidation(fileSystem, files, kernel);
    this.unleased = new UnleasedFiles(fileSystem, pages, revalidation, this::isOnlyMapped);
  }

  /**
   * Called before the first request. If any descriptor may be cached, the kernel has agreed to
   * check the attributes before each read.
   *
   * @param underLeases whether pages can be current
   * @param kernelMapsDirectFiles whether direct descriptors can have shared mappings
   */
  public void configure(boolean underLeases, boolean kernelMapsDirectFiles) {
    enabled = underLeases;
    mapsDirectFiles = kernelMapsDirectFiles;
  }

  public void mounted(KernelInodes ofTheMount) {
    inodes = ofTheMount;
  }

  public Revalidation sizes() {
    return revalidation;
  }

  public Counts counts() {
    return new Counts(enabled, hits.sum(), misses.sum(), recalls.sum());
  }

  /**
   * Decides how the kernel uses a file that is not passed through.
   *
   * @param flags of open(2)
   * @param created the attributes in the answer to CREATE; null for an OPEN
   * @return the caller closes it, before the file
   */
  public Descriptor open(
      InodeId inode, OpenFile file, int flags, @Nullable Attributes created, int thread) {

    boolean write = (flags & LibC.O_ACCMODE) != 0;
    Descriptor descriptor = new Descriptor(files.open(inode, write, thread), file, flags, thread);
    try {
      descriptor.begin(flags, created, thread);
    } catch (RuntimeException e) {
      descriptor.close();
      throw e;
    }
    return descriptor;
  }

  /**
   * As {@link #open}, for a file that the kernel has opened through an earlier process. Its pages
   * are not current.
   */
  public Descriptor resume(HandleRecords.File known, OpenFile file) {

    Descriptor descriptor =
        new Descriptor(
            files.open(known.inode(), known.isWritten(), known.thread()),
            file,
            known.flags(),
            known.thread());
    descriptor.state.size.onInherited();
    descriptor.cached = known.cached();
    if (known.cached() || (enabled && !known.isWritten() && !isDirect(known.flags()))) {
      descriptor.becomeReader();
    }
    return descriptor;
  }

  /** Cached writes are split at pages, so appends stay direct. */
  private static boolean isDirect(int flags) {
    return (flags & (LibC.O_DIRECT | LibC.O_APPEND | LibC.O_TRUNC | LibC.O_WRONLY)) != 0;
  }

  /** Whether a mapping is possible, and matters more than atomic appends and O_DIRECT. */
  private static boolean isMappable(int flags) {
    int appending = (flags & LibC.O_ACCMODE) == 0 ? 0 : LibC.O_APPEND;
    return (flags & (LibC.O_DIRECT | LibC.O_WRONLY | appending)) == 0;
  }

  /** One open file, as far as pages are concerned. */
  public final class Descriptor {
    private final CachedFile state;
    private final OpenFile file;
    private final MappingEvidence evidence;
    private final boolean write;
    private final boolean stores;
    private final AtomicBoolean emptying = new AtomicBoolean();
    private volatile boolean reader;

    /** To be run once the kernel has dropped all pages to finish the open. */
    private volatile @Nullable Runnable whenDropped;

    private boolean cached;
    private boolean keepsPages;

    /** Whether the file is sealed, and the kernel drops all older pages to finish the open. */
    private volatile boolean beginsSealedPages;

    private final LongAdder streamedBytes = new LongAdder();

    /** The generation in which the kernel drops all pages to finish the open. */
    private volatile long droppedIn = NO_GENERATION;

    private Descriptor(CachedFile state, OpenFile file, int flags, int thread) {
      this.evidence = new MappingEvidence(thread);
      this.state = state;
      this.file = file;
      this.write = (flags & LibC.O_ACCMODE) != 0;
      this.stores = (flags & LibC.O_ACCMODE) == LibC.O_RDWR;
      this.keepsPages = file.keepsPages() && (!stores || state.size.hasTwins());
      if ((flags & LibC.O_WRONLY) == 0) {
        state.size.readable = true;
      }
      if (stores) {
        state.setStorer(file, true);
      }
    }

    /** A request has come through this descriptor, so its open has returned. */
    private void onUsed() {
      if (beginsSealedPages) {
        beginsSealedPages = false;
        state.sealedPages = true;
      }
      if (emptying.get() && emptying.getAndSet(false)) {
        state.size.onEmptying(false);
      }
    }

    private void begin(int flags, @Nullable Attributes created, int thread) {
      if ((flags & LibC.O_TRUNC) != 0) {
        onChanged();
      }
      if (created == null) {
        state.size.onRequestOf(thread, false);
        if ((flags & LibC.O_TRUNC) != 0) {
          emptying.set(true);
          state.size.onEmptying(true);
        }
      }
      long since = state.size.begin(false);
      long generation = state.generation();
      ExtentSet left = state.leftPages.getAndSet(null);
      boolean mapped =
          created == null
              && (flags & LibC.O_TRUNC) == 0
              && !file.isSealed()
              && ((stores && left != null) || revalidation.mapped.areFollowed(state));
      boolean always = (!mapsDirectFiles || (mapped && enabled)) && isMappable(flags);
      boolean leased = created == null && (!always || fileSystem.leasedNanos(state.inode) > 0);
      Attributes known = choose(always, flags, created);
      // Without a lease, another host may have shortened the file since the kernel asked.
      boolean exact = created != null || (cached && leased && generation == state.generation());
      if (known != null && exact) {
        state.size.mayBe(known.size());
        if (stores && created == null) {
          state.keeper.raise(known.size(), since); // cheaper than to observe it at the first READ
        }
      } else if (cached || (stores && state.size.least() == 0)) {
        state.size.mayBe(KernelFile.ANY);
      }
      if (cached && enabled && exact && known != null && !write) {
        resumePages(known, generation);
      }
      // Pages that were read while nobody could change them have no twins.
      boolean current = !write && revalidation.isTrusted(state);
      boolean sealed = known != null && known.isSealed() && !known.hasOrigin();
      if (sealed && current) {
        state.sealedPages = true;
      }
      keepsPages |= current || state.hasFinalPages();
      boolean updated = mapped && !keepsPages && tryUpdate(left, thread);
      keepsPages |= updated;
      if (cached && keepsPages && (mapped || left != null)) {
        evidence.expect(); // the mapping may find all its pages, and send no READ
      }
      if (!keepsPages && !file.isSealed()) {
        whenDropped = fileSystem.keptPages().onDroppingAll(state.inode);
      }
      beginsSealedPages = sealed && !keepsPages;
      if (cached && current) {
        hits.increment();
        if (known != null && !known.isSealed()) {
          fileSystem.keptPages().onEarlierKept(state.inode, known.size());
        }
        file.markRead();
      } else if (cached && !updated) {
        misses.add(enabled ? 1 : 0);
        droppedIn = leased ? generation : NO_GENERATION;
      }
      if (cached && (!leased || !exact || updated || state.neverCurrent)) {
        dropAttributes.accept(state.inode);
      }
    }

    private boolean tryUpdate(@Nullable ExtentSet left, int thread) {
      return stores
          ? revalidation.tryUpdateToStore(state, left, thread)
          : fileSystem.keptPages().tryUpdate(state.inode);
    }

    /** A READ through this descriptor is for a mapping. */
    public void onMapped() {
      if (!evidence.isSeen() && !file.isSealed()) {
        evidence.onSeen();
        state.evidence.add(evidence);
      }
    }

    /** The kernel writes back stores into a mapping, up to this offset. */
    public void onStores(long end) {
      state.wasStoredInto = true;
      state.zeroed.onWriteBack(end);
    }

    /** As {@link ZeroedWrites#mustBeRepeated}. */
    public boolean mustBeRepeated(PageRequest write, long bytes) {
      boolean mapped = state.wasStoredInto || state.isMapped();
      return state.zeroed.mustBeRepeated(write, bytes, ZeroedWrites.KERNEL_ZEROES && mapped);
    }

    /** Called for an FSYNC, which the kernel sends under the inode's lock. */
    public void onSynced() {
      state.zeroed.onInodeLocked();
    }

    /** Called before the answer to a close or a lock, which may have written pages back. */
    public void onCallEnds(int thread) {
      state.zeroed.onCallOf(thread);
    }

    private void resumePages(Attributes known, long generation) {
      state.sealed = known.isSealed();
      keepsPages |= known.hasOrigin(); // such an inode never had other bytes
      long version = PageVersions.of(known, fileSystem.lossEpoch());
      if (state.trySetVersion(version, generation)
          && !state.isCurrent()
          && files.versions.has(state.inode, version)) {
        state.size.onPagesKept(known.size());
        state.confirm(generation);
      }
    }

    /**
     * Decides whether the descriptor is cached. Returns the attributes that it has asked for.
     *
     * @param always also if its pages cannot be current
     */
    private @Nullable Attributes choose(boolean always, int flags, @Nullable Attributes created) {
      Attributes known = created;
      boolean follows = false;
      cached = always;
      try {
        if (always) {
          known = created != null ? created : fileSystem.attributes(state.inode);
          if (!enabled || fileSystem.changesUnderLeases(known)) {
            state.distrust();
          }
        } else if (enabled
            && created == null
            && !isDirect(flags)
            && !(write && files.wasStreamed(state.inode))) {
          known = leasedAttributes();
          // Most files that are opened empty for writing are about to be filled.
          cached = known != null && fileSystem.isCacheable(known) && !(write && known.size() == 0);
          follows = known == null && !write;
        }
      } catch (FsException e) { // reads will report it
        if (e.errno() == Errno.EINTR) {
          cached = false;
          throw e;
        }
        if (always) {
          state.distrust();
        }
      }
      if (cached || follows) {
        becomeReader();
      }
      if (cached && known != null) {
        state.toldOr(known);
      }
      return known;
    }

    /** Null without a lease. A writer gets one by asking, if it is the only one. */
    private @Nullable Attributes leasedAttributes() {
      Attributes found =
          (write && !fileSystem.isHeld(state.inode)) || fileSystem.leasedNanos(state.inode) > 0
              ? fileSystem.attributes(state.inode)
              : null;
      return fileSystem.leasedNanos(state.inode) > 0 ? found : null;
    }

    /** Whether reads go through the page cache. */
    public boolean isCached() {
      return cached;
    }

    /** Whether the open leaves the kernel's pages alone. */
    public boolean keepsPages() {
      return keepsPages;
    }

    /** Called for a request through this descriptor, which shows that the open is finished. */
    public boolean isCurrent() {
      long generation = droppedIn;
      if (generation != NO_GENERATION) {
        state.confirm(generation);
        droppedIn = NO_GENERATION;
      }
      return revalidation.isTrusted(state);
    }

    /** Counts a read of current pages. After many small ones, the kernel reads the whole file. */
    public void onMiss(int bytes) {
      KernelInodes mounted = inodes;
      if (mounted != null
          && cached
          && bytes <= Prefetcher.SMALL_READ_BYTES
          && Prefetcher.isDue(state)) {
        prefetcher.start(
            mounted, state, () -> state.readers() > 1 && revalidation.isTrusted(state));
      }
    }

    /**
     * Called for the GETATTR of a read. If the pages are not current, drops them and returns
     * attributes for an answer that the kernel will discard. Otherwise returns null.
     */
    public @Nullable Attributes beforeRead(int thread) {
      if (!cached || isCurrent()) {
        return null;
      }
      var unused = state.toldOrAsked(fileSystem);
      evidence.onReadCall();
      revalidation.correctForRead(state, file, thread);
      dropLater();
      return state.told();
    }

    /**
     * Answers a READ of pages. From then on a direct descriptor depends on the kernel's size, too.
     */
    public void readPages(PageRequest read, Reply out) {
      onUsed();
      Runnable dropped = whenDropped;
      if (dropped != null) {
        whenDropped = null;
        dropped.run();
      }
      if (!reader && enabled) {
        becomeReader();
      }
      if (cached && state.sealed) {
        state.noteVersionIn(files.versions); // for opens that come before the close
      } else if (cached) {
        evidence.onRead(read.length(), state.size.most());
      }
      Errno refusal =
          state.keeper.read(
              read,
              sink -> file.readPages(read.offset(), read.length(), out.staging(), sink),
              () -> file.stat().size(),
              out);
      if (refusal != null) {
        out.error(refusal);
      }
    }

    private synchronized void becomeReader() {
      if (!reader) {
        reader = true;
        if (cached) {
          evidence.cached = true;
          state.evidence.add(evidence);
        }
        state.addReader(file, cached, write);
        unleased.update(state);
      }
    }

    /**
     * Has pages dropped soon that are not current, so that sendfile(2) does not find them, unless
     * they follow the changes.
     */
    public void dropLater() {
      if (cached && !revalidation.mapped.areFollowed(state)) {
        unleased.willRead(state);
      }
    }

    /**
     * Called before a read or write that does not go through the pages. Stores into mappings came
     * earlier, so they have to reach the home first. Waits as {@link PageInvalidator#drop} does.
     */
    public void beforeDirect(long offset, long length) {
      if (!mapsDirectFiles && !cached && state.hasCachedWriters()) {
        file.dropPages(offset, length);
      }
    }

    /** Called before the answer to such a write, so that mappings show its bytes. Waits too. */
    public void afterDirectWrite(long offset, long length) {
      if (state.size.hasPages()) {
        state.kernel.drop(offset, offset + length);
      }
    }

    /** Called first for a request that changes bytes. The result answers it. */
    public SizeKeeper beforeChange(int thread, boolean throughPages) {
      onUsed();
      if (!throughPages) {
        state.size.onInodeLocked(thread, true);
      }
      return state.keeper;
    }

    /** Counts a large cached write. After many, the file's next opens for writing are direct. */
    public void streamed(int bytes) {
      streamedBytes.add(bytes);
      if (streamedBytes.sum() >= STREAMED_BYTES) {
        files.streamed(state.inode);
      }
    }

    /** This host has changed bytes, or tried to. Does not wait. */
    public void onChanged() {
      if (state.revoke()) {
        dropAttributes.accept(state.inode);
      }
    }

    /** The thread is about to take or release a lock. */
    public void locking(int thread) {
      state.usedBy(thread);
      if (!write) {
        boolean unused = isCurrent(); // the lock need not drop what the open has dropped
      }
    }

    /** A lock is granted. A mapping would raise SIGBUS or lose stores beyond an outdated size. */
    public void onLocked(int thread) {
      if (state.size.hasPages()) {
        boolean leased = fileSystem.leasedNanos(state.inode) > 0;
        if (!leased || !state.sizeFollowed) {
          long generation = state.generation();
          boolean followed = revalidation.followSize(state.inode, file, thread);
          state.onSizeFollowed(leased && followed ? generation : NO_GENERATION);
        }
        state.size.forgetRises();
      }
    }

    public void close() {
      beginsSealedPages = false; // the open may have failed
      onUsed();
      if (evidence.isMapped()) {
        revalidation.mapped.beforeUnmapped(state);
      }
      state.evidence.remove(evidence);
      if (reader || stores) {
        state.revalidation.lock();
        try {
          if (stores) {
            state.setStorer(file, false);
          }
          state.removeReader(file, cached, write);
        } finally {
          state.revalidation.unlock();
        }
        unleased.update(state);
      }
      state.closed(write);
      files.release(state);
    }
  }

  /**
   * Drops pages in another thread, and waits only for a moment. This is for a handler for whose
   * answer the kernel may be waiting before it can drop the last of them.
   */
  public void dropSoon(Runnable drop) {
    unleased.dropSoon(drop);
  }

  /**
   * Whether the kernel may cache the attributes of a file that is being written. Under a lease,
   * only its own requests change them.
   */
  public boolean isCurrent(InodeId inode) {
    CachedFile file = files.find(inode);
    return file != null && file.hasCachedReaders() && revalidation.isTrusted(file);
  }

  /**
   * Whether this open of a cache's file would find the pages that an earlier one has read. The
   * kernel does not say when it reclaims some.
   */
  public boolean hasPagesOfOrigin(InodeId inode, int flags) {
    return !isDirect(flags) && files.versions.has(inode, PageVersions.OF_ORIGIN);
  }

  /** See {@link FileSystem.ForgetListener#isMapped}. */
  public boolean isMapped(InodeId inode) {
    CachedFile file = files.find(inode);
    return file != null && file.isMapped();
  }

  /** As {@link CachedFile#hasFinalPages}. */
  public boolean hasFinalPages(InodeId inode) {
    CachedFile file = files.find(inode);
    return file != null && file.hasFinalPages();
  }

  /** The rule of this class. The caller has checked the lease. */
  public boolean allowsValidAttributes(InodeId inode) {
    CachedFile file = files.find(inode);
    return file == null || !file.hasCachedReaders() || file.isCurrent();
  }

  /** See {@link FileSystem.ForgetListener#needsRefresh}. */
  public boolean needsRefresh(InodeId inode) {
    CachedFile file = files.find(inode);
    KernelInodes mounted = inodes;
    if (file != null && file.hasFinalPages()) {
      return false;
    }
    if (file == null || mounted == null || !revalidation.isTrusted(file)) {
      return true;
    }
    if (!file.isWritable()) {
      return false;
    }
    List<Integer> users = file.users();
    return users.isEmpty() || users.stream().anyMatch(user -> mounted.mayBeMappedBy(user, inode));
  }

  private boolean isOnlyMapped(CachedFile file) {
    KernelInodes mounted = inodes;
    return mounted != null
        && MappingEvidence.areAllMapped(
            file.evidence.stream().filter(one -> one.cached).toList(),
            thread -> mounted.countMappingsBy(thread, file.inode));
  }

  /**
   * The lease on an inode has ended. Called before the kernel drops the attributes.
   *
   * @return the file if cached descriptors still reach its pages; otherwise null
   */
  private @Nullable CachedFile revoke(@Nullable CachedFile file) {
    if (file == null) {
      return null;
    }
    boolean wasCurrent = file.revoke();
    file.sizeFollowed = false;
    recalls.add(wasCurrent ? 1 : 0);
    unleased.revoked(file);
    files.removeIfClosed(file.inode);
    return wasCurrent && file.hasCachedReaders() ? file : null;
  }

  /** The lease has ended because of this node's own command. Does not wait. */
  public void revoke(InodeId inode) {
    CachedFile open = revoke(files.find(inode));
    files.versions.onLeaseEnded(inode);
    if (open != null && !revalidation.mapped.areFollowed(open)) {
      unleased.willRead(open);
    }
  }

  /** The kernel changes the file without a request from now on. */
  public void onPassedThrough(InodeId inode) {
    revoke(inode);
    files.forget(inode);
  }

  /** The lease has ended, and another host may write the file next. Waits for a moment at most. */
  public void recall(InodeId inode) {
    CachedFile open = revoke(files.find(inode));
    files.versions.onLeaseEnded(inode);
    if (open != null) {
      unleased.drop(List.of(open));
    }
  }

  /** As {@link #recall}, for all files. */
  public void recallAll() {
    files.versions.forgetAll();
    List<CachedFile> open = files.all().stream().filter(file -> revoke(file) != null).toList();
    files.versions.forgetAll(); // of files that were closed meanwhile
    if (!open.isEmpty()) {
      unleased.drop(open);
    }
  }

  /** The kernel has forgotten the inode, and with it the pages. */
  public void forgotten(InodeId inode) {
    files.forget(inode);
  }

  public void close() {
    unleased.close();

    inodes = null;
  }
}
