package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.restart.HandleRecords;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fs.fuse.cache.own.KernelInodes;
import io.regionfs.fs.fuse.cache.own.SelfMountCalls;
import io.regionfs.fs.fuse.cache.own.WriteBacks;
import io.regionfs.fs.fuse.cache.pages.KernelFile.Open;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.pages.FetchedBytes;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Supplier;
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
 * current. Otherwise the node drops the pages before it answers the GETATTR of a read.</b> Of a
 * large mapping it drops the outdated ones.
 *
 * <p>Attributes are valid no longer than the lease, so the rule also holds if the node is stopped
 * or cut off.
 *
 * <p>The {@linkplain KernelFile#hasFinalPages final pages} of an open sealed file are never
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
  private final MountedKernel kernel;
  private final UnleasedFiles unleased;
  private final DropQueue drops = new DropQueue(SystemEnvironment.ofProcess());
  private final Prefetcher prefetcher = new Prefetcher();
  private final Fetchers fetchers;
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
   * @param fetchesAhead the pieces that were fetched ahead of READs
   * @param readsFromAhead the READs that these have answered
   */
  public record Counts(
      boolean enabled,
      long hits,
      long misses,
      long recalls,
      long fetchesAhead,
      long readsFromAhead) {}

  public PageCache(
      FileSystem fileSystem,
      PageInvalidator pages,
      KernelNotifier notifier,
      SelfMountCalls selfMountCalls,
      WriteBacks writeBacks,
      Consumer<InodeId> dropAttributes) {
    this.fileSystem = fileSystem;
    this.dropAttributes = dropAttributes;
    this.kernel = new MountedKernel(pages, drops, notifier, selfMountCalls, writeBacks);
    this.files = new CachedFiles(fileSystem, kernel);
    this.unleased = new UnleasedFiles(fileSystem, this::isOnlyMapped);
    this.fetchers = Fetchers.of(SystemEnvironment.ofProcess(), fileSystem);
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

  public DropQueue drops() {
    return drops;
  }

  public Counts counts() {
    return new Counts(
        enabled,
        hits.sum(),
        misses.sum(),
        recalls.sum(),
        fetchers.fetches.sum(),
        fetchers.answeredReads.sum());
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
    Descriptor descriptor = new Descriptor(inode, new Open(file, flags, thread));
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
        new Descriptor(known.inode(), new Open(file, known.flags(), known.thread()));
    descriptor.state.onInherited();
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
    private final KernelFileUpdater updater;
    private final KernelFile state;
    private final Open open;
    private final OpenFile file;
    private final AtomicBoolean emptying = new AtomicBoolean();

    /** To be run once the kernel has dropped all pages to finish the open. */
    private volatile @Nullable Runnable whenDropped;

    private boolean cached;
    private boolean keepsPages;

    /** Whether the file is sealed, and the kernel drops all older pages to finish the open. */
    private volatile boolean beginsSealedPages;

    private final LongAdder streamedBytes = new LongAdder();

    /** The generation in which the kernel drops all pages to finish the open. */
    private volatile long droppedIn = NO_GENERATION;

    private Descriptor(InodeId inode, Open open) {
      this.updater = files.open(inode, open);
      this.state = updater.state;
      this.open = open;
      this.file = open.file;
      this.keepsPages = file.keepsPages() && !state.lacksTwinsFor(open);
    }

    /** A request has come through this descriptor, so its open has returned. */
    private void onUsed() {
      if (beginsSealedPages) {
        beginsSealedPages = false;
        state.onPagesFinal();
      }
      if (emptying.get() && emptying.getAndSet(false)) {
        state.onEmptying(false);
      }
    }

    private void begin(int flags, @Nullable Attributes created, int thread) {
      if ((flags & LibC.O_TRUNC) != 0) {
        onChanged();
      }
      if (created == null) {
        state.onRequestOf(thread, false);
        if ((flags & LibC.O_TRUNC) != 0) {
          emptying.set(true);
          state.onEmptying(true);
        }
      }
      long since = state.begin(false);
      long generation = state.generation();
      ExtentSet left = state.takeLeftPages();
      boolean mapped =
          created == null
              && (flags & LibC.O_TRUNC) == 0
              && !file.isSealed()
              && ((open.stores && left != null) || updater.isFollowed());
      boolean always = (!mapsDirectFiles || (mapped && enabled)) && isMappable(flags);
      boolean leased = created == null && (!always || fileSystem.leasedNanos(updater.inode) > 0);
      Attributes known = choose(always, flags, created);
      // Without a lease, another host may have shortened the file since the kernel asked.
      boolean exact = created != null || (cached && leased && generation == state.generation());
      if (known != null && exact) {
        state.mayBe(known.size());
        if (open.stores && created == null) {
          updater.raise(known.size(), since); // cheaper than to observe it at the first READ
        }
      } else if (cached || (open.stores && state.least() == 0)) {
        state.mayBe(KernelFile.ANY);
      }
      if (cached && enabled && exact && known != null && !open.writes) {
        resumePages(known, generation);
      }
      // Pages that were read while nobody could change them have no twins.
      boolean current = !open.writes && updater.isTrusted();
      boolean sealed = known != null && known.isSealed() && !known.hasOrigin();
      if (sealed && current) {
        state.onPagesFinal();
      }
      keepsPages |= current || state.hasFinalPages();
      boolean updated = mapped && !keepsPages && tryUpdate(left, thread);
      keepsPages |= updated;
      if (cached && keepsPages && (mapped || left != null)) {
        open.evidence.expect(); // the mapping may find all its pages, and send no READ
      }
      if (!keepsPages && !file.isSealed()) {
        whenDropped = fileSystem.keptPages().onDroppingAll(updater.inode);
      }
      beginsSealedPages = sealed && !keepsPages;
      if (cached && current) {
        hits.increment();
        if (known != null && !file.isSealed()) {
          fileSystem.keptPages().onEarlierKept(updater.inode, known.size());
        }
        file.markRead();
      } else if (cached && !updated) {
        misses.add(enabled ? 1 : 0);
        droppedIn = leased ? generation : NO_GENERATION;
      }
      if (cached && (!leased || !exact || updated || state.isUntrusted())) {
        dropAttributes.accept(updater.inode);
      }
    }

    private boolean tryUpdate(@Nullable ExtentSet left, int thread) {
      return open.stores
          ? updater.tryUpdateToStore(left, thread)
          : fileSystem.keptPages().tryUpdate(updater.inode);
    }

    /** A READ through this descriptor is for a mapping. */
    public void onMapped() {
      if (!file.isSealed()) {
        open.evidence.onSeen();
      }
    }

    /** As {@link KernelFileUpdater#writeBack}. */
    public void writeBack(long from, long to, Runnable write) {
      updater.writeBack(from, to, write);
    }

    /** As {@link KernelFile#onSynced}. */
    public void onSynced() {
      state.onSynced();
    }

    /** As {@link KernelFile#onCallOf}. */
    public void onCallEnds(int thread) {
      state.onCallOf(thread);
    }

    private void resumePages(Attributes known, long generation) {
      keepsPages |= known.hasOrigin() && file.isSealed(); // its pages never had other bytes
      long version = PageVersions.of(known, fileSystem.lossEpoch());
      state.onVersionSeen(
          known, version, generation, () -> files.versions.has(updater.inode, version));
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
          known = created != null ? created : fileSystem.attributes(updater.inode);
          if (!enabled || fileSystem.changesUnderLeases(known)) {
            state.distrust();
          }
        } else if (enabled
            && created == null
            && !isDirect(flags)
            && !(open.writes && files.wasStreamed(updater.inode))) {
          known = leasedAttributes();
          // Most files that are opened empty for writing are about to be filled.
          cached =
              known != null && fileSystem.isCacheable(known) && !(open.writes && known.size() == 0);
          follows = known == null && !open.writes;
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
          (open.writes && !fileSystem.isHeld(updater.inode))
                  || fileSystem.leasedNanos(updater.inode) > 0
              ? fileSystem.attributes(updater.inode)
              : null;
      return fileSystem.leasedNanos(updater.inode) > 0 ? found : null;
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
      return updater.isTrusted();
    }

    /** Counts a read of current pages. After many small ones, the kernel reads the whole file. */
    public void onMiss(int bytes) {
      KernelInodes mounted = inodes;
      if (mounted != null
          && cached
          && bytes <= Prefetcher.SMALL_READ_BYTES
          && Prefetcher.isDue(state)) {
        prefetcher.start(mounted, updater, () -> state.readers() > 1 && updater.isTrusted());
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
      open.evidence.onReadCall();
      updater.correctForRead(file, thread);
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
      if (!open.isReader() && enabled) {
        becomeReader();
      }
      if (cached && state.isSealed()) {
        state.noteVersionIn(files.versions, updater.inode); // for opens that come before the close
      }
      if (cached && !file.isSealed()) {
        open.evidence.onRead(read.length(), state.most());
      }
      FetchedBytes ahead = mayFetchAhead(read) ? fetchedFor(read, out) : FetchedBytes.NONE;
      Errno refusal =
          updater.read(
              read,
              sink ->
                  file.readPages(read.offset(), read.length(), out.bounceBuffers(), ahead, sink),
              () -> file.stat().size(),
              out);
      if (refusal != null) {
        out.error(refusal);
      }
    }

    /** The {@link Prefetcher} keeps its own READs in flight, and skips the kernel's pages. */
    private boolean mayFetchAhead(PageRequest read) {
      KernelInodes mounted = inodes;
      return cached && enabled && mounted != null && !mounted.descriptors.isUsedBy(read.thread());
    }

    private FetchedBytes fetchedFor(PageRequest read, Reply out) {
      return (region, staging, sink) ->
          updater
              .fetchedFor(read, fetchers)
              .tryRead(
                  region,
                  staging,
                  (address, count) -> {
                    out.onFetchedAhead(address);
                    sink.accept(address, count);
                  });
    }

    private void becomeReader() {
      state.onReading(open, cached);
      unleased.update(updater);
    }

    /**
     * Has pages dropped soon that are not current, so that sendfile(2) does not find them, unless
     * they follow the changes.
     */
    public void dropLater() {
      if (cached && !updater.isFollowed()) {
        unleased.willRead(updater);
      }
    }

    /**
     * Called before a read or write that does not go through the pages. Stores into mappings came
     * earlier, so they have to reach the home first. Waits as {@link PageInvalidator#drop} does.
     */
    public void beforeDirect(long offset, long length) {
      if (!mapsDirectFiles && !cached && state.hasCachedStorers()) {
        file.dropPages(offset, length);
      }
    }

    /** Called before the answer to such a write, so that mappings show its bytes. Waits too. */
    public void afterDirectWrite(long offset, long length) {
      if (state.hasPages()) {
        updater.kernel.drop(offset, offset + length);
      }
    }

    /** Called first for a request that changes bytes. The result answers it. */
    public KernelFileUpdater beforeChange(int thread, boolean throughPages) {
      onUsed();
      if (!throughPages) {
        state.onInodeLocked(thread, true);
      }
      return updater;
    }

    /** Counts a large cached write. After many, the file's next opens for writing are direct. */
    public void streamed(int bytes) {
      streamedBytes.add(bytes);
      if (streamedBytes.sum() >= STREAMED_BYTES) {
        files.streamed(updater.inode);
      }
    }

    /** This host has changed bytes, or tried to. Does not wait. */
    public void onChanged() {
      if (state.revoke()) {
        dropAttributes.accept(updater.inode);
      }
    }

    /** The thread is about to take or release a lock. */
    public void locking(int thread) {
      state.onUsedBy(thread);
      if (!open.writes) {
        var _ = isCurrent(); // the lock need not drop what the open has dropped
      }
    }

    /** Whether the kernel can have any page of the file. */
    public boolean mayHavePages() {
      return state.hasPages();
    }

    /** An acquire for a file without pages: the kernel ignores the sizes that are under way. */
    public void forgetSizeUnlessLeased() {
      if (fileSystem.leasedNanos(updater.inode) == 0) {
        dropAttributes.accept(updater.inode);
      }
    }

    /** As {@link KernelFileUpdater#acquireSize}. */
    public void onLocked(int thread) {
      updater.acquireSize(file, thread);
    }

    public void close() {
      beginsSealedPages = false; // the open may have failed
      onUsed();
      updater.close(open);
      if (open.isReader()) {
        unleased.update(updater);
      }
      files.release(updater);
    }
  }

  /** The answer to a GETATTR of this thread if the node has caused it; otherwise null. */
  public @Nullable Attributes imposedBy(int thread) {
    return kernel.answerFor(thread);
  }

  /** Called before the kernel gets attributes that it may discard. May drop pages. */
  public void beforeAttributes(Attributes attributes, int thread) {
    KernelFileUpdater file = files.find(attributes.inode());
    if (file == null) {
      return;
    }
    if (file.state.isOpen()) {
      file.beforeAttributes(attributes, thread);
    } else if (file.state.canLeftPagesStay(attributes) && !kernel.isOwn(thread)) {
      file.kernel.discardAnswers(); // the node itself asks only so that the kernel takes the answer
    } else if (file.state.takeLeftPages() != null) {
      files.release(file);
    }
  }

  /** Runs a request that may make the file longer. Meanwhile no size is trusted. */
  public void whileChanging(InodeId inode, Runnable request) {
    files.whileChanging(inode, file -> request.run());
  }

  /** As {@link KernelFileUpdater#set}. */
  public void set(
      InodeId inode,
      boolean locked,
      boolean truncates,
      int thread,
      Supplier<Attributes> change,
      Consumer<Attributes> answer) {
    files.whileChanging(inode, file -> file.set(locked, truncates, thread, change, answer));
  }

  /** Raises the kernel's size to the file's while a SETATTR waits, which then gets an error. */
  public void beforeRefusedSet(Attributes current) {
    files.whileChanging(current.inode(), file -> file.raiseInResize(current.size(), true));
  }

  /** As {@link KernelFileUpdater#tryFollowSize}, also for a file that is passed through. */
  public void followSize(InodeId inode, OpenFile open, int thread) {
    KernelFileUpdater known = files.find(inode);
    var _ = (known != null ? known : files.create(inode)).tryFollowSize(open, thread);
  }

  /**
   * Whether the kernel may cache the attributes of a file that is being written. Under a lease,
   * only its own requests change them.
   */
  public boolean isCurrent(InodeId inode) {
    KernelFileUpdater file = files.find(inode);
    return file != null && file.state.hasCachedReaders() && file.isTrusted();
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
    KernelFileUpdater file = files.find(inode);
    return file != null && file.state.isMapped();
  }

  /** As {@link KernelFile#hasFinalPages}. */
  public boolean hasFinalPages(InodeId inode) {
    KernelFileUpdater file = files.find(inode);
    return file != null && file.state.hasFinalPages();
  }

  /** The rule of this class. The caller has checked the lease. */
  public boolean allowsValidAttributes(InodeId inode) {
    KernelFileUpdater file = files.find(inode);
    return file == null || file.state.allowsValidAttributes();
  }

  /** See {@link FileSystem.ForgetListener#needsRefresh}. */
  public boolean needsRefresh(InodeId inode) {
    KernelFileUpdater file = files.find(inode);
    KernelInodes mounted = inodes;
    if (file != null && file.state.hasFinalPages()) {
      return false;
    }
    if (file == null || mounted == null || !file.isTrusted()) {
      return true;
    }
    if (!file.state.isWritable()) {
      return false;
    }
    List<Integer> users = file.state.users();
    long number = fileSystem.shownNumber(inode);
    return users.isEmpty() || users.stream().anyMatch(user -> mounted.mayBeMappedBy(user, number));
  }

  private boolean isOnlyMapped(KernelFileUpdater file) {
    KernelInodes mounted = inodes;
    return mounted != null
        && MappingEvidence.areAllMapped(
            file.state.evidenceOfCachedReaders(),
            thread -> mounted.countMappingsBy(thread, fileSystem.shownNumber(file.inode)));
  }

  /**
   * The lease on an inode has ended. Called before the kernel drops the attributes.
   *
   * @return the file if cached descriptors still reach its pages; otherwise null
   */
  private @Nullable KernelFileUpdater revoke(@Nullable KernelFileUpdater file) {
    if (file == null) {
      return null;
    }
    boolean wasCurrent = file.state.onLeaseEnded();
    recalls.add(wasCurrent ? 1 : 0);
    unleased.revoked(file);
    files.removeIfClosed(file.inode);
    return wasCurrent && file.state.hasCachedReaders() ? file : null;
  }

  /** The lease has ended because of this node's own command. Does not wait. */
  public void revoke(InodeId inode) {
    KernelFileUpdater open = revoke(files.find(inode));
    files.versions.onLeaseEnded(inode);
    if (open != null && !open.isFollowed()) {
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
    KernelFileUpdater open = revoke(files.find(inode));
    files.versions.onLeaseEnded(inode);
    if (open != null) {
      drops.runBriefly(() -> unleased.drop(open));
    }
  }

  /** As {@link #recall}, for all files. */
  public void recallAll() {
    files.versions.forgetAll();
    List<KernelFileUpdater> open =
        files.all().stream().filter(file -> revoke(file) != null).toList();
    files.versions.forgetAll(); // of files that were closed meanwhile
    if (!open.isEmpty()) {
      drops.runBriefly(() -> open.forEach(unleased::drop));
    }
  }

  /** The kernel has forgotten the inode, and with it the pages. */
  public void forgotten(InodeId inode) {
    files.forget(inode);
  }

  public void close() {
    fetchers.close();
    unleased.close();
    drops.close();
    inodes = null;
  }
}
