package io.regionfs.metaserver;

import com.google.protobuf.ByteString;
import io.regionfs.metaserver.state.FixedReplies;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.proto.Create;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Rename;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Refuses without the log the commands that have lost a race for a name, for one term. Commands
 * that need the same name take turns, so a loser finds the winner's change in the state.
 *
 * <p>Only a first attempt is refused in this way. Of a repeated command, another attempt may still
 * be on its way, and only the log gives both the same reply.
 */
final class NameRaces {
  private static final Reply TAKEN = FixedReplies.refusal(Errno.EEXIST, "the name exists");

  private final Replica replica;
  private final Proposals proposals;

  /** For each name: completes when the command in progress has its outcome. */
  private final Map<Place, CompletableFuture<Void>> proposed = new HashMap<>();

  private record Place(long parent, ByteString name) {}

  NameRaces(Replica replica, Proposals proposals) {
    this.replica = replica;
    this.proposals = proposals;
  }

  /** Fails as the proposal does. */
  CompletableFuture<Reply> decide(Request request, Supplier<CompletableFuture<Reply>> proposal) {
    Place name = request.getFirstAttempt() ? neededBy(request.getOperation()) : null;
    return name == null ? proposal.get() : decide(request, name, proposal, false);
  }

  /**
   * @param current whether a barrier has passed since the command arrived
   */
  private CompletableFuture<Reply> decide(
      Request request, Place name, Supplier<CompletableFuture<Reply>> proposal, boolean current) {
    CompletableFuture<Void> rival = proposed.get(name);
    if (rival != null) {
      return rival.thenCompose(over -> decide(request, name, proposal, current));
    }
    Reply lost = replica.<@Nullable Reply>read(names -> refusal(names, request, name));
    if (lost != null) {
      return current
          ? CompletableFuture.completedFuture(lost)
          : proposals.barrier().thenCompose(passed -> decide(request, name, proposal, true));
    }
    CompletableFuture<Void> over = new CompletableFuture<>();
    proposed.put(name, over);
    return Term.attempt(proposal)
        .whenComplete(
            (reply, failure) -> {
              proposed.remove(name);
              over.complete(null);
            });
  }

  /** Whether the reply may be one of this class. */
  static boolean isLoss(Reply reply) {
    return reply.getErrno() == Errno.EEXIST.code() || reply.getErrno() == Errno.ENOENT.code();
  }

  private static @Nullable Place neededBy(Operation operation) {
    Create create = operation.getCreate();
    Rename rename = operation.getRename();
    return switch (operation.getOperationCase()) {
      case CREATE -> create.getUnnamed() ? null : new Place(create.getParent(), create.getName());
      case REMOVE -> new Place(operation.getRemove().getParent(), operation.getRemove().getName());
      case RENAME ->
          rename.getFlags() != 0 ? null : new Place(rename.getOldParent(), rename.getOldName());
      default -> null;
    };
  }

  private static @Nullable Reply refusal(Namespace names, Request request, Place name) {
    if (request.getOperation().hasForwarded()
        || names.inodes().delegations().isDelegated(name.parent)
        || names.answered(request.getClientId(), request.getSequence()) != null) {
      return null;
    }
    Reply found = names.query(Grants.lookup(name.parent, name.name));
    if (request.getOperation().hasCreate()) {
      return found.getErrno() == 0 ? TAKEN : null;
    }
    if (found.getErrno() != Errno.ENOENT.code()) {
      return null;
    }
    Rename rename = request.getOperation().getRename();
    int target = names.query(Grants.lookup(rename.getNewParent(), rename.getNewName())).getErrno();
    boolean sure = // a bad target has its own error, and only its holder may know it
        (target == 0 || target == Errno.ENOENT.code())
            && !names.inodes().delegations().isDelegated(rename.getNewParent());
    return sure ? found : null;
  }
}
