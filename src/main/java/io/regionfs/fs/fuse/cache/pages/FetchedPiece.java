package io.regionfs.fs.fuse.cache.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FsException;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One range of a file that is fetched ahead, with its place in the {@link PieceBuffers}. It gives
 * the place back when its last user has left and no transfer writes into it. Thread-safe.
 */
final class FetchedPiece {
  private static final Logger LOG = LoggerFactory.getLogger(FetchedPiece.class);

  static final int FAILED = -1;

  final long offset;

  /** Completes when the fetch has ended, or will never begin. */
  final CompletableFuture<Void> fetched = new CompletableFuture<>();

  private final PieceBuffers buffers;
  private volatile @Nullable TransferBuffer buffer;
  private volatile int count = FAILED;

  /** Its maker is the first. */
  @GuardedBy("this")
  private int users = 1;

  @GuardedBy("this")
  private @Nullable Thread fetcher;

  /** The caller has reserved a place. */
  FetchedPiece(long offset, PieceBuffers buffers) {
    this.offset = offset;
    this.buffers = buffers;
  }

  long end() {
    return offset + buffers.pieceBytes();
  }

  boolean overlaps(long from, long to) {
    return offset < to && from < end();
  }

  /** The bytes that have arrived, which are fewer only at the end of the file; or FAILED. */
  int count() {
    return count;
  }

  /** For a user, after a fetch that has not failed. */
  long addressOf(long fileOffset) {
    return Objects.requireNonNull(buffer).address() + fileOffset - offset;
  }

  /** A failure is left to the READ, which meets it again. */
  void fetch(Region region) {
    if (!tryBegin()) {
      return;
    }
    try {
      TransferBuffer target = buffers.take();
      buffer = target;
      count = ReadSink.readInto(region, offset, buffers.pieceBytes(), target);
    } catch (FsException e) {
      LOG.debug("The bytes at {} are not fetched ahead: {}", offset, e.getMessage());
    } finally {
      onFetchEnded();
      fetched.complete(null);
    }
  }

  private synchronized boolean tryBegin() {
    if (users > 0) {
      fetcher = Thread.currentThread();
      users++;
    }
    return users > 0;
  }

  private synchronized void onFetchEnded() {
    fetcher = null;
    release();
  }

  /** Breaks the connection that the fetch waits for. */
  synchronized void interrupt() {
    if (fetcher != null) {
      fetcher.interrupt();
    }
  }

  /** Adds a user. The caller has made sure that there still is one. */
  synchronized void retain() {
    assert users > 0;
    users++;
  }

  synchronized void release() {
    assert users > 0;
    if (--users == 0) {
      buffers.giveBack(buffer);
      fetched.complete(null);
    }
  }
}
