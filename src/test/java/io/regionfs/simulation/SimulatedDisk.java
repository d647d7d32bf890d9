package io.regionfs.simulation;

import io.regionfs.base.threads.Environment;
import io.regionfs.caching.disk.Claim;
import io.regionfs.caching.disk.DiskOptions;
import io.regionfs.caching.disk.PieceBuffer;
import io.regionfs.caching.disk.PieceFiles;
import io.regionfs.caching.disk.PieceKey;
import io.regionfs.caching.disk.PieceStore;
import io.regionfs.caching.disk.Shortage;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/** The disk of a host: a real directory, whose operations take simulated time or fail. */
public final class SimulatedDisk {
  public final DiskOptions options;

  /** Of each operation. */
  public Duration delay = Duration.ofMillis(1);

  public boolean hangs;
  public boolean fails;

  SimulatedDisk(DiskOptions options) {
    this.options = options;
  }

  PieceStore storeOf(Environment process) throws IOException {
    PieceFiles files = new PieceFiles(process, options);
    return new PieceStore() {
      @Override
      public Path directory() {
        return files.directory();
      }

      @Override
      public Found read(PieceKey key, PieceBuffer range) throws IOException {
        pass(process);
        return files.read(key, range);
      }

      @Override
      public Shortage write(PieceKey key, PieceBuffer piece, Claim claim) throws IOException {
        pass(process);
        return files.write(key, piece, claim);
      }

      @Override
      public void prepare() throws IOException {
        pass(process);
        files.prepare();
      }

      @Override
      public Shortage giveWay() throws IOException {
        pass(process);
        return files.giveWay();
      }
    };
  }

  private void pass(Environment process) throws IOException {
    try {
      process.sleep(delay);
      while (hangs) {
        process.sleep(Duration.ofSeconds(1));
      }
    } catch (InterruptedException e) {
      throw new InterruptedIOException();
    }
    if (fails) {
      throw new IOException("Input/output error");
    }
  }

  public List<Path> files() {
    try (Stream<Path> all = Files.walk(Files.createDirectories(options.directory()))) {
      return all.filter(Files::isRegularFile).sorted().toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public long bytes() {
    return files().stream().mapToLong(file -> file.toFile().length()).sum();
  }

  /** Gives each file a wrong byte, cuts it off, zeroes it, or gives it another file's bytes. */
  public void damage(Random random) {
    List<Path> files = files();
    try {
      for (Path file : files) {
        byte[] bytes = Files.readAllBytes(file);
        int at = random.nextInt(Math.max(1, bytes.length));
        switch (bytes.length == 0 ? 1 : random.nextInt(4)) {
          case 0 -> {
            bytes[at] ^= 1;
            Files.write(file, bytes);
          }
          case 1 -> {
            try (FileChannel open = FileChannel.open(file, StandardOpenOption.WRITE)) {
              open.truncate(at);
            }
          }
          case 2 -> Files.write(file, new byte[bytes.length]);
          default -> Files.write(file, Files.readAllBytes(files.get(at % files.size())));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** As a cleaner of temporary files does. */
  public void clean() {
    files().forEach(file -> file.toFile().delete());
  }
}
