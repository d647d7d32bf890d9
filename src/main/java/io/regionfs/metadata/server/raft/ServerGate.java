package io.regionfs.metadata.server.raft;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.RefusalReason;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.auth.tls.Encryption;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;

/**
 * Lets another replica through to the engine after it has proved that it knows the cluster's
 * secret. Then the gate removes itself from the connection.
 */
@SuppressWarnings("FutureReturnValueIgnored") // what fails closes the channel
final class ServerGate extends ByteToMessageDecoder {
  /** How long either end may take to prove itself. */
  static final long PATIENCE_SECONDS = 5;

  private static final byte[] NOTHING = new byte[0];
  private static final byte FIRST = ClientProof.hello()[0];

  private final ServerProof proof;
  private final WaitingChannels waiting;
  private boolean asked;

  ServerGate(ServerProof proof, WaitingChannels waiting) {
    this.proof = proof;
    this.waiting = waiting;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext context) {
    waiting.add(context.channel());
    context
        .executor()
        .schedule(
            () -> {
              if (!context.isRemoved()) {
                context.close();
              }
            },
            PATIENCE_SECONDS,
            TimeUnit.SECONDS);
  }

  @Override
  protected void handlerRemoved0(ChannelHandlerContext context) {
    waiting.remove(context.channel());
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
    byte first = in.getByte(in.readerIndex());
    boolean speaksProofs = first == FIRST;
    if (speaksProofs && in.readableBytes() < ClientProof.MESSAGE_BYTES) {
      return;
    }
    byte[] message = speaksProofs ? new byte[ClientProof.MESSAGE_BYTES] : NOTHING;
    in.readBytes(message);
    ServerProof.Answer answer =
        first == Encryption.FIRST_BYTE
            ? proof.refuse(client(context), RefusalReason.ENCRYPTED)
            : proof.answer(message, client(context));
    ServerProof.Admission admission = answer.admission();
    if (admission != null) {
      context.writeAndFlush(Unpooled.wrappedBuffer(admission.accept(NOTHING)));
      context.pipeline().remove(this);
      return;
    }
    var sent = context.writeAndFlush(Unpooled.wrappedBuffer(answer.message()));
    if (asked || !answer.asks()) {
      in.skipBytes(in.readableBytes());
      sent.addListener(ChannelFutureListener.CLOSE);
    }
    asked = true;
  }

  private static InetAddress client(ChannelHandlerContext context) {
    return ((InetSocketAddress) context.channel().remoteAddress()).getAddress();
  }

  /** Failures of TLS arrive here, also the client's refusal of this replica's certificate. */
  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    if (cause.getCause() instanceof SSLException) {
      proof.refuse(client(context), RefusalReason.WRONG_CERTIFICATE);
    }
    context.close();
  }
}
