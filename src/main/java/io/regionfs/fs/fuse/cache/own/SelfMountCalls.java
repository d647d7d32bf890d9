package io.regionfs.fs.fuse.cache.own;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.SystemEnvironment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Threads that make system calls on this node's own mount, for a request that waits. Such a call
 * may need a lock that the request's program holds, so the request's thread cannot make it. The
 * handlers never let requests of these threads wait for further own calls. Thread-safe.
 */
public final class SelfMountCalls {
  public static final long UNKNOWN_SIZE = -1;

  /** In place of a descriptor: the time for the open has run out. */
  public static final int LATE = -Errno.ETIMEDOUT.code();

  private static final int MOST_THREADS = 256;

  /** Takes all descriptors that this class returns. */
  public final SelfMountDescriptors descriptors;

  private final Executor executor = DaemonThreads.pool(MOST_THREADS, "fuse-own");
  private final Set<Integer> threads = ConcurrentHashMap.newKeySet();
  private final AtomicInteger inFlight = new AtomicInteger();
  private volatile @Nullable KernelInodes inodes;
  private volatile Function<InodeId, Optional<List<Name>>> paths = directory -> Optional.empty();

  public SelfMountCalls(SelfMountDescriptors descriptors) {
    this.descriptors = descriptors;
  }

  /**
   * @param mounted null when the mount is being closed
   */
  public void reachBy(@Nullable KernelInodes mounted) {
    inodes = mounted;
  }

  /**
   * @param fromRoot gives the names that lead to a node id
   */
  public void findDirectoriesBy(Function<InodeId, Optional<List<Name>>> fromRoot) {
    paths = fromRoot;
  }

  /** Null unless the mount is being served. */
  public @Nullable Path mountPoint() {
    KernelInodes mounted = inodes;
    return mounted == null ? null : mounted.mountPoint;
  }

  /** Whether a request comes from one of these threads. */
  public boolean includes(int thread) {
    return inFlight.get() > 0 && threads.contains(descriptors.callerOf(thread));
  }

  /** The result is false if the calls cannot be made now. */
  public CompletableFuture<Boolean> start(Predicate<KernelInodes> calls) {
    inFlight.incrementAndGet();
    return CompletableFuture.supplyAsync(() -> run(calls), executor);
  }

  private boolean run(Predicate<KernelInodes> calls) {
    int self = LibC.INSTANCE.gettid();
    threads.add(self);
    try {
      KernelInodes mounted = inodes;
      return mounted != null && calls.test(mounted);
    } finally {
      threads.remove(self);
      inFlight.decrementAndGet();
    }
  }

  /** The kernel's size of a regular file, or {@link #UNKNOWN_SIZE}. Waits two seconds at most. */
  public long sizeOf(InodeId inode) {
    int file = openFile(inode);
    if (file < 0) {
      return UNKNOWN_SIZE;
    }
    SelfMountDescriptors.Stat known = descriptors.known(file);
    descriptors.close(file);
    return known.device() != 0 ? known.size() : UNKNOWN_SIZE;
  }

  /** As {@link KernelInodes#openFile}. Returns {@link #LATE} after two seconds. */
  public int openFile(InodeId inode) {
    CompletableFuture<Integer> opened = new CompletableFuture<>();
    Predicate<KernelInodes> open =
        mounted -> {
          int descriptor = mounted.openFile(inode);
          if (!opened.complete(descriptor) && descriptor >= 0) {
            descriptors.close(descriptor);
          }
          return true;
        };
    var _ = start(open).whenComplete((ran, failure) -> opened.complete(-1));
    return SystemEnvironment.ofProcess().completeAfter(opened, Duration.ofSeconds(2), LATE).join();
  }

  /** Waits for a result. One that is late counts as false. */
  public static boolean await(Future<Boolean> result, Duration patience) {
    try {
      return result.get(patience.toNanos(), TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      return false;
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while the kernel's cache was corrected", e);
    } catch (ExecutionException e) {
      throw new IllegalStateException("the kernel's cache was not corrected", e);
    }
  }

  /**
   * Opens a directory that the kernel knows, with O_PATH. Only for these threads.
   *
   * @return a descriptor, which the caller closes; negative if there is no way to the directory
   */
  public int openDirectory(KernelInodes mounted, InodeId nodeId) {
    int byHandle =
        HostFeatures.ofThisProcess().has(HostFeature.FILE_HANDLES)
            ? mounted.openByHandle(nodeId)
            : -1;
    return byHandle >= 0
        ? byHandle
        : paths.apply(nodeId).map(path -> walk(mounted, path)).orElse(-1);
  }

  private int walk(KernelInodes mounted, List<Name> path) {
    int directory = mounted.openRoot();
    for (int i = 0; i < path.size() && directory >= 0; i++) {
      int parent = directory;
      directory = mounted.closeIfForeign(openChild(parent, path.get(i)));
      descriptors.close(parent);
    }
    return directory;
  }

  /** Returns a descriptor with O_PATH, or the negated errno. */
  public int openChild(int directory, Name name) {
    return descriptors.open(directory, name.bytes(), AtSyscalls.O_PATH | AtSyscalls.O_NOFOLLOW);
  }

  /** The number of threads that may be waiting for the answers to their requests. */
  public int inFlight() {
    return inFlight.get();
  }
}
