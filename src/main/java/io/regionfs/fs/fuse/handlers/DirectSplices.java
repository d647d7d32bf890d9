package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.posix.processes.ProcessInspector;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.fuse.cache.own.SelfMountDescriptors;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.races.SystemCall;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes sendfile(2), splice(2) and copies within the kernel return the same bytes as read(2). Since
 * Linux 6.5 these take the pages that the kernel has cached for mappings, up to the file size that
 * the kernel knows. So they miss what other hosts have written since. Linux 6.12.119, 6.18.65 and
 * 7.4 send a request for each read instead, and this class has nothing to do.
 *
 * <p>The kernel bypasses its cache if a file is open with O_DIRECT, but a FUSE reply cannot set
 * this flag. So while a thread waits for the first pages, this class borrows the descriptor of the
 * thread's process (pidfd_getfd(2)) and sets O_DIRECT there. This needs the permission to trace the
 * process. Without it, the pages follow changes as those of mappings do ({@code fs.ChangePoller}).
 *
 * <p>The pages that were read are dropped after {@link #LIFE}, because another program may have the
 * file open, too, or the permission may be missing. If a thread has not taken the pages by then,
 * the kernel reads them again.
 *
 * <p>Thread-safe. Source: vfs_splice_read in fs/splice.c, fuse_splice_read in fs/fuse/file.c.
 */
final class DirectSplices implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DirectSplices.class);

  /** How long the kernel keeps pages that it has read for a splice. */
  static final Duration LIFE = Duration.ofMillis(20);

  /** How often to look for the system call of a thread that is still running. */
  private static final int LOOKS = 20;

  private static final long HIDDEN_NANOS = Duration.ofSeconds(1).toNanos();
  private static final int THREADS = 4;

  private final SelfMountDescriptors descriptors;
  private final ExecutorService closes = DaemonThreads.pool(THREADS, "fuse-splices");

  /** The device number of the mount; 0 if it is not known yet. */
  private volatile long device;

  DirectSplices(SelfMountDescriptors descriptors) {
    this.descriptors = descriptors;
  }

  /** Why the kernel reads pages of one open file: for a mapping or for a splice. */
  static final class Pages {
    /**
     * The file is mapped. Then {@link #begin} does not examine reads any more, because a splice
     * finds the pages of the mapping anyway.
     */
    private volatile boolean mapped;

    /** Until then no read is examined, because the last one came from an untraced program. */
    private volatile long hiddenUntil = System.nanoTime();

    private volatile boolean spliced;

    private volatile boolean copied;

    /**
     * Whether the last pages were for copy_file_range(2) to another mount. The kernel sends only
     * reads for that, and each call ends at the size that the kernel knows.
     */
    boolean areCopied() {
      return copied;
    }

    /**
     * Whether the thread that waited for the last pages was seen in a page fault, or not at all.
     */
    private volatile boolean maybeMapped;

    /**
     * @param cached whether read(2) takes pages too, so that an untraced thread proves nothing
     */
    boolean areMapped(boolean cached) {
      return cached ? mapped : maybeMapped;
    }

    /** Whether no mapping needs the last pages. They may be for posix_fadvise(2), for example. */
    boolean areUnmapped() {
      return !maybeMapped;
    }

    /**
     * When O_DIRECT was last set. It may have to be set again, because a program can clear it with
     * F_SETFL.
     */
    private volatile long setAt = System.nanoTime() - LIFE.toNanos();

    private boolean isToBeSet() {
      long now = System.nanoTime();
      if (now - setAt < LIFE.toNanos()) {
        return false; // the kernel requested these pages together with the first ones
      }
      setAt = now;
      return true;
    }
  }

  /** Programs can use the mount from now on. */
  void mountedAt(Path mountPoint) {
    device = descriptors.known(mountPoint.toString()).device();
  }

  /**
   * Called before pages are read.
   *
   * @return whether the pages are for a splice. Then the caller drops them after {@link #LIFE}.
   */
  boolean begin(Request in, Pages pages) {
    if (pages.mapped || System.nanoTime() - pages.hiddenUntil < 0) {
      return false;
    }
    int thread = in.thread();
    SystemCall call = callOf(thread, pages.spliced ? 1 : LOOKS);
    if (call.equals(SystemCall.UNKNOWN)) {
      return pages.spliced; // the kernel reads ahead while the thread does something else
    }
    if (call.equals(SystemCall.HIDDEN)) {
      pages.hiddenUntil = System.nanoTime() + HIDDEN_NANOS;
    }
    pages.mapped = call.equals(SystemCall.FAULT);
    pages.maybeMapped = pages.mapped || call.equals(SystemCall.HIDDEN);
    int descriptor = call.splicedFrom();
    pages.spliced = descriptor >= 0;
    pages.copied = call.number() == Syscalls.COPY_FILE_RANGE;
    if (pages.spliced && pages.isToBeSet()) {
      readDirectly(thread, descriptor, in.node().value());
    }
    return pages.spliced;
  }

  @SuppressWarnings("ThreadPriorityCheck") // the thread may need this processor to begin to wait
  private static SystemCall callOf(int thread, int looks) {
    SystemCall call = SystemCall.of(thread);
    for (int i = 1; i < looks && call.equals(SystemCall.UNKNOWN); i++) {
      Thread.yield();
      call = SystemCall.of(thread);
    }
    return call;
  }

  private void readDirectly(int thread, int descriptor, long inode) {
    int file =
        ProcessInspector.BRIEF.of(thread, () -> borrow(thread, descriptor), -1, this::closeLater);
    if (file < 0) {
      LOG.debug("A file of thread {} cannot be borrowed", thread);
      return;
    }
    // Another thread of the process may have closed the descriptor and opened another file.
    SelfMountDescriptors.Stat known = descriptors.known(file);
    if (known.device() == device && known.inode() == inode) {
      int flags = descriptors.fcntl(file, LibC.F_GETFL, 0);
      descriptors.fcntl(file, LibC.F_SETFL, flags | LibC.O_DIRECT);
    }
    closeLater(file);
  }

  private void closeLater(int file) {
    closes.execute(() -> descriptors.close(file)); // close(2) waits for our answer to FLUSH
  }

  private int borrow(int thread, int descriptor) {
    int process = (int) descriptors.call(Syscalls.PIDFD_OPEN, processOf(thread), 0, 0, 0);
    if (process < 0) {
      return process;
    }
    int file = (int) descriptors.call(Syscalls.PIDFD_GETFD, process, descriptor, 0, 0);
    descriptors.close(process);
    return file;
  }

  private static int processOf(int thread) {
    try (Stream<String> lines = Files.lines(Path.of("/proc", String.valueOf(thread), "status"))) {
      return lines
          .filter(line -> line.startsWith("Tgid:"))
          .mapToInt(line -> Integer.parseInt(line.substring("Tgid:".length()).trim()))
          .findFirst()
          .orElse(thread);
    } catch (IOException e) {
      LOG.debug("Thread {} has ended", thread, e);
      return thread;
    }
  }

  @Override
  public void close() {
    closes.shutdown();
  }
}
