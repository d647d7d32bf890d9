package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Writes checkpoints with a shard on each host, and removes each as soon as the next is complete.
 * Even steps are completed by a marker, and odd ones by a rename. The job ends at its first error.
 */
final class CheckpointJob implements AutoCloseable {
  private static final int HOSTS = 3;
  private static final int SHARD_BYTES = 300_000;
  private static final long COMPUTING_MILLIS = 300;

  private final List<Path> views;
  private final CountDownLatch stop = new CountDownLatch(1);
  private final CompletableFuture<Void> running;

  /**
   * Returns when the first checkpoint is complete.
   *
   * @param views the directory as each host sees it
   */
  CheckpointJob(List<Path> views, int firstStep) throws IOException {
    this.views = views;
    write(firstStep);
    running =
        CompletableFuture.runAsync(
            () -> rotate(firstStep), task -> DaemonThreads.start(task, "job"));
  }

  private void rotate(int firstStep) {
    try {
      for (int step = firstStep; !stop.await(COMPUTING_MILLIS, TimeUnit.MILLISECONDS); step++) {
        write(step + 1);
        remove(step);
      }
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private void write(int step) throws IOException {
    String name = (step % 2 == 0 ? "step-" : "new-") + step;
    Path directory = Files.createDirectory(views.get(0).resolve(name));
    for (int host = 0; host < HOSTS; host++) {
      Files.write(views.get(host).resolve(name + "/shard-" + host), shard(step, host));
    }
    if (step % 2 == 0) {
      Files.createFile(directory.resolve("done"));
    } else {
      Files.move(directory, directory.resolveSibling("step-" + step));
    }
    Files.writeString(
        views.get(1).resolve("log"),
        step + "\n",
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
  }

  private void remove(int step) throws IOException {
    Path directory = views.get(0).resolve("step-" + step);
    if (!Files.deleteIfExists(directory.resolve("done"))) {
      directory = Files.move(directory, directory.resolveSibling("old-" + step));
    }
    for (int host = 0; host < HOSTS; host++) {
      Files.delete(directory.resolve("shard-" + host));
    }
    Files.delete(directory);
  }

  private static byte[] shard(int step, int host) {
    byte[] bytes = new byte[SHARD_BYTES];
    new Random((long) step * HOSTS + host).nextBytes(bytes);
    return bytes;
  }

  /** Checks all checkpoints that look complete, and returns the one that the log names last. */
  static int verify(Path directory) throws IOException {
    List<Integer> complete = new ArrayList<>();
    try (DirectoryStream<Path> all = Files.newDirectoryStream(directory, "step-*")) {
      for (Path one : all) {
        int step = Integer.parseInt(one.toString().replaceFirst(".*-", ""));
        if (step % 2 == 1 || Files.exists(one.resolve("done"))) {
          complete.add(step);
          for (int host = 0; host < HOSTS; host++) {
            assertThat(one.resolve("shard-" + host)).hasBinaryContent(shard(step, host));
          }
        }
      }
    }
    List<String> log = Files.readAllLines(directory.resolve("log"));
    int last = Integer.parseInt(log.getLast());
    assertThat(complete).contains(last);
    return last;
  }

  /** Ends the job after its present step, and fails if it has met an error. */
  void finish() {
    stop.countDown();
    running.join();
  }

  @Override
  public void close() {
    stop.countDown();
    running.exceptionally(killed -> null).join();
  }
}
