package io.regionfs.memory.homes;

import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.MemoryAlias;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import io.regionfs.net.verbs.lanes.LanePeer;
import io.regionfs.net.verbs.lanes.LaneSet;
import io.regionfs.proto.KeyAlias;
import io.regionfs.proto.LaneCall;
import io.regionfs.proto.LaneReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Sender;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The calls about the lanes to a home.
 *
 * @param calls carry the ticket of the first lane
 */
record HomeLanes(List<InetSocketAddress> addresses, RpcClient calls, Sender self, LinkHealth health)
    implements LanePeer {
  /** Admits the first lane, and returns when the home has closed the lanes with these tickets. */
  LaneSet.First replace(List<Long> earlier, Connection first, int link, Duration deadline)
      throws TransferException, InterruptedException {
    if (earlier.isEmpty() && link == 0) {
      return new LaneSet.First(first, link, false); // the introduction has said all
    }
    Reply reply = call(first, LaneCall.newBuilder().addAllFence(earlier), deadline);
    return new LaneSet.First(first, link, answer(reply).getOwnKeys());
  }

  @Override
  public boolean isUsable(int link) {
    return health.isUsable(link);
  }

  @Override
  public boolean confirm(int link) throws InterruptedException {
    return health.confirm(link);
  }

  @Override
  public void onFailure(int link, boolean hasTransferTimedOut) {
    if (hasTransferTimedOut) {
      health.onTimeout(link);
    } else {
      health.suspect(link);
    }
  }

  @Override
  public Admission admit(Connection lane, boolean isOptional, Duration deadline)
      throws TransferException, InterruptedException {
    LaneReply reply = answer(call(lane, LaneCall.newBuilder().setMayRefuse(isOptional), deadline));
    if (isOptional && !reply.getTied()) {
      return Admission.REFUSED;
    }
    return reply.getOwnKeys() ? Admission.WITH_ALIASES : Admission.ADMITTED;
  }

  @Override
  public @Nullable MemoryAlias alias(Connection lane, int key, Duration deadline)
      throws TransferException, InterruptedException {
    LaneReply reply = answer(call(lane, LaneCall.newBuilder().setKey(key), deadline));
    KeyAlias alias = reply.getAlias();
    return reply.hasAlias()
        ? new MemoryAlias(
            alias.getAddress(), alias.getLength(), alias.getLaneAddress(), alias.getLaneKey())
        : null;
  }

  private Reply call(Connection lane, LaneCall.Builder call, Duration deadline)
      throws TransferException, InterruptedException {
    try {
      return calls.call(
          Request.newBuilder().setSender(self).setLane(call.setTicket(lane.ticket())).build(),
          deadline);
    } catch (RpcException e) {
      throw TransferException.beforePosting(Reason.DISCONNECTED, String.valueOf(e.getMessage()));
    }
  }

  private static LaneReply answer(Reply reply) throws TransferException {
    if (!reply.hasLane()) {
      throw TransferException.beforePosting(Reason.DISCONNECTED, reply.getDetail());
    }
    return reply.getLane();
  }
}
