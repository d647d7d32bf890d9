package io.regionfs.fs.fuse.transport;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pins threads to CPUs. A thread inherits its CPU mask from the thread that starts it. So {@link
 * #sweep} lets threads run on all CPUs again if they were not pinned here. Thread-safe.
 */
public final class CpuAffinity {
  private static final Logger LOG = LoggerFactory.getLogger(CpuAffinity.class);
  private static final Path TASKS = Path.of("/proc/self/task");
  private static final int MASK_BYTES = 1024;
  private static final LibC LIBC = LibC.INSTANCE;

  /** The CPUs that the process may use: the mask of the thread that created this object. */
  private final byte[] all = new byte[MASK_BYTES];

  private final Set<Integer> pinned = ConcurrentHashMap.newKeySet();

  CpuAffinity() {
    long mask = RawMemory.allocate(MASK_BYTES);
    try {
      RawMemory.fill(mask, MASK_BYTES, (byte) 0);
      if (LIBC.sched_getaffinity(0, MASK_BYTES, mask) < 0) {
        throw new IllegalStateException("sched_getaffinity: errno " + LibC.errno());
      }
      RawMemory.get(mask, all, 0, MASK_BYTES);
    } finally {
      RawMemory.free(mask);
    }
  }

  /** The kernel's number of the calling thread. */
  static int thisThread() throws IOException {
    return Integer.parseInt(
        Files.readSymbolicLink(Path.of("/proc/thread-self")).getFileName().toString());
  }

  static boolean isAlive(int thread) {
    return Files.exists(TASKS.resolve(Integer.toString(thread)));
  }

  /** Pins the calling thread to a CPU, if the CPU exists and the process may use it. */
  void pin(int cpu, int thisThread) {
    pinned.add(thisThread);
    long mask = RawMemory.allocate(MASK_BYTES);
    try {
      RawMemory.fill(mask, MASK_BYTES, (byte) 0);
      RawMemory.putByte(mask + cpu / 8, (byte) (1 << (cpu % 8)));
      if (LIBC.sched_setaffinity(0, MASK_BYTES, mask) != 0) {
        LOG.debug("CPU {} is not for us: errno {}", cpu, LibC.errno());
      }
    } finally {
      RawMemory.free(mask);
    }
  }

  /** Pins the calling thread for the time of a task. */
  void runOn(int cpu, Runnable task) {
    int thread = LIBC.gettid();
    long mask = RawMemory.allocate(MASK_BYTES);
    try {
      pin(cpu, thread);
      task.run();
    } finally {
      forget(thread);
      unpin(thread, mask);
      RawMemory.free(mask);
    }
  }

  /** Called when a pinned thread has ended or is about to end. */
  void forget(int thread) {
    pinned.remove(thread);
  }

  /** Lets threads run on all CPUs if they inherited the mask of a pinned thread. */
  void sweep() {
    long mask = RawMemory.allocate(MASK_BYTES);
    try (DirectoryStream<Path> threads = Files.newDirectoryStream(TASKS)) {
      for (Path entry : threads) {
        int thread = Integer.parseInt(entry.getFileName().toString());
        if (!pinned.contains(thread) && isOnOneCpu(thread, mask)) {
          unpin(thread, mask);
        }
      }
    } catch (IOException e) {
      LOG.debug("Threads cannot be listed", e);
    } finally {
      RawMemory.free(mask);
    }
  }

  private void unpin(int thread, long mask) {
    RawMemory.put(mask, all, 0, MASK_BYTES);
    LIBC.sched_setaffinity(thread, MASK_BYTES, mask);
  }

  private static boolean isOnOneCpu(int thread, long mask) {
    RawMemory.fill(mask, MASK_BYTES, (byte) 0);
    if (LIBC.sched_getaffinity(thread, MASK_BYTES, mask) < 0) {
      return false; // the thread has ended
    }
    int cpus = 0;
    for (int at = 0; at < MASK_BYTES; at += Long.BYTES) {
      cpus += Long.bitCount(RawMemory.getLong(mask + at));
    }
    return cpus == 1;
  }
}
