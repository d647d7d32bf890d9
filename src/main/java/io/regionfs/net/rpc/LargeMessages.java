package io.regionfs.net.rpc;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.base.model.Errno;
import io.regionfs.proto.Piece;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The server's side of {@link LargeCalls}. It keeps the pieces of a request until the request is
 * complete, and a large reply until the client has fetched it. It drops messages after 60 s, and
 * the oldest ones when all together exceed 16 MiB. The client must then start again. Safe for use
 * by many threads.
 */
final class LargeMessages {
  private static final int MOST_BYTES = 16 << 20;
  private static final long KEPT_NANOS = TimeUnit.SECONDS.toNanos(60);

  private record Kept(ByteString bytes, long since) {}

  /** By the number of the message, oldest first. */
  @GuardedBy("this")
  private final Map<Long, Kept> messages = new LinkedHashMap<>();

  @GuardedBy("this")
  private long keptBytes;

  /**
   * Handles a piece of a request, or the question for the next piece of a reply.
   *
   * @param responder gets the answer, unless the request is complete now
   * @return the complete request, which the caller must answer; null: there is none
   */
  @Nullable Request take(Piece piece, RpcResponder responder) {
    if (piece.getTotalBytes() == 0) {
      responder.reply(rest(piece.getMessage(), piece.getOffset()));
      return null;
    }
    if (piece.getTotalBytes() < 0 || piece.getTotalBytes() > RpcTransport.MAX_CALL_BYTES) {
      responder.reply(
          ErrorReplies.of(Errno.E2BIG, "a request of " + piece.getTotalBytes() + " bytes"));
      return null;
    }
    ByteString bytes = gather(piece);
    if (bytes.size() < piece.getTotalBytes()) {
      Piece.Builder there =
          Piece.newBuilder().setMessage(piece.getMessage()).setOffset(bytes.size());
      responder.reply(Reply.newBuilder().setPiece(there).build());
      return null;
    }
    try {
      return Request.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      responder.reply(ErrorReplies.of(Errno.EPROTO, "the pieces do not fit: " + e.getMessage()));
      return null;
    }
  }

  /**
   * The beginning of the request, as far as it has arrived; empty if an earlier piece is missing.
   */
  private synchronized ByteString gather(Piece piece) {
    Kept before = remove(piece.getMessage());
    ByteString bytes = before == null ? ByteString.EMPTY : before.bytes;
    if (bytes.size() != piece.getOffset()) {
      return ByteString.EMPTY;
    }
    bytes = bytes.concat(piece.getBytes());
    if (bytes.size() < piece.getTotalBytes()) {
      keep(piece.getMessage(), bytes);
    }
    return bytes;
  }

  /**
   * Returns the first piece of a reply, and keeps the reply so that the client can fetch the rest.
   */
  Reply first(Reply reply) {
    ByteString bytes = reply.toByteString();
    long message = ThreadLocalRandom.current().nextLong();
    synchronized (this) {
      keep(message, bytes);
    }
    return piece(message, bytes, 0);
  }

  /** The next piece of a reply; without bytes if the reply was dropped. */
  private synchronized Reply rest(long message, int offset) {
    Kept kept = remove(message);
    if (kept == null || offset < 0 || offset >= kept.bytes.size()) {
      return Reply.newBuilder().setPiece(Piece.newBuilder().setMessage(message)).build();
    }
    if (offset + LargeCalls.PIECE_BYTES < kept.bytes.size()) {
      keep(message, kept.bytes);
    }
    return piece(message, kept.bytes, offset);
  }

  private static Reply piece(long message, ByteString bytes, int offset) {
    int end = Math.min(bytes.size(), offset + LargeCalls.PIECE_BYTES);
    return Reply.newBuilder()
        .setErrno(Errno.EOVERFLOW.code())
        .setPiece(
            Piece.newBuilder()
                .setMessage(message)
                .setTotalBytes(bytes.size())
                .setOffset(offset)
                .setBytes(bytes.substring(offset, end)))
        .build();
  }

  @GuardedBy("this")
  private @Nullable Kept remove(long message) {
    Kept kept = messages.remove(message);
    keptBytes -= kept == null ? 0 : kept.bytes.size();
    return kept;
  }

  @GuardedBy("this")
  private void keep(long message, ByteString bytes) {
    long now = System.nanoTime();
    messages.put(message, new Kept(bytes, now));
    keptBytes += bytes.size();
    Iterator<Kept> oldest = messages.values().iterator();
    while (oldest.hasNext()) {
      Kept one = oldest.next();
      if (keptBytes <= MOST_BYTES && now - one.since < KEPT_NANOS) {
        return;
      }
      oldest.remove();
      keptBytes -= one.bytes.size();
    }
  }
}
