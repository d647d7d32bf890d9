package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.posix.memory.AddressSpace;
import io.regionfs.base.posix.memory.SpareMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The threads, buffers and counts that the {@link ReadAhead} of all files share. Thread-safe. */
final class Fetchers implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Fetchers.class);

  /** No READ is longer. */
  private static final int PIECE_BYTES = FuseLimits.MAX_TRANSFER_BYTES;

  final Environment environment;
  final PieceBuffers buffers;

  /** The most pieces ahead of one reader. */
  final int mostDepth;

  final LongAdder fetches = new LongAdder();
  final LongAdder answeredReads = new LongAdder();
  private final Workers threads;

  Fetchers(Environment environment, PieceBuffers.Limits limits, IntFunction<TransferBuffer> maker) {
    this.environment = environment;
    this.buffers = new PieceBuffers(environment, limits, maker);
    // On two processors, eight were slower than four.
    this.mostDepth = within(4, 2L * environment.processors(), 16);
    this.threads = new Workers(environment, "fuse-ahead", Integer.MAX_VALUE);
  }

  @SuppressWarnings("MustBeClosedChecker") // PieceBuffers closes them
  static Fetchers of(Environment environment, FileSystem fileSystem) {
    int wanted = within(32, 4L * environment.processors(), 256);
    // The other half is for the buffers of requests.
    long lockable = fileSystem.lockableBufferBytes() / 2 / PIECE_BYTES;
    return new Fetchers(
        environment,
        new PieceBuffers.Limits(
            PIECE_BYTES, (int) Math.min(wanted, lockable), Fetchers::spareBytes),
        fileSystem::newBuffer);
  }

  private static int within(int least, long value, int most) {
    return (int) Math.max(least, Math.min(value, most));
  }

  private static long spareBytes() {
    try {
      return Math.min(SpareMemory.ofProcess(Path.of("/")).bytes(), AddressSpace.spareBytes());
    } catch (IOException e) {
      LOG.debug("The spare memory is not known: {}", e.getMessage());
      return 0;
    }
  }

  /** Returns false if no thread can start. */
  boolean tryStart(FetchedPiece piece, Region region) {
    try {
      threads.executeUnlessClosed(() -> piece.fetch(region));
      fetches.increment();
      return true;
    } catch (OutOfMemoryError e) {
      return false;
    }
  }

  @Override
  public void close() {
    threads.close();
    buffers.close();
  }
}
