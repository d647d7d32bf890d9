package io.regionfs.memory.replication;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Locks for files, which may be held while waiting. Several files share one. */
final class InodeLocks {
  private final List<Lock> locks;

  InodeLocks(Environment environment) {
    this.locks = Stream.generate(environment::newLock).limit(64).toList();
  }

  void run(InodeId inode, Runnable action) {
    boolean _ =
        get(
            inode,
            () -> {
              action.run();
              return true;
            });
  }

  <T extends @Nullable Object> T get(InodeId inode, Supplier<T> action) {
    Lock lock = locks.get(Math.floorMod(inode.value(), locks.size()));
    lock.lock();
    try {
      return action.get();
    } finally {
      lock.unlock();
    }
  }
}
