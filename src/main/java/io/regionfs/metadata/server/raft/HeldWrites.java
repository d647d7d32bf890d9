package io.regionfs.metadata.server.raft;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.PendingWriteQueue;
import org.jspecify.annotations.Nullable;

/** Keeps what the engine sends until the other replica has proved itself. */
@SuppressWarnings("FutureReturnValueIgnored") // what fails closes the channel
final class HeldWrites extends ChannelOutboundHandlerAdapter {
  private @Nullable ChannelHandlerContext context;
  private @Nullable PendingWriteQueue held;

  @Override
  public void handlerAdded(ChannelHandlerContext added) {
    context = added;
    held = new PendingWriteQueue(added);
  }

  @Override
  public void write(ChannelHandlerContext ignored, Object message, ChannelPromise promise) {
    if (held != null) {
      held.add(message, promise);
    }
  }

  @Override
  public void flush(ChannelHandlerContext ignored) {
    // when it is released
  }

  /** Sends everything and removes this handler. */
  void release() {
    if (held != null && context != null) {
      held.removeAndWriteAll();
      context.flush();
      context.pipeline().remove(this);
    }
  }

  void fail(Throwable cause) {
    if (held != null) {
      held.removeAndFailAll(cause);
    }
  }
}
