package io.regionfs.daemon;

import io.regionfs.meta.EvictionCalls;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.proto.RoomNeed;
import io.regionfs.store.LentMemory;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Has files evicted before this host's memory is full, so that writers need not wait for it. A
 * program that writes by passthrough depends on this: the kernel gives it ENOSPC without asking the
 * node. One thread watches the memory while any directory evicts.
 */
final class MemoryReserve implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryReserve.class);
  private static final long BUSY_MILLIS = 5;
  private static final long IDLE_MILLIS = 50;
  private static final long UNUSED_MILLIS = 250;
  private static final long BUSY_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** After a refusal, the leader is asked again when a further such share of the memory is used. */
  private static final int STEPS = 128;

  /** What is kept free for writers by passthrough, but at most a quarter of the memory. */
  private static final long PASSTHROUGH_BYTES = 512 << 20;

  private final LentMemory memory;
  private final FileStore tmpfs;
  private final EvictionCalls evictions;
  private final NodeId self;
  private final Thread thread;

  /** Only the thread uses these. */
  private long lastFree;

  private long lastUncounted;
  private long changedAt = System.nanoTime();
  private long refusedFree = Long.MAX_VALUE;
  private long refusedAt = System.nanoTime();

  /**
   * @param files the directory with the bytes of regions
   */
  MemoryReserve(LentMemory memory, Path files, EvictionCalls evictions, NodeId self)
      throws IOException {
    this.memory = memory;
    this.tmpfs = Files.getFileStore(files);
    this.evictions = evictions;
    this.self = self;
    this.thread = DaemonThreads.named("memory-reserve").newThread(this::watch);
    thread.start();
  }

  private void watch() {
    try {
      while (true) {
        Thread.sleep(evictions.isActive() ? checkOrLog() : UNUSED_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the node ends
    }
  }

  /** Returns the pause before the next check. */
  private long checkOrLog() throws InterruptedException {
    try {
      check();
      return System.nanoTime() - changedAt < BUSY_NANOS ? BUSY_MILLIS : IDLE_MILLIS;
    } catch (FsException | IOException e) {
      if (e instanceof FsException failure && failure.errno() == Errno.EINTR) {
        throw new InterruptedException();
      }
      LOG.debug("Nothing was evicted ahead: {}", e.getMessage());
      return UNUSED_MILLIS;
    }
  }

  private void check() throws IOException {
    long capacity = memory.offeredBytes();
    long before = memory.freeBytes();
    long inTmpfs = tmpfs.getUnallocatedSpace();
    long counted = Math.min(before, memory.freeBytes());
    long free = Math.max(0, Math.min(counted, inTmpfs));
    // The budget hears late of what the kernel allocates.
    long uncounted = Math.max(0, counted - inTmpfs);
    boolean kernelWrites = uncounted > lastUncounted;
    lastUncounted = uncounted;
    changedAt = free == lastFree ? changedAt : System.nanoTime();
    lastFree = free;
    long wanted = Math.min(PASSTHROUGH_BYTES, capacity / 4);
    if (memory.isDraining()) {
      return;
    }
    if (kernelWrites && free < wanted) {
      var unused =
          evictions.makeRoom(
              RoomNeed.ROOM_NEED_AT_HOST, self, Math.min(wanted - free, wanted / 2), null);
    } else if (free < capacity * EvictionCalls.RESERVE_SHARE
        && (free < refusedFree - capacity / STEPS || System.nanoTime() - refusedAt > BUSY_NANOS)) {
      boolean made = evictions.makeRoom(RoomNeed.ROOM_NEED_AHEAD, self, free, null).getMade();
      refusedFree = made ? Long.MAX_VALUE : free;
      refusedAt = System.nanoTime();
    }
  }

  @Override
  public void close() {
    thread.interrupt();
    try {
      thread.join(TimeUnit.SECONDS.toMillis(10));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
