package io.regionfs.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.rpc.Payload;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Holds the {@link LoosePiece} of each open small file until as many bytes have been read as it
 * has. The oldest go first, because a mapping may never read them. Safe for use by many threads.
 */
final class HeldPieces {
  /** Half of the memory for payloads, so that calls still find some. */
  private static final long MOST_BYTES = 32 << 20;

  private static final class Held {
    final LoosePiece piece;
    int unread;

    Held(LoosePiece piece) {
      this.piece = piece;
      this.unread = piece.capacity();
    }
  }

  /** By the objects that stand for the open files. */
  @GuardedBy("this")
  private final Map<Object, Held> oldestFirst = new LinkedHashMap<>();

  @GuardedBy("this")
  private long bytes;

  /** Takes a share of the piece, of which so many bytes are being read. */
  synchronized void hold(Object open, LoosePiece piece, int length) {
    Held held = new Held(piece.share());
    oldestFirst.put(open, held);
    bytes += Payload.roomFor(piece.capacity());
    onRead(open, held, length);
    while (bytes > MOST_BYTES) {
      drop(oldestFirst.keySet().iterator().next());
    }
  }

  /** The held piece, for a read of this length. The caller closes it. */
  synchronized @Nullable LoosePiece use(Object open, int length) {
    Held held = oldestFirst.get(open);
    if (held == null) {
      return null;
    }
    LoosePiece piece = held.piece.share();
    onRead(open, held, length);
    return piece;
  }

  private void onRead(Object open, Held held, int length) {
    held.unread -= length;
    if (held.unread <= 0) {
      drop(open);
    }
  }

  synchronized void drop(Object open) {
    Held held = oldestFirst.remove(open);
    if (held != null) {
      bytes -= Payload.roomFor(held.piece.capacity());
      held.piece.close();
    }
  }
}
