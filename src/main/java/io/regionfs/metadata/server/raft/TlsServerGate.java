package io.regionfs.metadata.server.raft;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.SslHandler;
import io.regionfs.net.auth.RefusalReason;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.auth.tls.Encryption;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;

/** Begins TLS with a replica that connects. One that does not encrypt is told so in the clear. */
@SuppressWarnings("FutureReturnValueIgnored") // what fails closes the channel
final class TlsServerGate extends ByteToMessageDecoder {
  private final Encryption encryption;
  private final ServerProof proof;

  TlsServerGate(Encryption encryption, ServerProof proof) {
    this.encryption = encryption;
    this.proof = proof;
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out)
      throws IOException {
    if (in.getByte(in.readerIndex()) == Encryption.FIRST_BYTE) {
      context.pipeline().replace(this, null, new SslHandler(encryption.server()));
      return;
    }
    in.skipBytes(in.readableBytes());
    InetAddress client = ((InetSocketAddress) context.channel().remoteAddress()).getAddress();
    byte[] refusal = proof.refuse(client, RefusalReason.PLAIN).message();
    context.writeAndFlush(Unpooled.wrappedBuffer(refusal)).addListener(ChannelFutureListener.CLOSE);
  }
}
