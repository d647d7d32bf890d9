package io.regionfs.cli.bench;

import io.regionfs.posix.TerminalText;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Measures the speed of a directory, in a subdirectory of its own that is removed at the end. */
public final class DirectoryBenchmark implements AutoCloseable {
  private static final int BLOCK = 1 << 20;
  private static final int SMALL = 4096;

  private static final int SMALL_FILES = 20_000;

  /** What is measured, in this order. */
  public enum Step {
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
        case WRITE_LARGE, READ_LARGE -> BLOCK;
        case READ_RANDOM, WRITE_RANDOM, CREATE_SMALL, READ_SMALL -> SMALL;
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
  }

  private final Path root;
  private final List<Worker> workers = new ArrayList<>();
  private final ExecutorService threads;
  private final Thread cleaner = new Thread(this::removeAll, "bench-cleaner");

  private DirectoryBenchmark(Path root, int count, long largeBytes, int seconds) {
    this.root = root;
    this.threads = Executors.newFixedThreadPool(count, DaemonThreads.numbered("bench"));
    for (int i = 0; i < count; i++) {
      workers.add(new Worker(root.resolve("thread-" + i), largeBytes, seconds, i));
    }
  }

  /**
   * @param largeBytes the size of each thread's large file
   * @param seconds the longest time of each step
   */
  static DirectoryBenchmark in(Path directory, int threads, long largeBytes, int seconds)
      throws IOException {
    if (largeBytes < BLOCK) {
      throw new IOException("there is too little free space");
    }
    Path root = Files.createTempDirectory(directory, "regionfs-bench-");
    DirectoryBenchmark made = new DirectoryBenchmark(root, threads, largeBytes, seconds);
    Runtime.getRuntime().addShutdownHook(made.cleaner); // for who interrupts it
    for (Worker worker : made.workers) {
      Files.createDirectory(worker.directory);
    }
    return made;
  }

  Result run(Step step) throws IOException, InterruptedException {
    CyclicBarrier start = new CyclicBarrier(workers.size());
    List<Future<long[]>> running = new ArrayList<>();
    for (Worker worker : workers) {
      running.add(
          threads.submit(
              () -> {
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

  /** One operation, which is timed. */
  @FunctionalInterface
  private interface Operation {
    void run(int number) throws IOException;
  }

  /** The work of one thread, in a directory of its own. */
  private static final class Worker {
    private final Path directory;
    private final Path large;
    private final int blocks;
    private final long stepNanos;
    private final Random random;
    private final ByteBuffer block = ByteBuffer.allocateDirect(BLOCK);
    private int written;
    private int smallFiles;

    Worker(Path directory, long largeBytes, int seconds, int number) {
      this.stepNanos = TimeUnit.SECONDS.toNanos(seconds);
      this.directory = directory;
      this.large = directory.resolve("large");
      this.blocks = (int) Math.min(Integer.MAX_VALUE, largeBytes / BLOCK);
      this.random = new Random(number);
      byte[] data = new byte[BLOCK];
      random.nextBytes(data); // some filesystems compress
      block.put(data);
    }

    long[] run(Step step) throws IOException {
      switch (step) {
        case WRITE_LARGE -> {
          try (FileChannel file =
              FileChannel.open(large, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            long[] times = time(blocks, number -> write(file, BLOCK, (long) number * BLOCK));
            written = times.length;
            return times;
          }
        }
        case READ_LARGE -> {
          try (FileChannel file = FileChannel.open(large, StandardOpenOption.READ)) {
            return time(written, number -> read(file, BLOCK, (long) number * BLOCK));
          }
        }
        case READ_RANDOM -> {
          try (FileChannel file = FileChannel.open(large, StandardOpenOption.READ)) {
            return time(Integer.MAX_VALUE, number -> read(file, SMALL, anywhere()));
          }
        }
        case WRITE_RANDOM -> {
          try (FileChannel file = FileChannel.open(large, StandardOpenOption.WRITE)) {
            return time(Integer.MAX_VALUE, number -> write(file, SMALL, anywhere()));
          }
        }
        case CREATE_SMALL -> {
          long[] times = time(SMALL_FILES, this::create);
          smallFiles = times.length;
          return times;
        }
        case READ_SMALL -> {
          return time(
              smallFiles,
              number -> {
                try (FileChannel file = FileChannel.open(small(number))) {
                  read(file, SMALL, 0);
                }
              });
        }
        case STAT_SMALL -> {
          return time(
              smallFiles,
              number -> {
                if (Files.size(small(number)) != SMALL) {
                  throw new IOException(small(number) + " has another size than was written");
                }
              });
        }
        default -> {
          long[] times = time(smallFiles, number -> Files.delete(small(number)));
          smallFiles = 0;
          return times;
        }
      }
    }

    private Path small(int number) {
      return directory.resolve("small-" + number);
    }

    private void create(int number) throws IOException {
      try (FileChannel file =
          FileChannel.open(
              small(number), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
        write(file, SMALL, 0);
      }
    }

    private long anywhere() {
      return random.nextLong((long) written * (BLOCK / SMALL)) * SMALL;
    }

    private void write(FileChannel file, int length, long offset) throws IOException {
      block.clear().limit(length);
      while (block.hasRemaining()) {
        file.write(block, offset + block.position());
      }
    }

    private void read(FileChannel file, int length, long offset) throws IOException {
      block.clear().limit(length);
      while (block.hasRemaining()) {
        if (file.read(block, offset + block.position()) < 0) {
          throw new IOException("a file has become shorter");
        }
      }
    }

    /** The nanoseconds of each operation, until there are enough or the time is over. */
    private long[] time(int most, Operation operation) throws IOException {
      long[] times = new long[1024];
      long start = System.nanoTime();
      long before = start;
      int done = 0;
      while (done < most && (done == 0 || before - start < stepNanos)) {
        operation.run(done);
        long now = System.nanoTime();
        if (done == times.length) {
          times = Arrays.copyOf(times, 2 * done);
        }
        times[done++] = now - before;
        before = now;
      }
      return Arrays.copyOf(times, done);
    }
  }

  private void removeAll() {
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
  public void close() {
    threads.shutdownNow();
    removeAll();
    Runtime.getRuntime().removeShutdownHook(cleaner);
  }
}
