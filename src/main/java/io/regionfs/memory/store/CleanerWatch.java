package io.regionfs.memory.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.memory.store.files.BackingFiles;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.memory.store.slots.SlotTable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;
import java.util.Queue;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the files that another program, such as systemd-logind, has removed from the memory
 * directory. Their regions are given up, as a new process would do, and the directory is made
 * usable again.
 *
 * <p>A <em>sweep</em> checks all regions. It runs when an operation has missed a file, and when a
 * periodic <em>probe</em> of the directory and of the next few regions has. inotify would report
 * each of the node's own removals too, and a user has few instances of it.
 */
public final class CleanerWatch implements BackingFiles.Watch, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CleanerWatch.class);
  private static final Duration PROBE_PERIOD = Duration.ofSeconds(2);
  private static final int PROBED_REGIONS = 500;

  /** The pause after a sweep with a loss, because the cleaner may still be at work. */
  private static final Duration SWEEP_PAUSE = Duration.ofMillis(500);

  private final LentMemory memory;
  private final SlotTable slots;

  private final DeferredTask probe;
  private final DeferredTask sweep;

  /** What is left of the probes' present round. Only they use it. */
  private final Queue<Iterator<LentRegion>> unprobed = new ArrayDeque<>();

  private volatile @Nullable Runnable otherFiles;
  private volatile String trouble = "";

  @GuardedBy("this")
  private boolean closed;

  CleanerWatch(LentMemory memory, SlotTable slots) {
    this.memory = memory;
    this.slots = slots;

    this.probe = new DeferredTask(memory.environment(), "memory-probe", this::probe);
    this.sweep = new DeferredTask(memory.environment(), "memory-sweep", this::sweep);
  }

  /**
   * Begins the probes.
   *
   * @param checkOtherFiles looks after what else the node keeps there, after each probe
   */
  public void start(Runnable checkOtherFiles) {
    otherFiles = checkOtherFiles;
    probe.runWithin(PROBE_PERIOD);
  }

  @Override
  public String trouble() {
    return trouble;
  }

  /** Whether the next process finds all regions even if this one is not closed. */
  public boolean survivesKill() {
    return renewDirectory() && !slots.hasDetachedSlots();
  }

  @Override
  public boolean onMissingFile() {
    sweep.runWithin(Duration.ZERO);
    return renewDirectory();
  }

  /** Its monitor comes after the lock of a region, and before that of {@link SlotTable}. */
  private synchronized boolean renewDirectory() {
    if (closed) {
      return false;
    }
    MemoryDirectory directory = memory.directory();
    try {
      boolean renewed = directory.renewIfRemoved();
      if (slots.renewIfRemoved() || renewed) {
        LOG.warn("Another program has removed the daemon's own files in {}", directory.path());
        sweep.runWithin(Duration.ZERO);
      }
      trouble = "";
    } catch (IOException e) {
      trouble =
          "its memory directory was removed, and cannot be made again (%s): mount with another --memory-dir"
              .formatted(e.getMessage());
      sweep.runWithin(Duration.ZERO);
    }

    return trouble.isEmpty();
  }

  private List<Stream<LentRegion>> regions() {
    return List.of(
        memory.regions().stream(),
        memory.heldCopies().all().values().stream().map(BackupReplicas.Held::region),
        memory.spare().regions());
  }

  private void probe() {
    probe.runWithin(PROBE_PERIOD);
    Runnable others = otherFiles;
    if (renewDirectory() && others != null) {
      others.run();
    }
    if (unprobed.isEmpty()) {
      regions().forEach(some -> unprobed.add(some.iterator()));
    }
    for (int i = 0; i < PROBED_REGIONS && !unprobed.isEmpty(); i++) {
      if (!unprobed.element().hasNext()) {
        unprobed.remove();
      } else if (unprobed.element().next().hasLostFile()) {
        sweep.runWithin(Duration.ZERO);
        return;
      }
    }
  }

  private void sweep() {
    List<LentRegion> lost =
        regions().stream().flatMap(some -> some.filter(LentRegion::hasLostFile)).toList();
    int count = lost.isEmpty() ? 0 : memory.giveUp(lost);
    if (count > 0) {
      LOG.warn(
          "Another program has removed the memory of {} files or replicas from {}. 'regionfs find --lost'"
              + " lists the files without another replica. Keep cleaners out of that directory:"
              + " 'regionfs doctor' checks systemd-logind",
          count,
          memory.directory().path());
      sweep.runWithin(SWEEP_PAUSE);
    }
  }

  @Override
  public void close() {
    probe.close();
    sweep.close();
    synchronized (this) {
      var _ = otherFiles != null && renewDirectory(); // so that the slots can be saved
      closed = true;
    }
  }
}
