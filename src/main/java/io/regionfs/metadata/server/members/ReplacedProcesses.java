package io.regionfs.metadata.server.members;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.Membership;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import org.jspecify.annotations.Nullable;

/**
 * Fences a process after another one has joined as its node. Otherwise it could renew or end the
 * other's lease, close its files and return its directories.
 */
public final class ReplacedProcesses {
  private ReplacedProcesses() {}

  /** The reply that refuses a request; null: its sender is not known to be replaced. */
  public static @Nullable Reply refusal(Namespace names, Request request) {
    int node = sendingNode(request);
    if (node == 0) {
      return null;
    }
    Nodes.Member member = names.nodes().find(node);
    return member == null
            || member.identity().getIncarnation() == request.getSender().getIncarnation()
        ? null
        : FixedReplies.refusal(Errno.ENOTCONN, Nodes.replacedBy(member.identity()));
  }

  /** Older nodes name no sender. A join is checked by {@link NodeAdmission} and {@link Nodes}. */
  private static int sendingNode(Request request) {
    Membership membership = request.getMembership();
    return switch (membership.getMembershipCase()) {
      case JOIN -> 0;
      case RENEW -> membership.getRenew().getNode();
      case LEAVE -> membership.getLeave();
      case RESTARTING, MEMBERSHIP_NOT_SET -> request.getSender().getNode();
    };
  }
}
