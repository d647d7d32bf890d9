package io.regionfs.fuse;

import io.regionfs.fuse.cache.KernelCaches;
import io.regionfs.fuse.protocol.Opcode;
import io.regionfs.fuse.protocol.Request;
import io.regionfs.fuse.protocol.RequestLayout.Rename;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.posix.Architecture;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Holds a path walk back until the kernel has no outdated name in the directory that it enters, and
 * reports which requests may hold the lock of a directory. See {@link KernelCaches#checkNames}.
 */
final class PathWalks {
  private static final int NONE = Integer.MIN_VALUE;

  /**
   * The system calls that check permissions while they hold the lock of a directory, and that the
   * kernel repeats after ESTALE. Source: retry_estale() in fs/namei.c and fs/xattr.c.
   */
  private static final Set<Long> RESTARTABLE =
      numbers(
          Architecture.choose(83, NONE), // mkdir
          Architecture.choose(258, 34), // mkdirat
          Architecture.choose(133, NONE), // mknod
          Architecture.choose(259, 33), // mknodat
          Architecture.choose(87, NONE), // unlink
          Architecture.choose(84, NONE), // rmdir
          Architecture.choose(263, 35), // unlinkat
          Architecture.choose(88, NONE), // symlink
          Architecture.choose(266, 36), // symlinkat
          Architecture.choose(86, NONE), // link
          Architecture.choose(265, 37), // linkat
          Architecture.choose(82, NONE), // rename
          Architecture.choose(264, 38), // renameat
          Architecture.choose(316, 276), // renameat2
          Architecture.choose(188, 5), // setxattr
          Architecture.choose(189, 6), // lsetxattr
          Architecture.choose(197, 14), // removexattr
          Architecture.choose(198, 15)); // lremovexattr

  /** The same for open, creat, openat and openat2, which other requests may answer with ESTALE. */
  private static final Set<Long> OPENS =
      numbers(
          Architecture.choose(2, NONE),
          Architecture.choose(85, NONE),
          Architecture.choose(257, 56),
          437);

  /** A call that got ESTALE, and has not entered the directory again. */
  private record Restart(InodeId directory, long end) {}

  /** By thread. */
  private final Map<Integer, Restart> restarts = new ConcurrentHashMap<>();

  private final KernelCaches caches;
  private final EstaleRetries retries;

  PathWalks(KernelCaches caches, EstaleRetries retries) {
    this.caches = caches;
    this.retries = retries;
  }

  /** Runs the handler of a request. */
  void serve(int opcode, Request in, Runnable handler) {
    switch (opcode) {
      case Opcode.GETATTR -> {
        checkNames(in);
        handler.run();
      }
      case Opcode.RENAME, Opcode.RENAME2 ->
          caches.whileLocked(
              in.node(), () -> caches.whileLocked(in.inode(Rename.NEW_PARENT), handler));
      default -> caches.whileLocked(in.node(), handler);
    }
  }

  /** Whether {@link #serve} has to run the handler of such a request. */
  static boolean concerns(int opcode) {
    return switch (opcode) {
      case Opcode.GETATTR, Opcode.LOOKUP, Opcode.RENAME, Opcode.RENAME2 -> true;
      case Opcode.READDIR, Opcode.READDIRPLUS, Opcode.FSYNCDIR -> true;
      case Opcode.CREATE, Opcode.MKNOD, Opcode.MKDIR, Opcode.SYMLINK, Opcode.LINK -> true;
      case Opcode.UNLINK, Opcode.RMDIR, Opcode.SETATTR, Opcode.SETXATTR, Opcode.REMOVEXATTR -> true;
      default -> false;
    };
  }

  private static Set<Long> numbers(Integer... calls) {
    return Stream.of(calls).map(Integer::longValue).collect(Collectors.toUnmodifiableSet());
  }

  private void checkNames(Request in) {
    int thread = in.thread();
    InodeId directory = in.node();
    Restart restart = restarts.isEmpty() ? null : restarts.get(thread);
    if (restart != null && restart.directory.equals(directory)) {
      restarts.remove(thread);
      if (!retries.mayRestart(thread)) {
        caches.drainNames(directory);
      }
    }
    try {
      caches.checkNames(directory, () -> isRestartable(thread));
    } catch (FsException e) {
      if (e.errno() == Errno.ESTALE) {
        long now = System.nanoTime();
        restarts.values().removeIf(old -> old.end - now < 0);
        restarts.put(thread, new Restart(directory, now + RepeatedCalls.LONGEST.toNanos()));
        retries.restarts(thread);
      }
      throw e;
    }
  }

  private boolean isRestartable(int thread) {
    long call = SystemCall.of(thread).number();
    return (RESTARTABLE.contains(call) || OPENS.contains(call)) && retries.mayRestart(thread);
  }
}
