package io.regionfs.net.rpc;

import com.google.protobuf.ByteString;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;

/** The calls that test a link. Every server answers them. */
public final class Pings {
  /** More than a jumbo frame, and less than TCP's initial window, so one round trip suffices. */
  public static final int FULL_FRAME_BYTES = 10 << 10;

  public static final Request SMALL =
      Request.newBuilder().setPing(Ping.getDefaultInstance()).build();

  /** Fills a frame in both directions, which a switch with too small an MTU drops. */
  public static final Request FULL =
      SMALL.toBuilder().setPadding(ByteString.copyFrom(new byte[FULL_FRAME_BYTES])).build();

  private Pings() {}

  public static Reply answer(Request ping) {
    return ping.getPadding().isEmpty()
        ? Reply.getDefaultInstance()
        : Reply.newBuilder().setPadding(ping.getPadding()).build();
  }
}
