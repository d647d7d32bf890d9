package io.regionfs.fuse.cache.pages;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.model.Attributes;
import io.regionfs.model.ExtentSet;
import io.regionfs.model.InodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * What the node knows about the kernel's pages of one file. {@link PageCache} explains the terms.
 * Safe for use by many threads; the monitor is never held during a wait.
 */
final class CachedFile {
  /** No more threads are recorded that may have mapped the file. */
  private static final int MOST_USERS = 16;

  final InodeId inode;
  final Kernel kernel;
  final KernelFile size;
  final SizeKeeper keeper;
  final ZeroedWrites zeroed;

  /** The requests in {@link CachedFiles#whileChanging}. */
  final AtomicInteger changes = new AtomicInteger();

  /** One for each cached descriptor, and for each direct one that serves a mapping. */
  final Set<MappingEvidence> evidence = ConcurrentHashMap.newKeySet(1);

  /** The small reads since the pages became current. */
  final AtomicInteger misses = new AtomicInteger();

  /** Held while the kernel's size and pages are corrected. Only such work waits for it. */
  final ReentrantLock revalidation = new ReentrantLock();

  @GuardedBy("this")
  private int opens;

  @GuardedBy("this")
  private int writers;

  /** The open files that depend on the size that the kernel knows. */
  @GuardedBy("this")
  private final List<OpenFile> readers = new ArrayList<>(1);

  /** The open files through which programs can change pages. */
  @GuardedBy("this")
  private final List<OpenFile> storers = new ArrayList<>(0);

  /** How many of the readers read through the page cache. Written under the monitor. */
  private volatile int cachedReaders;

  /** How many of these can store into a mapping. Written under the monitor. */
  private volatile int cachedWriters;

  /** The file may change although this node has a lease, or the page cache is off. */
  volatile boolean neverCurrent;

  /** Threads that have opened or locked the file. */
  @GuardedBy("this")
  private final List<Integer> users = new ArrayList<>(1);

  /** Counts the events after which pages may be stale. Written under the monitor. */
  private volatile long generation;

  private volatile boolean current;

  /** Whether a lock has corrected the size under a lease that has not ended since. */
  volatile boolean sizeFollowed;

  volatile boolean sealed;

  /**
   * Whether the kernel has read all its pages after the file was sealed. Ends at the last close.
   */
  volatile boolean sealedPages;

  /** As in {@link PageVersions}, of the file in this generation. */
  @GuardedBy("this")
  private long version = PageVersions.NONE;

  /** The attributes that the kernel was told last. */
  private volatile @Nullable Attributes told;

  /** The last attributes for the kernel, also while no reader depends on them. */
  volatile @Nullable Attributes answered;

  /** Whether stores into a mapping have changed the times, which the kernel may not know. */
  volatile boolean wasStoredInto;

  /** The pages of a mapping that has ended. They wait for the next open, if that can store. */
  final AtomicReference<@Nullable ExtentSet> leftPages = new AtomicReference<>();

  CachedFile(InodeId inode, MountedKernel mount) {
    this.inode = inode;
    this.kernel = mount.new OfFile(this);
    this.size = new KernelFile(kernel);
    this.keeper = new SizeKeeper(size, kernel);
    this.zeroed = new ZeroedWrites(size, keeper);
  }

  boolean isMapped() {
    for (MappingEvidence descriptor : evidence) {
      if (descriptor.isMapped()) {
        return true;
      }
    }
    return false;
  }

  boolean isChanging() {
    return changes.get() > 0;
  }

  synchronized void opened(boolean write, int thread) {
    opens++;
    writers += write ? 1 : 0;
    version = write ? PageVersions.NONE : version;
    usedBy(thread);
  }

  synchronized void closed(boolean write) {
    opens--;
    writers -= write ? 1 : 0;
    if (opens == 0) {
      users.clear();
      sealedPages = false;
    }
  }

  synchronized boolean isOpen() {
    return opens > 0;
  }

