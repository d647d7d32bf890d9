package io.regionfs.metadata;

import io.regionfs.proto.Request;

/** The version of the protocol between clients and replicas of the metadata service. */
public final class MetadataProtocol {
  /**
   * Sent with every request. A replica refuses other versions with EPROTONOSUPPORT, so raising it
   * rules out an upgrade of a running cluster. Releases are told apart by {@link ClusterVersion}.
   */
  public static final int VERSION = 1;

  private MetadataProtocol() {}

  /** Adds what each request to a replica says about its sender. */
  public static Request.Builder stamp(Request.Builder request) {
    return request.setVersion(VERSION).setRelease(ClusterVersion.LATEST);
  }

  /** The error message for a request of another version. */
  public static String refusalOf(int version) {
    return "the request is of protocol version "
        + version
        + ", this metadata service speaks version "
        + VERSION;
  }
}
