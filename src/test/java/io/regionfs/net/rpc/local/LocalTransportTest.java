package io.regionfs.net.rpc.local;

import io.regionfs.net.rpc.RpcContract;
import io.regionfs.net.rpc.RpcTransport;

class LocalTransportTest extends RpcContract {
  @Override
  protected RpcTransport createTransport() {
    return new LocalTransport();
  }

  @Override
  protected boolean carriesPayloads() {
    return false;
  }
}
