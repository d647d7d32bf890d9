package io.regionfs.cli.up;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.metadata.Metadata;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Warns before a program that keeps all its checkpoints fills the memory. The next checkpoint is
 * hardly larger than all that are there together. So it fits while the persisted directory is
 * smaller than the free memory, and the warning comes when that ends.
 */
final class CheckpointRoom implements AutoCloseable {
  private static final Duration PAUSE = Duration.ofSeconds(1);

  /** While other files fill the memory, the directory is measured at each such part of the rest. */
  private static final int STEPS = 16;

  private final Path directory;
  private final Consumer<String> warnings;
  private final CountDownLatch closed = new CountDownLatch(1);

  /** Only less free memory than this is a reason to measure the directory. */
  private long threshold = Long.MAX_VALUE;

  CheckpointRoom(Path directory, Consumer<String> warnings) {
    this.directory = directory;
    this.warnings = warnings;
  }

  /** Watches each directory with a thread of its own, until the result is run. */
  static Runnable watch(List<Path> directories, Consumer<String> warnings) {
    List<CheckpointRoom> all =
        directories.stream().map(one -> new CheckpointRoom(one, warnings)).toList();
    all.forEach(one -> DaemonThreads.start(one::watch, "checkpoint-room"));
    return () -> all.forEach(CheckpointRoom::close);
  }

  private void watch() {
    try {
      do {
        look();
      } while (!closed.await(PAUSE.toMillis(), TimeUnit.MILLISECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void look() {
    try {
      FileStore memory = Files.getFileStore(directory);
      onSpace(memory.getTotalSpace(), memory.getUsableSpace());
    } catch (IOException e) {
      return; // the passes report a directory that fails
    }
  }

  /** After a warning, the next one comes when a quarter of that room is left. For one thread. */
  void onSpace(long totalBytes, long freeBytes) {
    if (totalBytes - freeBytes <= freeBytes || freeBytes >= threshold) {
      return;
    }
    FileCount kept = FileCount.of(directory, any -> true, () -> closed.getCount() == 0);
    long bytes = kept.bytes() * copiesOf(kept.largest());
    if (bytes <= freeBytes) {
      threshold = freeBytes - freeBytes / STEPS;
      return;
    }
    threshold = freeBytes < totalBytes / STEPS ? 0 : freeBytes / 4;
    warnings.accept(
        "warning: %s holds %s in memory, and only %s more are free. Persisting frees no memory, and each start loads all checkpoints again: if the program keeps them all, have it remove old ones, or raise --memory"
            .formatted(directory, SizeFormat.format(bytes), SizeFormat.format(freeBytes)));
  }

  private static int copiesOf(String file) {
    try {
      byte[] value = AtSyscalls.xattr(AtSyscalls.AT_FDCWD, file, Metadata.REPLICAS);
      return value == null ? 1 : Integer.parseInt(new String(value, StandardCharsets.US_ASCII));
    } catch (SystemCallException | NumberFormatException e) {
      return 1; // the job has removed it
    }
  }

  @Override
  public void close() {
    closed.countDown();
  }
}
