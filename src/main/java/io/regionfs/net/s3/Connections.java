package io.regionfs.net.s3;

import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelPipeline;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.Comparator;
import java.util.SplittableRandom;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the TCP connections of one client. The SDK alone would try only the first address of a
 * name. Safe for use by many threads.
 */
final class Connections {
  private static final Logger LOG = LoggerFactory.getLogger(Connections.class);

  private final long seed = ThreadLocalRandom.current().nextLong();
  private final AtomicInteger way = new AtomicInteger();
  private final AtomicLong sending = new AtomicLong();

  /** Stands for the address that new connections take. */
  int way() {
    return way.get();
  }

  /** Turns to the next address, once for all attempts that have begun with this way. */
  void onFailure(int failed) {
    way.compareAndSet(failed, failed + 1);
  }

  /** Grows while large bodies leave on any connection. */
  long sendingProgress() {
    return sending.get();
  }

  /** The order is the same whatever DNS answers first, and differs between clients. */
  InetAddress choose(InetAddress... all) {
    Arrays.sort(
        all,
        Comparator.comparing((InetAddress one) -> one instanceof Inet6Address)
            .thenComparingLong(one -> new SplittableRandom(seed + one.hashCode()).nextLong()));
    return all[Math.floorMod(way.get(), all.length)];
  }

  /**
   * @param forwarded whether it carries {@link ForwardedRequests}
   */
  Channel newChannel(boolean forwarded) {
    Channel channel = new QuietChannel();
    channel.config().setRecvByteBufAllocator(new AdaptiveRecvByteBufAllocator(4096, 16384, 262144));
    channel
        .pipeline()
        .addFirst(
            new ChannelDuplexHandler() {
              @Override
              public void connect(
                  ChannelHandlerContext context,
                  SocketAddress to,
                  SocketAddress from,
                  ChannelPromise done)
                  throws UnknownHostException {
                if (forwarded) {
                  context.pipeline().addLast(new ForwardedRequests());
                }
                InetSocketAddress named = (InetSocketAddress) to;
                InetAddress chosen = choose(InetAddress.getAllByName(named.getHostString()));
                var _ = context.connect(new InetSocketAddress(chosen, named.getPort()), from, done);
              }

              @Override
              public void channelWritabilityChanged(ChannelHandlerContext context) {
                sending.incrementAndGet();
                context.fireChannelWritabilityChanged();
              }
            });
    return channel;
  }

  /** Netty would log a stack trace when the connection of an abandoned request ends. */
  private static final class QuietChannel extends NioSocketChannel {
    @Override
    protected DefaultChannelPipeline newChannelPipeline() {
      return new DefaultChannelPipeline(this) {
        @Override
        protected void onUnhandledInboundException(Throwable cause) {
          LOG.debug("A connection without a request has failed", cause);
        }
      };
    }
  }
}
