package io.regionfs.rpc.darpc;

import io.regionfs.auth.ClusterSecret;

/** Transports without a secret, whose clients connect from any address. */
public final class PlainTransports {
  private PlainTransports() {}

  public static DarpcTransport of(DarpcOptions options) {
    return new DarpcTransport(options, null, ClusterSecret.none(), false);
  }
}
