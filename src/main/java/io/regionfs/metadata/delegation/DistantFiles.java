package io.regionfs.metadata.delegation;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.proto.Removal;
import io.regionfs.proto.RemovalList;
import io.regionfs.proto.Reply;

/**
 * Files in delegated directories whose bytes are at another host. If this host is lost with its
 * backups, the service does not hear of its last commands, but the other host still has the bytes.
 * So the service then asks their homes for their sizes.
 */
final class DistantFiles {
  private DistantFiles() {}

  /**
   * Whether the command makes such a file. Its home must not have bytes of a file that the service
   * never hears of.
   */
  static boolean isMade(CommandDescription command, Reply reply, int node) {
    int home = reply.getAttributes().getHome();
    return command.makesInode() && home != 0 && home != node;
  }

  /**
   * Removes from the reply which of these files are gone. Their homes may free the bytes only when
   * the service has committed that. It tells them.
   */
  static Reply withoutRemovals(Reply reply, int node) {
    if (reply.hasRemoval() && isDistant(reply.getRemoval(), node)) {
      Removal rest = reply.getRemoval().toBuilder().clearDeadInode().clearHome().build();
      return reply.toBuilder().setRemoval(rest).build();
    }
    if (reply.getRemovals().getRemovalsCount() > 0
        && reply.getRemovals().getRemovalsList().stream().anyMatch(one -> isDistant(one, node))) {
      RemovalList.Builder near = RemovalList.newBuilder();
      reply.getRemovals().getRemovalsList().stream()
          .filter(one -> !isDistant(one, node))
          .forEach(near::addRemovals);
      return reply.toBuilder().setRemovals(near).build();
    }
    return reply;
  }

  private static boolean isDistant(Removal removal, int node) {
    return removal.getDeadInode() != 0 && removal.getHome() != node;
  }
}
