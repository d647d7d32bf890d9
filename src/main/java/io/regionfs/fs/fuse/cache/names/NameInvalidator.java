package io.regionfs.fs.fuse.cache.names;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.fs.fuse.cache.names.KernelNames.Entry;
import io.regionfs.fs.fuse.cache.names.KernelNames.Suspect;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fs.fuse.cache.own.SelfMountCalls;
import io.regionfs.fs.fuse.protocol.NodeIds;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;

/**
 * Makes sure that no path walk uses a name that has changed.
 *
 * <p>The notice that drops a name needs the lock of the directory. A request may hold this lock
 * while it waits for a recall, so a recall only drops the directory's attributes. The kernel needs
 * them to check permissions before it uses any name in the directory, and sends GETATTR. That
 * request waits in {@link #check} until each suspect name is dropped or known to be right.
 *
 * <p>A thread of this class sends the notices. They only expire a name, so the kernel looks it up
 * again and keeps it if it is unchanged. Two cases need more:
 *
 * <ul>
 *   <li>The kernel renews a name without the lock, so an answer to LOOKUP that is on its way undoes
 *       the notice. Such a name is compared with the filesystem until it has settled. If it has
 *       changed, it is removed and not only expired.
 *   <li>The program that sent GETATTR may hold the lock itself, for example in mkdir(2). So the
 *       names are also compared while the notices make no progress. Those that have changed go by
 *       {@link ForcedLookups}.
 * </ul>
 *
 * <p>A kernel that cannot expire names gets no notices for them, because it would take a working
 * directory for removed. Its suspect names are always compared.
 *
 * <p>Thread-safe. Source: fuse_permission, fuse_dentry_revalidate and fuse_reverse_inval_entry in
 * fs/fuse/dir.c.
 */
public final class NameInvalidator implements AutoCloseable {
  /** A waiting request looks at the progress of the notices this often. */
  private static final long STEP = Duration.ofMillis(2).toNanos();

  /** A notice that takes longer is taken to wait for a program that waits in {@link #check}. */
  private static final long BLOCKED = Duration.ofMillis(4).toNanos();

  /** Names are compared for this long before the notices get another chance. */
  private static final long TURN = Duration.ofMillis(20).toNanos();

  /** Listing so many names costs about as much as asking for one. */
  private static final int LISTED_PER_LOOKUP = 64;

  /** No dentry has it, so a notice with this name only waits for the lock. */
  private static final Name NO_NAME = Name.of(".regionfs-" + UUID.randomUUID());

  /**
   * Stands for the inode of a name that gives an error. That must not fail walks to other names.
   */
  private static final long UNKNOWN = -1;

  private static final long RETRY = TimeUnit.MICROSECONDS.toNanos(100);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

  private final FileSystem fileSystem;
  private final KernelNames names;
  private final KernelNotifier notifier;
  private final ForcedLookups forced;
  private final LongSupplier clock;
  private final Runnable waiting;
  private final ExecutorService threads = DaemonThreads.pool("fuse-names");

  /** For each directory, the number of requests in progress that may hold its lock. */
  private final Map<Long, Integer> lockHolders = new ConcurrentHashMap<>();

  private final AtomicInteger inFlight = new AtomicInteger();
  private volatile boolean stopped;
  private volatile boolean expires = true;

  @GuardedBy("this")
  private final Map<Long, Pass> passes = new HashMap<>();

  /** One run through the suspect names of a directory. */
  private static final class Pass {
    final CountDownLatch ended = new CountDownLatch(1);

    /** When the latest notice began, by {@link System#nanoTime}. */
    volatile long progressAt = System.nanoTime();

    volatile boolean inKernel;

    boolean isBlocked() {
      return inKernel && isStuckFor(BLOCKED);
    }

    boolean isStuckFor(long nanos) {
      return System.nanoTime() - progressAt > nanos;
    }
  }

  /**
   * @param waiting called when the calling thread begins to wait for other requests
   */
  public NameInvalidator(
      FileSystem fileSystem,
      KernelNames names,
      KernelNotifier notifier,
      ForcedLookups forced,
      LongSupplier clock,
      Runnable waiting) {
    this.fileSystem = fileSystem;
    this.names = names;
    this.notifier = notifier;
    this.clock = clock;
    this.forced = forced;
    this.waiting = waiting;
  }

