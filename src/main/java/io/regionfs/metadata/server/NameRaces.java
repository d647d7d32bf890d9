package io.regionfs.metadata.server;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.proto.LookupQuery;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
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

  private final Namespace names;

  /** For each name: completes when the command in progress has its outcome. */
  private final Map<ChangedName, CompletableFuture<Void>> proposed = new HashMap<>();

  NameRaces(Namespace names) {
    this.names = names;
  }

  /** The end of the present turn; null if no command has one. */
  @Nullable CompletableFuture<Void> turnFor(ChangedName name) {
    return proposed.get(name);
  }

  void beginTurn(ChangedName name) {
    proposed.put(name, new CompletableFuture<>());
  }

  void endTurn(ChangedName name) {
    Objects.requireNonNull(proposed.remove(name)).complete(null);
  }

  /** Whether the reply may be one of this class. */
  static boolean isLoss(Reply reply) {
    return reply.getErrno() == Errno.EEXIST.code() || reply.getErrno() == Errno.ENOENT.code();
  }

  /** Null unless the command has certainly lost the name. */
  @Nullable Reply refusal(CommandDescription command, ChangedName name) {
    boolean exists = names.numberOf(name) != 0;
    if (exists != command.makesInode()
        || command.operation().hasForwarded()
        || command.directories().stream().anyMatch(names.inodes().delegations()::isDelegated)) {
      return null;
    }
    if (exists) {
      return TAKEN;
    }
    Reply source = lookUp(name);
    // A bad name has its own error.
    int target = command.target() == null ? 0 : lookUp(command.target()).getErrno();
    return source.getErrno() == Errno.ENOENT.code() && (target == 0 || target == source.getErrno())
        ? source
        : null;
  }

  private Reply lookUp(ChangedName name) {
    var lookup = LookupQuery.newBuilder().setParent(name.directory()).setName(name.name());
    return names.query(Query.newBuilder().setLookup(lookup).build());
  }
}
