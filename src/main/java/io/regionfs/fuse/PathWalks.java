package io.regionfs.fuse;

import io.regionfs.fuse.cache.KernelCaches;
import io.regionfs.fuse.protocol.Opcode;
import io.regionfs.fuse.protocol.Request;
import io.regionfs.fuse.protocol.RequestLayout.Rename;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntFunction;

/**
 * Holds a path walk back until the kernel has no outdated name in the directory that it enters, and
 * reports which requests may hold the lock of a directory. See {@link KernelCaches#checkNames}.
 */
final class PathWalks {
  /**
   * A call that got ESTALE in a directory.
   *
   * @param entered whether it has entered the directory again
   */
  private record Restart(InodeId directory, long end, boolean entered) {}

  /** By thread. */
  private final Map<Integer, Restart> restarts = new ConcurrentHashMap<>();

  private final KernelCaches caches;
  private final EstaleRetries retries;
  private final IntFunction<SystemCall> callOfThread;

  PathWalks(KernelCaches caches, EstaleRetries retries, IntFunction<SystemCall> callOfThread) {
    this.caches = caches;
    this.retries = retries;
    this.callOfThread = callOfThread;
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
              in.nodeId(), () -> caches.whileLocked(in.nodeId(Rename.NEW_PARENT), handler));
      default -> caches.whileLocked(in.nodeId(), handler);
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

  private void checkNames(Request in) {
    int thread = in.thread();
    InodeId directory = in.nodeId();
    Restart restart = restarts.isEmpty() ? null : restarts.get(thread);
    boolean repeated = false;
    if (restart != null && restart.directory.equals(directory)) {
      repeated = !retries.mayRestart(thread);
      if (!repeated) {
        restarts.remove(thread);
      } else if (!restart.entered) {
        restarts.put(thread, new Restart(directory, restart.end, true));
        caches.drainNames(directory);
      }
    }
    try {
      caches.checkNames(directory, () -> isRestartable(thread));
    } catch (FsException e) {
      if (e.errno() == Errno.ESTALE) {
        long now = System.nanoTime();
        restarts.values().removeIf(old -> old.end - now < 0);
        restarts.put(thread, new Restart(directory, now + RepeatedCalls.LONGEST.toNanos(), false));
        retries.restarts(thread);
        repeated = true;
      }
      throw e;
    } finally {
      if (repeated) {
        caches.pauseNames(directory);
      }
    }
  }

  private boolean isRestartable(int thread) {
    return callOfThread.apply(thread).isRestartable() && retries.mayRestart(thread);
  }
}
