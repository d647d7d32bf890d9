package io.regionfs.replication;

import io.regionfs.data.Region;
import io.regionfs.data.RemoteRegions;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.Memory;
import io.regionfs.posix.Threads;
import io.regionfs.store.LentRegion;
import io.regionfs.store.MappedChunk;
import io.regionfs.threads.DaemonThreads;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Reads pieces of a region from its old home, straight into the memory of the region here. A thread
 * reads one after the other. Meanwhile, the caller allocates memory for the next ones.
 */
final class PieceReader implements AutoCloseable {
  /** How many pieces may be waiting, so that no thread waits for every delay of the other. */
  private static final int AHEAD = 4;

  private final Region source;
  private final LentRegion target;
  private final RemoteRegions others;
  private final ExecutorService thread =
      Executors.newSingleThreadExecutor(DaemonThreads.named("region-piece"));

  /** Those that have been begun, the oldest first. */
  private final Deque<Future<?>> pieces = new ArrayDeque<>();

  /**
   * @param target holds the bytes of no piece before {@link #finish}; only the caller changes it
   */
  PieceReader(Region source, LentRegion target, RemoteRegions others) {
    this.source = source;
    this.target = target;
    this.others = others;
  }

  /**
   * Begins to read a piece. Waits if too many are waiting.
   *
   * @param offset of the piece, which lies within one chunk and holds memory
   * @throws FsException if a piece before could not be read
   */
  void begin(long offset, int length) {
    while (pieces.size() >= AHEAD) {
      finish(pieces.remove());
    }
    pieces.add(thread.submit(() -> read(offset, length)));
  }

  /** Waits until all pieces are complete. */
  void finish() {
    while (!pieces.isEmpty()) {
      finish(pieces.remove());
    }
  }

  private static void finish(Future<?> piece) {
    try {
      piece.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof FsException failure
          ? failure
          : new IllegalStateException("a piece was not read", e);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while a region moves", e);
    }
  }

  private void read(long offset, int length) {
    MappedChunk chunk = target.chunkAt(offset);
    try (TransferBuffer memory = others.bufferOver(chunk.addressOf(offset), length)) {
      source.read(
          offset,
          length,
          memory,
          (address, count) -> {
            if (count < length) {
              throw new FsException(Errno.EIO, "the file ends at " + (offset + count));
            }
            if (address != memory.address()) {
              Memory.copy(address, memory.address(), count);
            }
          });
    } finally {
      chunk.release();
    }
  }

  /** Gives up pieces that are not complete. */
  @Override
  public void close() {
    thread.shutdownNow();
    Threads.awaitUninterruptibly(thread);
  }
}
