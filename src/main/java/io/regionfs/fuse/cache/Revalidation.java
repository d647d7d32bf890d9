package io.regionfs.fuse.cache;

import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.LibC;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Corrects the kernel's pages and size of an open file whose pages are not current.
 *
 * <p>Dropping pages makes the kernel discard every answer to a GETATTR that is under way, also the
 * one that this is done for. So what these answers would change has to reach the kernel otherwise:
 *
 * <ul>
 *   <li>A larger size, by a message. The last page goes first, because it ends in zeros.
 *   <li>A smaller size, another mode or another owner, by a GETATTR that the node causes itself.
 *       Meanwhile it sends no other message about the file.
 * </ul>
 *
 * <p>All this is done under the file's lock, and the size is read from the home under it, too. So
 * an older size never replaces a newer one.
 */
final class Revalidation {
  private static final Logger LOG = LoggerFactory.getLogger(Revalidation.class);

  /** The kernel also discards an answer while a write of this host extends the file. */
  private static final int ATTEMPTS = 20;

  private static final long SHORTEN_NANOS = Duration.ofSeconds(1).toNanos();
  private static final long PAUSE_NANOS = 50_000;
  private static final int F_DUPFD_CLOEXEC = 1030;

  private final FileSystem fileSystem;
  private final PageInvalidator kernel;
  private final Supplier<@Nullable KernelInodes> inodes;

  /** The answers for the node's own GETATTR requests, by the thread that causes them. */
  private final Map<Integer, Supplier<Attributes>> imposed = new ConcurrentHashMap<>();

  /**
   * @param inodes returns null until programs can use the mount
   */
  Revalidation(
      FileSystem fileSystem, PageInvalidator kernel, Supplier<@Nullable KernelInodes> inodes) {
    this.fileSystem = fileSystem;
    this.kernel = kernel;
    this.inodes = inodes;
  }

  /** Whether the kernel may use its pages without asking. */
  boolean isTrusted(CachedFile file) {
    // In this order: the pages were revoked before any later lease began.
    return fileSystem.leasedNanos(file.inode) > 0 && file.isCurrent();
  }

  /**
   * Leaves the kernel with the home's size and without old pages, for a read that is about to use
   * them. Needs the metadata service only for {@link #toldOrAsked}.
   */
  void beforeRead(CachedFile file, OpenFile reader, int thread) {
    var unused = toldOrAsked(file);
    locked(file, () -> correct(file, reader, null, true, thread));
  }

  /** Only a whole answer can shorten a file. An earlier process may have given the last one. */
  private Attributes toldOrAsked(CachedFile file) {
    Attributes told = file.told();
    return told != null ? told : file.toldOr(fileSystem.attributes(file.inode));
  }

  /**
   * Makes sure that the kernel has the size, mode and owner of these attributes, or newer ones.
   *
   * @param attributes null: only the size is corrected
   */
  void beforeAttributes(CachedFile file, @Nullable Attributes attributes, int thread) {
    locked(
        file,
        () -> {
          OpenFile reader = file.reader();
          if (reader != null) {
            correct(file, reader, attributes, false, thread);
          }
        });
  }

  /** Runs the work while no reader of the file can be closed. EINTR. */
  private static void locked(CachedFile file, Runnable work) {
    try {
      file.revalidation.lockInterruptibly();
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted at the pages of inode " + file.inode, e);
    }
    try {
      work.run();
    } finally {
      file.revalidation.unlock();
    }
  }

  private void correct(
      CachedFile file, OpenFile reader, @Nullable Attributes latest, boolean read, int thread) {
    long generation = file.generation();
    boolean leased = fileSystem.leasedNanos(file.inode) > 0;
    Attributes before = file.told();
    if (latest != null) {
      file.told(latest);
    }
    Attributes told = file.told();
    boolean otherRights = before != null && told != null && !hasSameRights(before, told);
    long known;
    long size;
    long shortenings;
    int attempt = 0;
    do {
      shortenings = file.shortenings.get();
      known = file.size();
      size = !read && latest != null && latest.size() == known ? known : reader.stat().size();
      if (read) {
        kernel.dropStale(file.inode.value(), 0, Long.MAX_VALUE);
      } else if (size > known && known != CachedFile.UNKNOWN_SIZE) {
        kernel.dropStale(file.inode.value(), known, Long.MAX_VALUE);
      }
    } while (file.shortenings.get() != shortenings && ++attempt < ATTEMPTS);
    boolean reached =
        told != null
            && (size < known || otherRights)
            && withInode(
                file, thread, inode -> impose(file, inode, reader, told, new AtomicLong()));
    if (!reached) {
      file.mayKnowSize(size);
      kernel.raiseSize(file.inode.value(), size);
    }
    if (read && leased) {
      file.confirm(generation);
    }
  }