  /** Called before the first request. */
  public void use(HostFeatures features) {
    expires = features.has(HostFeature.EXPIRE_ONLY);
  }

  /**
   * Returns when the kernel has no name of the directory that changed before this call. At the
   * latest that is when the names expire.
   *
   * @param thread whose request waits
   */
  public void check(InodeId directory, int thread) {
    if (!names.hasSuspects(directory.value())) {
      return;
    }
    inFlight.incrementAndGet();
    try {
      waiting.run();
      names.onRequest(directory.value(), thread);
      Set<Entry> right = new HashSet<>();
      boolean listed = false;
      List<Suspect> open = unchecked(directory, right);
      for (; !open.isEmpty(); open = unchecked(directory, right)) {
        Pass pass = open.stream().anyMatch(this::isDroppable) ? start(directory) : null;
        if (pass != null && await(pass)) {
          continue;
        }
        boolean blocked = pass != null && pass.isBlocked();
        if (blocked && !listed && open.size() > LISTED_PER_LOOKUP) {
          listed = true;
          compareWithListing(directory, open, right);
        }
        compare(directory, open, right);
        if (blocked || !expires) {
          force(directory, unchecked(directory, right));
        }
      }
    } finally {
      inFlight.decrementAndGet();
    }
  }

  private void force(InodeId directory, List<Suspect> open) {
    // Where names can expire, a READDIRPLUS on its way might bring the dentry back.
    List<Suspect> wrong =
        open.stream().filter(name -> name.wrong() && (name.received() || !expires)).toList();
    wrong.forEach(name -> forced.advance(directory, name));
    if (!wrong.isEmpty()) {
      LockSupport.parkNanos(this, RETRY);
    }
  }

  /**
   * Waits until no call can be using a name that a file has lost. A rename would hold the lock of
   * the directory.
   *
   * @return false if the directory stays locked
   */
  public boolean awaitUnused(long directory, Name name, long inode, Duration patience) {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    inFlight.incrementAndGet();
    try {
      waiting.run();
      execute(() -> {
        Suspect cached = expires ? names.suspectNamed(directory, name, clock.getAsLong()) : null;
        if (cached != null && cached.inode() == inode) {
          notifier.dropName(directory, name, cached.settled());
          names.dropped(directory, cached.entry());
        } else {
          notifier.dropName(directory, NO_NAME, false);
        }
        names.onUnused(directory, name, inode);
        done.complete(true);
      });
      return SelfMountCalls.await(done, patience);
    } finally {
      inFlight.decrementAndGet();
    }
  }

  private List<Suspect> unchecked(InodeId directory, Set<Entry> right) {
    List<Suspect> suspects = names.suspects(directory.value(), clock.getAsLong());
    suspects.removeIf(suspect -> suspect.unhashed() || right.contains(suspect.entry()));
    return suspects;
  }

  private boolean isDroppable(Suspect suspect) {
    return expires && (suspect.settled() || suspect.wrong());
  }

  /** Waits for as long as the pass makes progress. Returns whether it has ended. */
  private static boolean await(Pass pass) {
    try {
      while (!pass.ended.await(STEP, TimeUnit.NANOSECONDS)) {
        if (pass.isStuckFor(STEP)) {
          return false;
        }
      }
      return true;
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while the kernel dropped names", e);
    }
  }

  /**
   * Asks the filesystem for suspect names. That may take a call for each, so it ends as soon as
   * notices can do the work.
   */
  private void compare(InodeId directory, List<Suspect> suspects, Set<Entry> right) {
    long began = System.nanoTime();
    for (int i = 0; i < suspects.size() && System.nanoTime() - began < TURN; i++) {
      Suspect suspect = suspects.get(i);
      if (!suspect.wrong()
          && !right.contains(suspect.entry())
          && names.isCached(directory.value(), suspect.entry(), clock.getAsLong())) {
        long current = current(directory, suspect);
        if (current == suspect.inode()) {
          right.add(suspect.entry());
        } else if (current == UNKNOWN) {
          LockSupport.parkNanos(this, STEP); // the name settles, and is expired then
        } else {
          names.mark(suspect.entry(), true);
        }
      }
    }
  }

