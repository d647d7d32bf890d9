package io.regionfs.fuse.cache;

import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fuse.protocol.Reply;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.posix.LibC;
import io.regionfs.restart.HandleRecords;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets the kernel answer reads of other hosts' files from its page cache, and never with stale
 * bytes (decision 44).
 *
 * <p>A file's pages are <em>current</em> if the kernel has read all of them under a lease that has
 * not ended since, and this host has not written the file since. An open under a lease is
 * <em>cached</em>; it keeps the pages if they are current. Before each read through a cached
 * descriptor, the kernel asks for the attributes unless it has valid ones. So one rule is enough:
 *
 * <p><b>While a file has cached descriptors, the kernel has valid attributes only if the pages are
 * current. Otherwise the node drops the pages before it answers the GETATTR of a read.</b>
 *
 * <p>Attributes are valid no longer than the lease, so the rule also holds if the node is stopped
 * or cut off.
 *
 * <p>Before Linux 6.6, only cached descriptors can have shared mappings. There every open that can
 * read is cached, with or without a lease, and the same rule keeps its reads right. Those kernels
 * also ignore the pages when a direct descriptor reads or writes, so the node drops them.
 *
 * <p>Safe for use by many threads.
 */
public final class PageCache {
  private static final Logger LOG = LoggerFactory.getLogger(PageCache.class);

  private static final long NO_GENERATION = -1;
  private static final long STREAMED_BYTES = 16 << 20;

  /** How often pages are read again because the file was truncated meanwhile. */
  private static final int MOST_READS = 8;

  private final FileSystem fileSystem;
  private final PageInvalidator kernel;
  private final Consumer<InodeId> dropAttributes;
  private final CachedFiles files = new CachedFiles();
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

