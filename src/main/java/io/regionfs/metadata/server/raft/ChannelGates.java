package io.regionfs.metadata.server.raft;

import com.alipay.remoting.ExtendedNettyChannelHandler;
import io.netty.channel.ChannelHandler;
import java.util.List;
import java.util.function.Supplier;

/**
 * Puts handlers in front of the engine's own in each new connection, so that no byte reaches the
 * engine before both replicas have proved that they know the cluster's secret.
 */
record ChannelGates(Supplier<List<ChannelHandler>> front) implements ExtendedNettyChannelHandler {
  @Override
  public List<ChannelHandler> frontChannelHandlers() {
    return front.get();
  }

  @Override
  public List<ChannelHandler> backChannelHandlers() {
    return List.of();
  }
}