  /** Finds the unchanged ones among many names. It does not read all of a far larger directory. */
  private void compareWithListing(InodeId directory, List<Suspect> suspects, Set<Entry> right) {
    Map<Name, Suspect> unseen = new HashMap<>();
    suspects.forEach(suspect -> unseen.put(suspect.entry().name, suspect));
    AtomicInteger left = new AtomicInteger(LISTED_PER_LOOKUP * suspects.size());
    try (OpenDirectory listing = fileSystem.openDirectory(directory)) {
      listing.list(
          OpenDirectory.AFTER_DOTS,
          (name, inode, type, cookie) -> {
            Suspect suspect = unseen.remove(Name.of(name));
            if (suspect != null && suspect.inode() == inode.value()) {
              right.add(suspect.entry());
            }
            return left.decrementAndGet() > 0;
          });
    } catch (FsException e) {
      rethrowIfAborted(e);
      return; // each name is asked for
    }
    if (left.get() > 0) {
      unseen.values().stream()
          .filter(suspect -> suspect.inode() == KernelNames.ABSENT)
          .forEach(suspect -> right.add(suspect.entry()));
    }
  }

  private long current(InodeId directory, Suspect suspect) {
    try {
      return fileSystem.inodeOf(NodeIds.inode(directory), suspect.entry().name).value();
    } catch (FsException e) {
      rethrowIfAborted(e);
      return e.errno() == Errno.ENOENT ? KernelNames.ABSENT : UNKNOWN;
    }
  }

  private static void rethrowIfAborted(FsException e) {
    if (e.errno() == Errno.EINTR || e.errno() == Errno.ETIMEDOUT) {
      throw e;
    }
  }

  /** The pass that is running for the directory, or a new one. */
  private synchronized Pass start(InodeId directory) {
    Pass running = passes.get(directory.value());
    if (running != null && !stopped) {
      return running;
    }
    Pass pass = new Pass();
    execute(() -> run(directory.value(), pass));
    passes.put(directory.value(), pass);
    return pass;
  }

  private synchronized void execute(Runnable notices) {
    if (stopped) {
      throw new FsException(Errno.ENOTCONN, "the mount is being closed");
    }
    var sending = CompletableFuture.runAsync(notices, threads);
    inFlight.incrementAndGet(); // until here, the caller has counted
    var _ = sending.whenComplete((none, failure) -> inFlight.decrementAndGet());
  }

  private void run(long directory, Pass pass) {
    try {
      for (Suspect suspect : names.suspects(directory, clock.getAsLong())) {
        if (isDroppable(suspect) && awaitUnlocked(directory, suspect.entry())) {
          pass.progressAt = System.nanoTime();
          pass.inKernel = true;
          notifier.dropName(directory, suspect.entry().name, suspect.settled());
          pass.inKernel = false;
          names.dropped(directory, suspect.entry());
        }
      }
    } finally {
      end(directory, pass);
    }
  }

  /**
   * Waits until no request in progress holds the directory's lock. No signal ends a notice that
   * waits for the lock, so a node that is killed meanwhile could neither exit nor answer.
   *
   * @return false if the notice is not needed any more
   */
  private boolean awaitUnlocked(long directory, Entry entry) {
    while (!stopped && names.isCached(directory, entry, clock.getAsLong())) {
      if (!lockHolders.containsKey(directory)) {
        return true;
      }
      LockSupport.parkNanos(this, RETRY);
    }
    return false;
  }

  private synchronized void end(long directory, Pass pass) {
    passes.remove(directory);
    pass.ended.countDown();
  }

  /** A request begins for which the kernel may hold the directory's lock. */
  public void locked(long directory) {
    lockHolders.merge(directory, 1, Integer::sum);
  }

  public void unlocked(long directory) {
    lockHolders.computeIfPresent(directory, (key, count) -> count == 1 ? null : count - 1);
  }

  /** The number of threads that may be waiting for the answers to other requests. */
  public int inFlight() {
    return inFlight.get();
  }

  /** From now on no notice begins. */
  public synchronized void stop() {
    stopped = true;
  }

  /** Waits for the notices in progress, because they use the channel. */
  @Override
  public void close() {
    stop();
    threads.shutdown();
    try {
      var _ = threads.awaitTermination(CLOSE_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
