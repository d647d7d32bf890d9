package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.MountAttributes;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Closes held files when a job has removed some of them and will need their memory. The files to be
 * sent are taken as the measure of the job's next checkpoint. A thread of its own does that,
 * because the readers may wait for a target.
 */
public final class MemoryGuard implements AutoCloseable {
  private static final long POLL_MILLIS = 100;
  private static final int MOST_WATCHED = 128;

  /** A small temporary file frees too little to fail a pass for it. */
  private static final int LARGEST_TO_LEAST = 100;

  private final int root;
  private final List<HeldFile> files;
  private final Map<String, Long> bytesByHome;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final Thread thread;

  /**
   * @param root a directory of the filesystem; the caller closes it later than this
   */
  public MemoryGuard(int root, Collection<HeldFile> held) {
    this.root = root;
    long least =
        held.stream().filter(HeldFile::isOpen).mapToLong(HeldFile::size).max().orElse(0)
            / LARGEST_TO_LEAST;
    this.files =
        held.stream()
            .filter(file -> file.size() > least && file.isOpen())
            .sorted(Comparator.comparingLong(HeldFile::size).reversed())
            .toList();
    this.bytesByHome =
        files.stream()
            .collect(Collectors.groupingBy(HeldFile::home, Collectors.summingLong(HeldFile::size)));
    this.thread = DaemonThreads.start(this::watch, "regionfs-memory-guard");
  }

  private void watch() {
    double checkpoints = 1.25;
    try {
      while (!closed.await(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
        if (files.stream()
            .filter(HeldFile::isOpen)
            .limit(MOST_WATCHED)
            .anyMatch(HeldFile::isRemoved)) {
          if (!hasRoomFor(checkpoints)) {
            files.forEach(HeldFile::giveWay);
          }
          checkpoints = 0.25; // from now on, the next one may be taking its room
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** A file that is written by passthrough needs the room on its own host. */
  private boolean hasRoomFor(double checkpoints) {
    long bytes = bytesByHome.values().stream().mapToLong(Long::longValue).sum();
    try {
      return MountAttributes.freeBytes(root) >= (long) (checkpoints * bytes)
          && MountAttributes.hosts(root).stream()
              .allMatch(host ->
                  host.freeBytes()
                      >= (long) (checkpoints * bytesByHome.getOrDefault(host.name(), 0L)));
    } catch (SystemCallException e) {
      return false; // in doubt, the job comes first
    }
  }

  @Override
  public void close() {
    closed.countDown();
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
