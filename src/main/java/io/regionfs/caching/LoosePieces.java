package io.regionfs.caching;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.copies.PieceClaim;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.ReadSink;
import io.regionfs.net.rpc.Payload;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the small files that other hosts keep, each as a {@link LoosePiece}. An open file holds
 * its piece until as many bytes have been read as it has. The oldest pieces go first, because a
 * mapping may never read them. Safe for use by many threads.
 *
 * <p>The keeper loads a small file like any piece, by {@link Fetches#load}. Only the reader has
 * this path, which saves round trips. The open must ask the keeper anyway, because only an open can
 * go on to a new version, and that call brings the bytes. If nothing held them, each READ of the
 * kernel would be a further call: up to eight for a file. A cached copy could hold them, but in a
 * data set that exceeds this host's memory it would evict a file that this host keeps.
 */
final class LoosePieces {
  /** Half of the memory for payloads, so that calls still find some. */
  private static final long MOST_BYTES = 32 << 20;

  private final FetchContext context;
  private final Fetches fetches;

  /** Those that hold a piece. */
  @GuardedBy("this")
  private final Set<OfFile> oldestFirst = new LinkedHashSet<>();

  @GuardedBy("this")
  private long bytes;

  LoosePieces(FetchContext context, Fetches fetches) {
    this.context = context;
    this.fetches = fetches;
  }

  /** Null unless the file is small. */
  @Nullable OfFile open(Attributes file) {
    return file.isSmall() ? new OfFile(file) : null;
  }

  /** The piece of one open file. */
  final class OfFile implements AutoCloseable {
    private final Attributes file;

    /** The kernel sends several reads at once, which are to share one piece. */
    private final Lock fetching = context.environment().newLock();

    @GuardedBy("LoosePieces.this")
    private @Nullable LoosePiece held;

    @GuardedBy("LoosePieces.this")
    private int unread;

    private OfFile(Attributes file) {
      this.file = file;
    }

    /**
     * Passes a range of the piece to the sink. Returns false if there is none.
     *
     * @param upstream brings the piece if it is not held; null: it is not fetched
     * @param pages whether the sink fills the kernel's pages
     */
    boolean lend(Range range, @Nullable Upstream upstream, ReadSink sink, boolean pages) {
      try (LoosePiece piece = use(range.length(), upstream, pages)) {
        if (piece != null) {
          sink.accept(piece.address() + range.offset(), range.length());
        }
        return piece != null;
      }
    }

    private @Nullable LoosePiece use(int length, @Nullable Upstream upstream, boolean pages) {
      try {
        fetching.lockInterruptibly();
      } catch (InterruptedException e) {
        throw FetchPool.interrupted(file.inode(), e);
      }
      try {
        LoosePiece known = useHeld(length);
        if (known != null || upstream == null) {
          return known;
        }
        try (LoosePiece piece = new LoosePiece(context.pool(), file)) {
          return fetch(file, piece, upstream, pages) ? holdAndUse(piece, length) : null;
        }
      } finally {
        fetching.unlock();
      }
    }

    private @Nullable LoosePiece holdAndUse(LoosePiece piece, int length) {
      synchronized (LoosePieces.this) {
        held = piece.share();
        unread = piece.capacity();
        oldestFirst.add(this);
        bytes += Payload.roomFor(piece.capacity());
        LoosePiece used = useHeld(length);
        while (bytes > MOST_BYTES) {
          oldestFirst.iterator().next().close();
        }
        return used;
      }
    }

    /** For a read of this length. The caller closes the result. */
    private @Nullable LoosePiece useHeld(int length) {
      synchronized (LoosePieces.this) {
        if (held == null) {
          return null;
        }
        LoosePiece piece = held.share();
        unread -= length;
        if (unread <= 0) {
          close();
        }
        return piece;
      }
    }

    /** Drops the piece. A later read fetches it again. */
    @Override
    public void close() {
      synchronized (LoosePieces.this) {
        if (held != null) {
          oldestFirst.remove(this);
          bytes -= Payload.roomFor(held.capacity());
          held.close();
          held = null;
        }
      }
    }
  }

  /**
   * A file with a home leaves a copy, because a lost file is restored from copies. That of a cache
   * leaves none, because a data set that is larger than this host would evict it before its next
   * use. The exception is a file whose keeper is silent, or has no room.
   */
  private boolean fetch(Attributes file, LoosePiece piece, Upstream upstream, boolean pages) {
    PieceClaim all = PieceClaim.needed(file, 0, 0);
    Range range = new Range(0, piece.capacity());
    CachedCopy link = file.hasOrigin() ? null : fetches.admit(all);
    if (link != null) {
      return fetches.fetchOf(link).fetchThrough(piece, chain -> chain.read(range, piece), pages);
    }
    upstream.read(range, piece);
    CachedCopy copy = upstream.hasReadOrigin() ? fetches.admit(all) : null;
    if (copy != null) {
      context.cached().onLoadFromOrigin(copy, 0);
      boolean unusedStored = fetches.fetchOf(copy).fetchThrough(piece, chain -> {}, false);
      var _ = context.peers().join(file, copy.number(), 0, false);
    }
    return true;
  }
}