  /**
   * Gives the kernel the size of a file that was truncated after a read had asked for it. The
   * kernel would fill the missing bytes with zeros, and return them.
   *
   * <p>This is for the handler of the READ. It must not wait for the file's lock, nor for the end
   * of the GETATTR: the kernel sets the size first, and then waits for the pages that are being
   * read.
   *
   * @return false if the size could not be corrected
   */
  boolean shorten(CachedFile file, OpenFile reader, int thread) {
    Attributes told = toldOrAsked(file);
    boolean[] done = {false};
    file.shortenings.incrementAndGet();
    boolean unused =
        withInode(file, thread, inode -> done[0] = awaitImposed(file, inode, reader, told));
    file.shortenings.incrementAndGet();
    return done[0];
  }

  private boolean awaitImposed(CachedFile file, int inode, OpenFile reader, Attributes told) {
    int own = LibC.INSTANCE.fcntl(inode, F_DUPFD_CLOEXEC, 0);
    if (own < 0) {
      return false;
    }
    long known = file.size();
    AtomicLong answered = new AtomicLong(-1);
    Thread asking =
        DaemonThreads.create(
            () -> {
              impose(file, own, reader, told, answered);
              LibC.INSTANCE.close(own);
            },
            "fuse-shorten");
    asking.start();
    long deadline = System.nanoTime() + SHORTEN_NANOS;
    while (asking.isAlive() && System.nanoTime() - deadline < 0) {
      long size = answered.get();
      if (size >= 0 && KernelInodes.known(inode).size() <= size) {
        file.resized(known, size);
        return true;
      }
      LockSupport.parkNanos(this, PAUSE_NANOS);
    }
    return !asking.isAlive();
  }

  private static boolean hasSameRights(Attributes a, Attributes b) {
    return a.mode() == b.mode() && a.uid() == b.uid() && a.gid() == b.gid();
  }

  /**
   * Runs the work with a descriptor of the kernel's inode. If the inode cannot be reached, the
   * kernel learns of a smaller size from the first READ that ends early.
   *
   * @return whether the work has run
   */
  private boolean withInode(CachedFile file, int thread, IntConsumer work) {
    KernelInodes mounted = inodes.get();
    List<Integer> threads = new ArrayList<>(List.of(thread));
    threads.addAll(file.users());
    int descriptor = mounted == null ? -1 : mounted.open(file.inode, threads);
    if (descriptor < 0) {
      LOG.debug("The kernel's inode {} cannot be reached", file.inode);
      return false;
    }
    try {
      work.accept(descriptor);
      return true;
    } finally {
      LibC.INSTANCE.close(descriptor);
    }
  }

  /**
   * Asks for the attributes until the kernel has accepted an answer.
   *
   * @param size gets the size in each answer
   */
  private void impose(
      CachedFile file, int inode, OpenFile reader, Attributes told, AtomicLong size) {
    long known = file.size();
    int self = LibC.INSTANCE.gettid();
    imposed.put(
        self,
        () -> {
          Attributes now = told.with(reader.stat());
          file.mayKnowSize(now.size());
          size.set(now.size());
          return now;
        });
    try {
      KernelInodes.refresh(inode, ATTEMPTS, KernelInodes.Stat::equals)
          .ifPresent(answer -> file.resized(known, answer.size()));
    } finally {
      imposed.remove(self);
    }
  }

  /** The answer to a GETATTR of this thread if the node has caused it; otherwise null. */
  @Nullable Attributes imposedBy(int thread) {
    Supplier<Attributes> answer = imposed.isEmpty() ? null : imposed.get(thread);
    return answer == null ? null : answer.get();
  }
}
