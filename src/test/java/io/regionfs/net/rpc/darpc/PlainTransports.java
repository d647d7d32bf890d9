package io.regionfs.net.rpc.darpc;

import io.regionfs.net.auth.ClusterSecret;

/** Transports without a secret, whose clients connect from any address. */
public final class PlainTransports {
  private PlainTransports() {}

  public static DarpcTransport of(DarpcOptions options) {
    return new DarpcTransport(options, null, ClusterSecret.none(), false);
  }
}
