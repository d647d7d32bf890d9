package io.regionfs.fs.fuse.transport;

import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.memory.TransferBuffer;
import java.util.function.IntFunction;

/** Reads requests from /dev/fuse into a buffer of its thread, and writes the replies. */
public final class DeviceRequestSource implements RequestSource {
  private final FuseChannel channel;
  private final TransferBuffer buffer;
  private final Request request;
  private final Reply reply;

  @SuppressWarnings("MustBeClosedChecker") // closed with this source
  DeviceRequestSource(FuseChannel channel, IntFunction<TransferBuffer> buffers) {
    this.channel = channel;
    this.buffer = buffers.apply(FuseLimits.BUFFER_BYTES);
    this.request = new Request(buffer);
    this.reply = new Reply(channel, buffers);
  }

  @Override
  public boolean receive() {
    int length = channel.receive(buffer.address(), FuseLimits.BUFFER_BYTES);
    if (length == FuseChannel.END) {
      return false;
    }
    request.received(length);
    return true;
  }

  @Override
  public void noted() {
    channel.noted();
  }

  @Override
  public Request request() {
    return request;
  }

  @Override
  public Reply reply() {
    return reply;
  }

  @Override
  public void close() {
    channel.leave();
    reply.close();
    buffer.close();
  }
}
