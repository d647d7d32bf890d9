package io.regionfs.cli.bench;

import static io.regionfs.cli.bench.CheckedFile.BLOCK;
import static io.regionfs.cli.bench.CheckedFile.PAGE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.sun.nio.file.ExtendedOpenOption;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.LongStream;

/** The work of one thread of a {@link DirectoryBenchmark}, in a directory of its own. */
final class BenchWorker {
  private static final int SMALL_FILES = 20_000;
  private static final int PAGES_OF_BLOCK = BLOCK / PAGE;

  private final Path directory;
  private final DirectoryBenchmark.Load load;
  private final Random random = new Random();
  private final CheckedFile contents = new CheckedFile(random);
  private final byte[] smallContents = new byte[PAGE];
  private int smallFiles;

  @FunctionalInterface
  private interface Operation {
    /** Returns its nanoseconds. */
    long run(long number) throws IOException;
  }

  @FunctionalInterface
  private interface FileOperation {
    void run(Path file) throws IOException;
  }

  BenchWorker(Path directory, DirectoryBenchmark.Load load) {
    this.directory = directory;
    this.load = load;
    random.nextBytes(smallContents);
  }

  Path largeFile() {
    return directory.resolve("large");
  }

  /** The nanoseconds of each operation. */
  long[] run(DirectoryBenchmark.Step step) throws IOException {
    return switch (step) {
      case WRITE_LARGE -> {
        Files.createDirectory(directory);
        try (FileChannel file = open(CREATE_NEW, WRITE)) {
          long blocks = Math.min(load.bytes() / BLOCK, Integer.MAX_VALUE / PAGES_OF_BLOCK);
          yield repeat(blocks, block -> contents.write(file, block * BLOCK, BLOCK));
        }
      }
      case READ_LARGE -> {
        try (FileChannel file = open(READ)) {
          yield repeat(
              contents.pages() / PAGES_OF_BLOCK,
              block -> contents.read(file, block * BLOCK, BLOCK));
        }
      }
      case READ_RANDOM -> {
        try (FileChannel file = open(READ)) {
          yield repeat(Integer.MAX_VALUE, number -> contents.read(file, anyPage(), PAGE));
        }
      }
      case WRITE_RANDOM -> {
        try (FileChannel file = open(WRITE)) {
          yield repeat(Integer.MAX_VALUE, number -> contents.write(file, anyPage(), PAGE));
        }
      }
      case CREATE_SMALL -> {
        long[] times = eachSmall(SMALL_FILES, file -> Files.write(file, smallContents, CREATE_NEW));
        smallFiles = times.length;
        yield times;
      }
      case READ_SMALL -> eachSmall(smallFiles, this::readSmall);
      case STAT_SMALL -> eachSmall(smallFiles, BenchWorker::statSmall);
      case REMOVE_SMALL -> eachSmall(smallFiles, Files::delete);
    };
  }

  /** Reads the whole large file, however long that takes. Returns its size. */
  long verify() throws IOException {
    long size = (long) contents.pages() * PAGE;
    try (FileChannel file = open(READ)) {
      for (long offset = 0; offset < size; offset += BLOCK) {
        var _ = contents.read(file, offset, BLOCK);
      }
    }
    return size;
  }

  private FileChannel open(OpenOption... mode) throws IOException {
    Set<OpenOption> options = new HashSet<>(List.of(mode));
    if (load.direct()) {
      options.add(ExtendedOpenOption.DIRECT);
    }
    return FileChannel.open(largeFile(), options);
  }

  private long anyPage() {
    return random.nextLong(contents.pages()) * PAGE;
  }

  private void readSmall(Path file) throws IOException {
    try (InputStream bytes = Files.newInputStream(file)) {
      if (!Arrays.equals(bytes.readNBytes(PAGE), smallContents)) {
        throw new IOException(file + " has other bytes than were written");
      }
    }
  }

  private static void statSmall(Path file) throws IOException {
    if (Files.size(file) != PAGE) {
      throw new IOException(file + " has another size than was written");
    }
  }

  private long[] eachSmall(int most, FileOperation operation) throws IOException {
    return repeat(
        most,
        number -> {
          Path file = directory.resolve("small-" + number);
          long start = System.nanoTime();
          operation.run(file);
          return System.nanoTime() - start;
        });
  }

  /** At least once, and until there are enough operations or the time is over. */
  private long[] repeat(long most, Operation operation) throws IOException {
    LongStream.Builder times = LongStream.builder();
    long end = System.nanoTime() + load.stepTime().toNanos();
    long done = 0;
    do {
      times.add(operation.run(done++));
    } while (done < most && System.nanoTime() - end < 0 && !Thread.currentThread().isInterrupted());
    return times.build().toArray();
  }
}
