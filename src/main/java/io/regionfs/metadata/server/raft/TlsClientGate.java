package io.regionfs.metadata.server.raft;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.regionfs.net.auth.ClientProof;
import java.net.InetSocketAddress;
import java.util.List;

/**
 * Stands in front of a client's TLS until the first answer. A replica that does not encrypt answers
 * with a refusal in the clear, which TLS would drop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // what fails closes the channel
final class TlsClientGate extends ByteToMessageDecoder {
  private static final byte PROOF = ClientProof.hello()[0];

  private final LogRefusals refusals;

  TlsClientGate(LogRefusals refusals) {
    this.refusals = refusals;
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
    if (in.getByte(in.readerIndex()) != PROOF) {
      context.pipeline().remove(this);
      return;
    }
    if (in.readableBytes() >= ClientProof.MESSAGE_BYTES) {
      byte[] message = new byte[ClientProof.MESSAGE_BYTES];
      in.readBytes(message).skipBytes(in.readableBytes());
      refusals.report(
          (InetSocketAddress) context.channel().remoteAddress(), ClientProof.refusal(message));
      context.close();
    }
  }
}
