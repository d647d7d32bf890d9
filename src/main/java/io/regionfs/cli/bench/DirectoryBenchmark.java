package io.regionfs.cli.bench;

import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Measures the speed of a directory, in a subdirectory of its own that is removed at the end. */
@SuppressWarnings("try") // close may be interrupted
final class DirectoryBenchmark implements AutoCloseable {
  private static final Duration STOP_PATIENCE = Duration.ofSeconds(5);

  /**
   * @param bytes the size of each thread's large file
   * @param stepTime the longest time of each step
   * @param direct whether the large files bypass the page cache
   */
  record Load(int threads, long bytes, Duration stepTime, boolean direct) {}

  /** What is measured, in this order. */
  enum Step {
    WRITE_LARGE("write a large file"),
    READ_LARGE("read it"),
    READ_RANDOM("read 4 KiB at random"),
    WRITE_RANDOM("write 4 KiB at random"),
    CREATE_SMALL("create a file of 4 KiB"),
    READ_SMALL("open and read it"),
    STAT_SMALL("look at its attributes"),
    REMOVE_SMALL("remove it");

    private final String text;

    Step(String text) {
      this.text = text;
    }

    String text() {
      return text;
    }

    boolean isLarge() {
      return this == WRITE_LARGE || this == READ_LARGE;
    }

    private long bytes() {
      return switch (this) {
        case WRITE_LARGE, READ_LARGE -> CheckedFile.BLOCK;
        case READ_RANDOM, WRITE_RANDOM, CREATE_SMALL, READ_SMALL -> CheckedFile.PAGE;
        case STAT_SMALL, REMOVE_SMALL -> 0;
      };
    }
  }

  /**
   * What a step has shown.
   *
   * @param medianMicros the time of an operation
   * @param slowMicros 99 of 100 operations took less
   */
  record Result(
      Step step, long operations, double perSecond, double medianMicros, double slowMicros) {
    double bytesPerSecond() {
      return perSecond * step.bytes();
    }

    /** As {@code --json} has it. */
    Figures figures() {
      return new Figures(
          step.name().toLowerCase(Locale.ROOT),
          operations,
          perSecond,
          bytesPerSecond(),
          medianMicros,
          slowMicros);
    }
  }

  record Figures(
      String name,
      long operations,
      double perSecond,
      double bytesPerSecond,
      double medianMicros,
      double percentile99Micros) {}

  private final Path root;
  private final List<BenchWorker> workers = new ArrayList<>();
  private final ExecutorService threads;
  private final Thread cleaner = new Thread(this::removeAll, "bench-cleaner");

  private DirectoryBenchmark(Path root, Load load) {
    this.root = root;
    this.threads = Executors.newFixedThreadPool(load.threads, DaemonThreads.numbered("bench"));
    for (int i = 0; i < load.threads; i++) {
      workers.add(new BenchWorker(root.resolve("thread-" + i), load));
    }
  }

  static DirectoryBenchmark in(Path directory, Load load) throws IOException {
    if (load.bytes < CheckedFile.BLOCK) {
      throw new IOException(
          "each thread needs a --size of 1M or more, and four times that of free space");
    }
    DirectoryBenchmark made =
        new DirectoryBenchmark(directory.resolve("regionfs-bench-" + UUID.randomUUID()), load);
    made.createRoot();
    return made;
  }

  /** The cleaner comes first and waits for this, so a signal at no moment leaves the directory. */
  private synchronized void createRoot() throws IOException {
    Runtime.getRuntime().addShutdownHook(cleaner);
    try {
      Files.createDirectory(
          root, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    } catch (IOException e) {
      Runtime.getRuntime().removeShutdownHook(cleaner);
      throw e;
    }
  }

  /** It is empty until the first step. */
  Path root() {
    return root;
  }

  List<Path> largeFiles() {
    return workers.stream().map(BenchWorker::largeFile).toList();
  }

  /** Checks all bytes of the large files, and returns their number. */
  long verify() throws IOException {
    long bytes = 0;
    for (BenchWorker worker : workers) {
      bytes += worker.verify();
    }
    return bytes;
  }

  Result run(Step step) throws IOException, InterruptedException {
    CyclicBarrier start = new CyclicBarrier(workers.size());
    List<Future<long[]>> running = new ArrayList<>();
    for (BenchWorker worker : workers) {
      running.add(
          threads.submit(() -> {
            start.await();
            return worker.run(step);
          }));
    }
    double perSecond = 0;
    List<long[]> all = new ArrayList<>();
    for (Future<long[]> one : running) {
      try {
        long[] nanos = one.get();
        all.add(nanos);
        perSecond += 1e9 * nanos.length / Math.max(1, Arrays.stream(nanos).sum());
      } catch (ExecutionException e) {
        throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
      }
    }
    long[] sorted = all.stream().flatMapToLong(Arrays::stream).sorted().toArray();
    return new Result(
        step,
        sorted.length,
        perSecond,
        sorted[sorted.length / 2] / 1e3,
        sorted[(int) (sorted.length * 0.99)] / 1e3);
  }

  private synchronized void removeAll() {
    threads.shutdownNow();
    try {
      var _ = threads.awaitTermination(STOP_PATIENCE.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }

    try (var files = Files.walk(root)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    } catch (IOException | UncheckedIOException e) {
      System.err.println(
          TerminalText.escape(
              "regionfs bench: " + root + " could not be removed: " + e.getMessage()));
    }
  }

  @Override
  public void close() throws InterruptedException {
    try {
      Runtime.getRuntime().removeShutdownHook(cleaner);
    } catch (IllegalStateException signalled) {
      // The cleaner has stopped the workers, which is no failure to report. The JVM ends after it.
      Thread.currentThread().join();
    }
    removeAll();
  }
}