  /**
   * Whether the pages must stay without a lease. They cannot be stale, and may be all that is left
   * of the file: a mapping would get SIGBUS. A reader that has to fail still needs a READ.
   */
  synchronized boolean hasFinalPages() {
    return sealedPages && areReadersUsable();
  }

  /** False if a reader has to fail, which needs a READ. */
  synchronized boolean areReadersUsable() {
    return readers.stream().allMatch(OpenFile::isUsable);
  }

  synchronized boolean isWritable() {
    return writers > 0;
  }

  synchronized void usedBy(int thread) {
    if (users.size() <= MOST_USERS && !users.contains(thread)) {
      users.add(thread);
    }
  }

  /** The threads that have opened or locked the file; empty if they are not all known. */
  synchronized List<Integer> users() {
    return users.size() > MOST_USERS ? List.of() : List.copyOf(users);
  }

  synchronized void addReader(OpenFile file, boolean cached, boolean write) {
    readers.add(file);
    cachedReaders = cachedReaders + (cached ? 1 : 0);
    cachedWriters = cachedWriters + (cached && write ? 1 : 0);
  }

  synchronized void removeReader(OpenFile file, boolean cached, boolean write) {
    readers.remove(file);
    cachedReaders = cachedReaders - (cached ? 1 : 0);
    cachedWriters = cachedWriters - (cached && write ? 1 : 0);
    if (readers.isEmpty()) {

      told = null;
    }
  }

  boolean hasCachedReaders() {
    return cachedReaders > 0;
  }

  boolean hasCachedWriters() {
    return cachedWriters > 0;
  }

  /** From now on {@link #confirm} does nothing. */
  synchronized void distrust() {
    neverCurrent = true;
    current = false;
  }

  synchronized void setStorer(OpenFile file, boolean open) {
    boolean unused = open ? storers.add(file) : storers.remove(file);
    size.countStorers(open ? 1 : -1);
  }

  /** An open file that depends on the kernel's size; null if there is none. */
  synchronized @Nullable OpenFile reader() {
    List<OpenFile> depending = readers.isEmpty() && size.hasPages() ? storers : readers;
    return depending.isEmpty() ? null : depending.get(0);
  }

  synchronized int readers() {
    return readers.size();
  }

  synchronized void onSizeFollowed(long since) {
    sizeFollowed = generation == since;
  }

  long generation() {
    return generation;
  }

  boolean isCurrent() {
    return current;
  }

  /**
   * The kernel has dropped all pages under a lease. They are current from now on, unless a reader
   * has to fail: the kernel would answer it without asking.
   *
   * @param since the generation from before the lease was checked
   */
  synchronized void confirm(long since) {
    if (generation == since && !current && !neverCurrent && areReadersUsable()) {
      current = true;
      misses.set(0);
    }
  }

  /** Takes the version that the file had in a generation. False if it may have changed since. */
  synchronized boolean trySetVersion(long seen, long since) {
    boolean valid = generation == since && writers == 0;
    if (valid
        && version
            == PageVersions
                .NONE) { // a later one may already have a loss whose recall is on its way
      version = seen;
    }
    return valid;
  }

  /** Under the monitor, so that a recall forgets the version afterwards, or finds none. */
  synchronized void noteVersionIn(PageVersions versions) {
    if (current && version != PageVersions.NONE) {
      versions.put(inode, version);
    }
  }

  /** The pages may be stale from now on. Returns whether they were current. */
  synchronized boolean revoke() {
    boolean was = current;
    generation = generation + 1;
    version = PageVersions.NONE;
    current = false;
    return was;
  }

  @Nullable Attributes told() {
    return told;
  }

  /** Only a whole answer can shorten a file. An earlier process may have given the last one. */
  Attributes toldOrAsked(FileSystem fileSystem) {
    Attributes known = told;
    return known != null ? known : toldOr(fileSystem.attributes(inode));
  }

  @CanIgnoreReturnValue
  synchronized Attributes toldOr(Attributes older) {
    if (told == null) {
      told(older);
    }
    return Objects.requireNonNullElse(told, older);
  }

  synchronized void told(Attributes attributes) {
    told = reader() == null ? null : attributes;
  }
}
