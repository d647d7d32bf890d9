package io.regionfs.metadata;

import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.local.LocalTransport;

/** The contract of metadata inside one process. */
class LocalMetadataTest extends MetadataContract {
  @Override
  protected RpcTransport newTransport() {
    return new LocalTransport();
  }
}
