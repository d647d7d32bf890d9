package io.regionfs.client;

import io.regionfs.base.model.Errno;
import io.regionfs.net.rpc.ClusterMember;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.MemoryAlias;
import io.regionfs.net.verbs.lanes.AcceptedLanes;
import io.regionfs.proto.LaneCall;
import io.regionfs.proto.LaneReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Sender;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * Admits the calls that are meant for this process. It ties calls to one-sided connections, so that
 * closing a connection fences both (decision 13):
 *
 * <ul>
 *   <li>A call that names an addressee must name this node.
 *   <li>A call with a ticket must belong to a connection that the listener still has.
 *   <li>An introduction goes on when the sender's earlier processes have no connection left.
 * </ul>
 *
 * @param memory accepts the one-sided connections of this process
 */
record CallGate(ClusterMember self, FabricListener memory, AcceptedLanes lanes) {
  CallGate(ClusterMember self, FabricListener memory) {
    this(self, memory, new AcceptedLanes(memory));
  }

  void admit(Request request, RpcResponder responder, RpcHandler services) {
    long ticket = request.getTicket();
    if (request.hasAddressee() && !self.is(request.getAddressee())) {
      int meant = request.getAddressee().getNode();
      responder.reply(ErrorReplies.misdirected("another host has the address of host " + meant));
    } else if (ticket != 0 && !memory.honours(ticket)) {
      responder.reply(ErrorReplies.fenced());
    } else if (request.hasLane()) {
      admitLane(request, responder);
    } else if (request.hasIntroduction()) {
      introduce(request, responder, services);
    } else {
      services.handle(request, ticket == 0 ? responder : new Ticketed(responder, this, ticket));
    }
  }

  private void introduce(Request request, RpcResponder responder, RpcHandler services) {
    Sender sender = request.getSender();
    long ticket = request.getTicket();
    if (request.getReadOnly()) { // it writes nothing, and must not close what others have opened
      responder.reply(
          ticket != 0
              ? Reply.getDefaultInstance()
              : ErrorReplies.of(Errno.EROFS, "a read-only host fences nobody"));
    } else if (ticket != 0 && !memory.assign(ticket, sender.getNode(), sender.getIncarnation())) {
      responder.reply(ErrorReplies.fenced());
    } else {
      var _ =
          memory
              .fenceAllBut(sender.getNode(), sender.getIncarnation())
              .thenRun(() -> services.handle(request, responder));
    }
  }

  /** Tickets are random, so a caller can name only its own connections. */
  private void admitLane(Request request, RpcResponder responder) {
    LaneCall lane = request.getLane();
    Sender sender = request.getSender();
    boolean lasts =
        request.getReadOnly()
            ? memory.honours(lane.getTicket())
            : memory.assign(lane.getTicket(), sender.getNode(), sender.getIncarnation());
    boolean isNew = lane.getTicket() != request.getTicket() && !lane.hasKey();
    boolean tied =
        lasts && isNew && lanes.tryAdd(request.getTicket(), lane.getTicket(), lane.getMayRefuse());
    // Asked again, because a fence of the sender may have come before the lane was assigned.
    if (!lasts || !memory.honours(request.getTicket())) {
      responder.reply(ErrorReplies.fenced());
      return;
    }
    LaneReply.Builder answer =
        LaneReply.newBuilder().setOwnKeys(memory.hasOwnKeys(lane.getTicket())).setTied(tied);
    MemoryAlias alias = lane.hasKey() ? memory.alias(lane.getTicket(), lane.getKey()) : null;
    if (alias != null) {
      answer
          .getAliasBuilder()
          .setAddress(alias.address())
          .setLength(alias.length())
          .setLaneAddress(alias.laneAddress())
          .setLaneKey(alias.laneKey());
    }
    var _ =
        CompletableFuture.allOf(
                lane.getFenceList().stream()
                    .map(memory::fence)
                    .toArray(CompletableFuture<?>[]::new))
            .thenRun(() -> responder.reply(Reply.newBuilder().setLane(answer).build()));
  }

  private record Ticketed(RpcResponder caller, CallGate gate, long ticket) implements RpcResponder {
    @Override
    public void reply(Reply reply) {
      caller.reply(reply);
    }

    @Override
    public long attachPayload(int bytes) {
      return caller.attachPayload(bytes);
    }

    @Override
    public boolean isToReadOnlyHost() {
      return caller.isToReadOnlyHost();
    }

    @Override
    public boolean isFenced() {
      return !gate.memory.honours(ticket);
    }

    @Override
    public BooleanSupplier connectionEnd() {
      return new ConnectionEnd(gate.lanes, ticket);
    }
  }

  private record ConnectionEnd(AcceptedLanes lanes, long ticket) implements BooleanSupplier {
    @Override
    public boolean getAsBoolean() {
      return lanes.hasEnded(ticket);
    }
  }
}