  PageCache(FileSystem fileSystem, PageInvalidator kernel, Consumer<InodeId> dropAttributes) {
    this.fileSystem = fileSystem;
    this.kernel = kernel;
    this.dropAttributes = dropAttributes;
    this.revalidation = new Revalidation(fileSystem, kernel, () -> inodes);
    this.unleased = new UnleasedFiles(fileSystem, kernel, revalidation);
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

  void mounted(KernelInodes ofTheMount) {
    inodes = ofTheMount;
  }

  public Counts counts() {
    return new Counts(enabled, hits.sum(), misses.sum(), recalls.sum());
  }

  /**
   * Decides how the kernel uses a file that is not passed through.
   *
   * @param flags of open(2)
   * @param created the attributes in the answer to CREATE; null for an OPEN
   * @return null if no descriptor is cached; otherwise the caller closes it, before the file
   */
  public @Nullable Descriptor open(
      InodeId inode, OpenFile file, int flags, @Nullable Attributes created, int thread) {
    if (!enabled && mapsDirectFiles) {
      return null;
    }
    boolean write = (flags & LibC.O_ACCMODE) != 0;
    Descriptor descriptor = new Descriptor(files.open(inode, write, thread), file, write);

    try {
      if (!mapsDirectFiles && isMappable(flags)) {
        descriptor.beginMappable(created);
      } else {
        descriptor.begin(
            !enabled || created != null || isDirect(flags) || (write && files.wasStreamed(inode)));
      }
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
  public @Nullable Descriptor resume(HandleRecords.File known, OpenFile file) {
    if (!enabled) {
      return null;
    }
    Descriptor descriptor =
        new Descriptor(
            files.open(known.inode(), known.isWritten(), known.thread()), file, known.isWritten());
    descriptor.cached = known.cached();
    descriptor.reader = known.cached() || !(known.isWritten() || isDirect(known.flags()));
    if (descriptor.cached) {
      descriptor.state.addCachedReader(file, known.isWritten(), CachedFile.ANY_SIZE, null);
    } else if (descriptor.reader) {
      descriptor.state.addDirectReader(file);
    }
    unleased.update(descriptor.state);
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
    private final boolean write;
    private boolean reader;
    private boolean cached;
    private boolean keepsPages;
    private final LongAdder streamedBytes = new LongAdder();

    /** The generation in which the kernel drops all pages to finish the open. */
    private volatile long droppedIn = NO_GENERATION;

    private Descriptor(CachedFile state, OpenFile file, boolean write) {
      this.state = state;
      this.file = file;
      this.write = write;
    }

    private void begin(boolean direct) {
      long generation = state.generation();
      Attributes leased;
      try {
        leased = direct ? null : leasedAttributes();
        if (leased != null && !fileSystem.isCacheable(leased)) {
          return;
        }
      } catch (FsException e) {
        if (e.errno() == Errno.EINTR) {
          throw e;
        }
        return; // reads will report it
      }
      // Most files that are opened empty for writing are about to be filled.
      cached =
          leased != null
              && !(write && leased.size() == 0)
              && state.addCachedReader(file, write, leased, generation);
      reader = cached || !(direct || write);
      if (reader && !cached) {
        state.addDirectReader(file);
      }
      begun(generation);
    }

    /** Makes the descriptor cached, also if its pages cannot be current. */
    private void beginMappable(@Nullable Attributes created) {
      long generation = state.generation();
      Attributes known = created;
      boolean leased = false;
      try {
        if (known == null) {
          leased = fileSystem.leasedNanos(state.inode) > 0;
          known = fileSystem.attributes(state.inode);
        }
        if (!enabled || fileSystem.changesUnderLeases(known)) {
          state.distrust();
        }
      } catch (FsException e) {
        if (e.errno() == Errno.EINTR) {
          throw e;
        }
        state.distrust(); // reads will report it
      }
      // Without a lease, another host may have shortened the file since the kernel asked.
      boolean exact = created != null || (leased && generation == state.generation());
      state.addCachedReader(
          file, write, known != null && exact ? known.size() : CachedFile.ANY_SIZE, known);
      cached = true;
      reader = true;
      begun(leased ? generation : NO_GENERATION);
      if (!leased || !exact || state.isDistrusted()) {
        dropAttributes.accept(state.inode);
      }
    }

    /**
     * @param generation from before the lease was checked, or none without a lease
     */
    private void begun(long generation) {
      // Pages that were read while nobody could change them have no twins.
      keepsPages = !write && revalidation.isTrusted(state);
      if (cached && keepsPages) {
        hits.increment();
        file.markRead();
      } else if (cached) {
        misses.add(enabled ? 1 : 0);
        droppedIn = generation;
      }
      if (reader) {
        unleased.update(state);
      }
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
      revalidation.beforeRead(state, file, thread);
      unleased.willRead(state);
      return state.told();
    }

    /**
     * Answers a READ of pages that are not current. If it ends before the size that the kernel
     * knows, the size is corrected first.
     */
    public void readPages(long offset, int length, Reply out, int thread) {
      for (int attempt = 1; !out.settled(); attempt++) {
        long known = state.hasCachedReaders() && attempt < MOST_READS ? state.size() : 0;
        file.readPages(
            offset,
            length,
            out.staging(),
            (address, count) -> {
              if (count == length || offset + count >= known) {
                out.accept(address, count);
              }
            });
        if (!out.settled() && !revalidation.shorten(state, file, thread)) {
          attempt = MOST_READS;
        }
      }
    }

    /** Has pages dropped soon that are not current, so that sendfile(2) does not find them. */
    public void dropLater() {
      if (cached) {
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
      if (!mapsDirectFiles && !cached && state.hasCachedReaders()) {
        kernel.dropStale(state.inode.value(), offset, length);
      }
    }

    /** Counts a large cached write. After many, the file's next opens for writing are direct. */
    public void streamed(int bytes) {
      streamedBytes.add(bytes);
      if (streamedBytes.sum() >= STREAMED_BYTES) {
        files.streamed(state.inode);
      }
    }

    /** This host has changed bytes before this offset, or tried to. Does not wait. */
    public void written(long end) {
      if (state.written(end)) {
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

    public void close() {
      if (reader) {
        state.revalidation.lock();
        try {
          state.removeReader(file, cached, write);
        } finally {
          state.revalidation.unlock();
        }
        unleased.update(state);
      }
      files.close(state, write);
    }
  }

  /** The answer to a GETATTR of this thread if the node has caused it; otherwise null. */
  public @Nullable Attributes imposedBy(int thread) {
    return revalidation.imposedBy(thread);
  }

  /**
   * Called before the kernel gets these attributes. May drop pages, so the handler of SETATTR must
   * not call it.
   */
  public void beforeAttributes(Attributes attributes, int thread) {
    CachedFile file = files.find(attributes.inode());
    if (file == null || file.readers() == 0) {
      return;
    }
    if (revalidation.isTrusted(file)) {
      file.told(attributes);
      file.mayKnowSize(attributes.size());
      return;
    }
    try {
      revalidation.beforeAttributes(file, attributes, thread);
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.debug("Inode {} has attributes, but no bytes: {}", file.inode, e.getMessage());
    }
    file.mayKnowSize(attributes.size());
  }

  /** Makes the kernel's size of an open file at least the home's. May drop the last page. */
  public void followSize(InodeId inode, OpenFile open, int thread) {
    CachedFile file = files.find(inode);
    try {
      if (file == null || file.readers() == 0) {
        kernel.raiseSize(inode.value(), open.stat().size());
      } else if (!revalidation.isTrusted(file)) {
        revalidation.beforeAttributes(file, null, thread);
      }
    } catch (FsException e) {
      LOG.debug("The size of inode {} is not known: {}", inode, e.getMessage());
    }
  }

  /**
   * Drops pages in another thread, and waits only for a moment. This is for a handler for whose
   * answer the kernel may be waiting before it can drop the last of them.
   */
  public void dropSoon(Runnable drop) {
    unleased.dropSoon(drop);
  }

  /** A request of the kernel has set the size of a file. Does not wait. */
  public void resized(InodeId inode, long size) {
    CachedFile file = files.find(inode);
    if (file != null) {
      boolean unused = file.written(size); // the answer leaves no valid attributes
    }
  }

  /**
   * Whether the kernel may cache the attributes of a file that is being written. Under a lease,
   * only its own requests change them.
   */
  public boolean isCurrent(InodeId inode) {
    CachedFile file = files.find(inode);
    return file != null && file.hasCachedReaders() && revalidation.isTrusted(file);
  }

  /** The rule of this class. The caller has checked the lease. */
  boolean allowsValidAttributes(InodeId inode) {
    CachedFile file = files.find(inode);
    return file == null || !file.hasCachedReaders() || file.isCurrent();
  }

  /** See {@link FileSystem.ForgetListener#needsRefresh}. */
  boolean needsRefresh(InodeId inode) {
    CachedFile file = files.find(inode);
    KernelInodes mounted = inodes;
    if (file == null || mounted == null || !revalidation.isTrusted(file)) {
      return true;
    }
    if (!file.isWritable()) {
      return false;
    }
    List<Integer> users = file.users();
    return users.isEmpty() || users.stream().anyMatch(user -> mounted.mayBeMappedBy(user, inode));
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
    recalls.add(wasCurrent ? 1 : 0);
    unleased.revoked(file);
    files.removeIfClosed(file.inode);
    return wasCurrent && file.hasCachedReaders() ? file : null;
  }

  /** The lease has ended because of this node's own command. Does not wait. */
  void revoke(InodeId inode) {
    CachedFile open = revoke(files.find(inode));
    if (open != null) {
      unleased.willRead(open);
    }
  }

  /** The lease has ended, and another host may write the file next. Waits for a moment at most. */
  void recall(InodeId inode) {
    CachedFile open = revoke(files.find(inode));
    if (open != null) {
      unleased.drop(List.of(open));
    }
  }

  /** As {@link #recall}, for all files. */
  void recallAll() {
    List<CachedFile> open = new ArrayList<>();
    for (CachedFile file : files.all()) {
      if (revoke(file) != null) {
        open.add(file);
      }
    }
    if (!open.isEmpty()) {
      unleased.drop(open);
    }
  }

  /** The kernel has forgotten the inode, and with it the pages. */
  void forgotten(InodeId inode) {
    files.removeIfClosed(inode);
  }

  void close() {
    unleased.close();
    inodes = null;
  }
}
