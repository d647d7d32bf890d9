package io.regionfs.metadata.server.members;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.Close;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockRight;
import io.regionfs.proto.Membership;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import org.jspecify.annotations.Nullable;

/**
 * Decides what hosts may ask for that may not change anything. They may read everything, and open,
 * close and lock files. They speak only for themselves and for other read-only hosts.
 */
public final class ReadOnlyHosts {
  private final Namespace names;

  public ReadOnlyHosts(Namespace names) {
    this.names = names;
  }

  /** The reply that refuses a request; null: the service carries it out. */
  public @Nullable Reply refusal(Request request) {
    if (!request.getReadOnly()) {
      return null;
    }
    boolean permitted =
        switch (request.getCallCase()) {
          case PING, QUERY -> true;
          case LOCKS -> isReadOnly(request.getNode());
          case OPERATION -> permits(request.getOperation());
          case MEMBERSHIP -> permits(request.getMembership());
          default -> false;
        };
    return permitted
        ? null
        : FixedReplies.refusal(Errno.EROFS, "this host is a read-only host of the cluster");
  }

  private boolean permits(Operation operation) {
    return switch (operation.getOperationCase()) {
      case OPEN_SESSION, UNREADABLE -> true;
      case OPEN -> !operation.getOpen().getWrite() && isReadOnly(operation.getOpen().getNode());
      case OPEN_FILES -> isReadOnly(operation.getOpenFiles().getNode());
      case CLOSE -> permits(operation.getClose());
      case CLOSE_FILES ->
          operation.getCloseFiles().getClosesList().stream().allMatch(this::permits);
      case TAKE_LOCK_RIGHT -> isReadOnly(operation.getTakeLockRight().getNode());
      case RETURN_LOCK_RIGHT -> permits(operation.getReturnLockRight());
      case LOCK -> isReadOnly(operation.getLock().getNode());
      case CANCEL_LOCK -> isReadOnly(operation.getCancelLock().getNode());
      case END_LOCKS -> isReadOnly(operation.getEndLocks().getNode());
      default -> false;
    };
  }

  private boolean permits(LockRight right) {
    return isReadOnly(right.getNode())
        && right.getHeldList().stream().map(FileLock::getNode).allMatch(this::isReadOnly);
  }

  private boolean permits(Close close) {
    return !close.hasSettled() && !close.hasAtime() && isReadOnly(close.getNode());
  }

  private boolean permits(Membership membership) {
    return switch (membership.getMembershipCase()) {
      case JOIN -> membership.getJoin().getReadOnly();
      case RENEW -> isReadOnly(membership.getRenew().getNode());
      case RESTARTING -> isReadOnly(names.nodes().withKey(membership.getRestarting()));
      case LEAVE -> isReadOnly(membership.getLeave());
      case MEMBERSHIP_NOT_SET -> false;
    };
  }

  private boolean isReadOnly(int node) {
    return isReadOnly(names.nodes().find(node));
  }

  private static boolean isReadOnly(Nodes.@Nullable Member member) {
    return member != null && member.identity().getReadOnly();
  }
}
