package io.regionfs.cache;

import io.regionfs.cache.copies.CachedCopies;
import io.regionfs.cache.copies.CachedCopy;
import io.regionfs.cache.copies.PieceClaim;
import io.regionfs.data.Origins.Range;
import io.regionfs.data.ReadSink;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.FsException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * What this host has of one open file: its cached copy, or the {@link LoosePiece} of a small file.
 * A read waits for a piece that is admitted. Safe for use by many threads.
 */
final class OwnCopy implements AutoCloseable {
  private final FetchContext context;
  private final Fetches fetches;
  private final HeldPieces held;
  private final CachedCopies cached;
  private final Attributes file;

  /** The kernel sends several reads at once, which are to share one loose piece. */
  private final Lock fetching;

  OwnCopy(FetchContext context, Fetches fetches, HeldPieces held, Attributes file) {
    this.context = context;
    this.fetches = fetches;
    this.held = held;
    this.cached = context.cached();
    this.file = file;
    this.fetching = context.environment().newLock();
  }

  /** As {@link CachedCopy#lend}, for a piece that is present now. */
  boolean lend(Range range, TransferBuffer staging, ReadSink sink) {
    CachedCopy copy = cached.find(file.inode());
    if (copy == null || !copy.lend(range.offset(), range.length(), staging, sink)) {
      return false;
    }
    cached.onRead(copy, CachedCopy.pieceAt(range.offset()), range.length());
    return true;
  }

  /** As {@link Fetch#need} for the first piece, if there is a copy. */
  CompletableFuture<Void> needFirst(@Nullable CachedCopy copy) {
    return copy != null && copy.awaitsAny()
        ? fetches.fetchOf(copy).need(0)
        : CompletableFuture.completedFuture(null);
  }

  /** Returns when the copy, if there is one, does not await the piece at this offset. */
  void await(long offset) {
    CachedCopy copy = cached.find(file.inode());
    try {
      if (copy != null && copy.awaitsAny() && file.isSmall()) {
        fetches.fetchOf(copy).fetchNow(0); // two changes of threads would cost as much as the call
      } else if (copy != null && copy.awaitsAny()) {
        context.pool().await(file.inode(), fetches.fetchOf(copy).need(CachedCopy.pieceAt(offset)));
      }
    } catch (FsException e) {
      if (!Fetch.mayBePartlyLost(file, e)) {
        throw e;
      }
    }
  }

  /**
   * Passes a range of the loose piece to the sink. Returns false if there is none.
   *
   * @param upstream brings the piece if it is not held; null: it is not fetched
   * @param pages whether the sink fills the kernel's pages
   */
  boolean lendLoose(Range range, @Nullable Upstream upstream, ReadSink sink, boolean pages) {
    try (LoosePiece piece = useLoose(range.length(), upstream, pages)) {
      if (piece != null) {
        sink.accept(piece.address() + range.offset(), range.length());
      }
      return piece != null;
    }
  }

  private @Nullable LoosePiece useLoose(int length, @Nullable Upstream upstream, boolean pages) {
    try {
      fetching.lockInterruptibly();
    } catch (InterruptedException e) {
      throw FetchPool.interrupted(file.inode(), e);
    }
    try {
      LoosePiece known = held.use(this, length);
      if (known != null || upstream == null) {
        return known;
      }
      try (LoosePiece piece = new LoosePiece(context.pool(), file)) {
        if (!fetch(piece, upstream, pages)) {
          return null;
        }
        held.hold(this, piece, length);
        return piece.share();
      }
    } finally {
      fetching.unlock();
    }
  }

  /**
   * A file with a home leaves a copy, because a lost file is restored from copies. That of a cache
   * leaves none, because a data set that is larger than this host would evict it before its next
   * use. The exception is a file whose keeper is silent, or has no room.
   */
  private boolean fetch(LoosePiece piece, Upstream upstream, boolean pages) {
    CachedCopy link = file.hasOrigin() ? null : admit();
    if (link != null) {
      return fetches.fetchOf(link).fetchThrough(piece, pages);
    }
    upstream.read(new Range(0, piece.capacity()), piece);
    CachedCopy copy = upstream.hasReadOrigin() ? admit() : null;
    if (copy != null) {
      cached.onLoadFromOrigin(copy, 0);
      fetches.fetchOf(copy).store(piece);
      var unused = context.peers().join(file, copy.number(), 0, false);
    }
    return true;
  }

  /** All of the file comes anyway, so its copy wastes nothing. */
  private @Nullable CachedCopy admit() {
    return fetches.admit(PieceClaim.needed(file, 0, 0));
  }

  @Override
  public void close() {
    if (file.isSmall()) {
      held.drop(this);
    }
  }
}
