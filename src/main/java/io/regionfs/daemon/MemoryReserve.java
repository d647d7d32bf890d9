package io.regionfs.daemon;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.metadata.EvictionCalls;
import io.regionfs.proto.RoomNeed;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Has files evicted before this host's memory is full, so that writers need not wait for it. A
 * program that writes by passthrough depends on this: the kernel gives it ENOSPC without asking the
 * node. While any directory evicts, the memory is checked after some was taken. Checks repeat only
 * while the kernel has files by passthrough, or while too little is free.
 */
final class MemoryReserve implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryReserve.class);
  private static final Duration BUSY_PAUSE = Duration.ofMillis(5);
  private static final Duration QUIET_PAUSE = Duration.ofMillis(50);
  private static final Duration FAILURE_PAUSE = Duration.ofMillis(250);

  /** For so long after a change the memory counts as busy, and after a refusal as refused. */
  private static final Duration RECENT = Duration.ofSeconds(1);

  /** After a refusal, the leader is asked again when a further such share of the memory is used. */
  private static final int STEPS = 128;

  /** What is kept free for writers by passthrough, but at most a quarter of the memory. */
  private static final long PASSTHROUGH_BYTES = 512 << 20;

  private final Environment environment;
  private final LentMemory memory;
  private final FileStore tmpfs;
  private final EvictionCalls evictions;
  private final NodeId self;
  private final DeferredTask task;

  /** Only the task uses these. */
  private long lastFree;

  private long lastUncounted;
  private long changedAt;
  private long refusedFree = Long.MAX_VALUE;
  private long refusedAt;

  /**
   * @param files the directory with the bytes of regions
   */
  MemoryReserve(LentMemory memory, Path files, EvictionCalls evictions, NodeId self)
      throws IOException {
    this.memory = memory;
    this.tmpfs = Files.getFileStore(files);
    this.evictions = evictions;
    this.self = self;
    this.environment = memory.environment();
    this.changedAt = environment.nanos();
    this.refusedAt = changedAt;
    this.task = new DeferredTask(environment, "memory-reserve", this::checkOrLog);
    memory.spare().budget().watchBy(this::checkSoon);
    evictions.whenActivated(this::checkSoon);
    checkSoon();
  }

  private void checkSoon() {
    if (evictions.isActive()) {
      task.runWithin(BUSY_PAUSE);
    }
  }

  private void checkOrLog() {
    if (!evictions.isActive()) {
      return;
    }
    try {
      check();
      if (memory.spare().budget().hasDirectRegions()) {
        task.runWithin(isRecent(changedAt) ? BUSY_PAUSE : QUIET_PAUSE);
      }
    } catch (FsException | IOException e) {
      LOG.debug("Nothing was evicted ahead: {}", e.getMessage());
      task.runWithin(FAILURE_PAUSE);
    }
  }

  private boolean isRecent(long nanos) {
    return environment.nanos() - nanos < RECENT.toNanos();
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
    changedAt = free == lastFree ? changedAt : environment.nanos();
    lastFree = free;
    long wanted = Math.min(PASSTHROUGH_BYTES, capacity / 4);
    if (memory.isDraining()) {
      return;
    }
    if (kernelWrites && free < wanted) {
      var _ =
          evictions.makeRoom(
              RoomNeed.ROOM_NEED_AT_HOST, self, Math.min(wanted - free, wanted / 2), null);
      task.runWithin(BUSY_PAUSE);
    } else if (free < capacity * EvictionCalls.RESERVE_SHARE) {
      if (free < refusedFree - capacity / STEPS || !isRecent(refusedAt)) {
        boolean made = evictions.makeRoom(RoomNeed.ROOM_NEED_AHEAD, self, free, null).getMade();
        refusedFree = made ? Long.MAX_VALUE : free;
        refusedAt = environment.nanos();
      }
      task.runWithin(refusedFree == Long.MAX_VALUE ? BUSY_PAUSE : RECENT);
    }
  }

  @Override
  public void close() {
    task.close();
  }
}
