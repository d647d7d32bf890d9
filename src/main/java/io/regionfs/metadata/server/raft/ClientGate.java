package io.regionfs.metadata.server.raft;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.ConnectionPurpose;
import io.regionfs.net.auth.RefusalReason;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Proves to another replica that this one knows the cluster's secret, and checks the other's proof.
 * Until then, {@link HeldWrites} keeps what the engine sends.
 */
@SuppressWarnings("FutureReturnValueIgnored") // what fails closes the channel
final class ClientGate extends ByteToMessageDecoder {
  private static final byte[] NOTHING = new byte[0];

  private final ClusterSecret secret;
  private final HeldWrites held;
  private final LogRefusals refusals;
  private @Nullable ClientProof proof;

  ClientGate(ClusterSecret secret, HeldWrites held, LogRefusals refusals) {
    this.secret = secret;
    this.held = held;
    this.refusals = refusals;
  }

  @Override
  public void channelActive(ChannelHandlerContext context) throws Exception {
    context.writeAndFlush(Unpooled.wrappedBuffer(ClientProof.hello()));
    context
        .executor()
        .schedule(
            () -> {
              if (!context.isRemoved()) {
                context.close();
              }
            },
            ServerGate.PATIENCE_SECONDS,
            TimeUnit.SECONDS);
    super.channelActive(context);
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
    if (in.readableBytes() < ClientProof.MESSAGE_BYTES) {
      return;
    }
    byte[] message = new byte[ClientProof.MESSAGE_BYTES];
    in.readBytes(message);
    InetSocketAddress server = (InetSocketAddress) context.channel().remoteAddress();
    try {
      if (proof == null) {
        proof = ClientProof.answer(secret, ConnectionPurpose.LOG, message, server, NOTHING);
        context.writeAndFlush(Unpooled.wrappedBuffer(proof.message()));
      } else {
        proof.check(message);
        held.release();
        context.pipeline().remove(this);
      }
    } catch (IOException e) {
      refusals.report(server, String.valueOf(e.getMessage()));
      in.skipBytes(in.readableBytes());
      context.close();
    }
  }

  /** Failures of TLS arrive here, also the other replica's refusal of this one's certificate. */
  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    if (cause.getCause() instanceof SSLException) {
      refusals.report(
          (InetSocketAddress) context.channel().remoteAddress(),
          RefusalReason.WRONG_CERTIFICATE.toClient());
    }
    context.close();
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) throws Exception {
    held.fail(new ConnectException("the replicas have not proved that they know the secret"));
    super.channelInactive(context);
  }
}
