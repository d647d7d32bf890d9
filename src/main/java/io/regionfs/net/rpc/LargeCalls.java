package io.regionfs.net.rpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.base.model.Errno;
import io.regionfs.net.rpc.RpcException.Outcome;
import io.regionfs.proto.Piece;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Sends requests and receives replies that are larger than a message. Each piece is a call of its
 * own, so connections need neither larger buffers nor more of them. {@link LargeMessages} is the
 * server's side.
 */
public final class LargeCalls {
  /** The bytes of a piece: a message also has room for the other fields of {@link Piece}. */
  static final int PIECE_BYTES = RpcTransport.MAX_MESSAGE_BYTES - 128;

  private LargeCalls() {}

  /** A call whose request and reply fit a message. */
  @FunctionalInterface
  public interface SmallCall {
    Reply call(Request request) throws RpcException, InterruptedException;

    /** Sends a request whose reply is not needed. It arrives before the next one, or not at all. */
    default void post(Request request) throws RpcException, InterruptedException {
      var _ = call(request);
    }
  }

  /** As {@link RpcClient#call}. */
  public static Reply call(Request request, SmallCall calls)
      throws RpcException, InterruptedException {
    int bytes = request.getSerializedSize();
    if (bytes > RpcTransport.MAX_CALL_BYTES) {
      return Reply.newBuilder()
          .setErrno(Errno.E2BIG.code())
          .setDetail("the request has " + bytes + " bytes")
          .build();
    }
    Reply reply =
        bytes <= RpcTransport.MAX_MESSAGE_BYTES
            ? calls.call(request)
            : sendPieces(request.toByteString(), calls);
    return reply.hasPiece() ? whole(reply.getPiece(), calls) : reply;
  }

  /** Sends the pieces of a request. The reply to the last piece is the reply to the request. */
  private static Reply sendPieces(ByteString request, SmallCall calls)
      throws RpcException, InterruptedException {
    Piece.Builder piece =
        Piece.newBuilder()
            .setMessage(ThreadLocalRandom.current().nextLong())
            .setTotalBytes(request.size());
    int sent = 0;
    try {
      for (; request.size() - sent > PIECE_BYTES; sent += PIECE_BYTES) {
        piece.setOffset(sent).setBytes(request.substring(sent, sent + PIECE_BYTES));
        calls.post(Request.newBuilder().setPiece(piece).build());
      }
    } catch (RpcException e) {
      throw new RpcException(Outcome.NOT_SENT, String.valueOf(e.getMessage()), e);
    }
    piece.setOffset(sent).setBytes(request.substring(sent));
    Reply reply = calls.call(Request.newBuilder().setPiece(piece).build());
    if (reply.hasPiece() && reply.getPiece().getTotalBytes() == 0) {
      throw new RpcException(Outcome.NOT_SENT, "the peer has not kept the first pieces");
    }
    return reply;
  }

  private static Reply whole(Piece first, SmallCall calls)
      throws RpcException, InterruptedException {
    ByteString bytes = first.getBytes();
    while (bytes.size() < first.getTotalBytes()) {
      Piece.Builder next =
          Piece.newBuilder().setMessage(first.getMessage()).setOffset(bytes.size());
      Piece piece = rest(next, calls);
      if (piece.getOffset() != bytes.size() || piece.getBytes().isEmpty()) {
        throw new RpcException(Outcome.UNKNOWN, "the peer has not kept the rest of its reply");
      }
      bytes = bytes.concat(piece.getBytes());
    }
    try {
      return Reply.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new RpcException(Outcome.UNKNOWN, "the pieces of the reply do not fit", e);
    }
  }

  private static Piece rest(Piece.Builder asked, SmallCall calls)
      throws RpcException, InterruptedException {
    try {
      return calls.call(Request.newBuilder().setPiece(asked).build()).getPiece();
    } catch (RpcException e) { // even if this call fails, the request was carried out
      throw new RpcException(Outcome.UNKNOWN, String.valueOf(e.getMessage()), e);
    }
  }
}
