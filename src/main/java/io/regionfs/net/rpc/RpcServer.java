package io.regionfs.net.rpc;

import java.net.InetSocketAddress;

/** A server that listens for calls. Closing it ends its connections. */
public interface RpcServer extends AutoCloseable {
  /**
   * The address at which it listens. If port 0 was asked for, this has the port that was chosen.
   */
  InetSocketAddress address();

  @Override
  void close();
}
