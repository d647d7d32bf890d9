package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.DelegatedNamespace;
import io.regionfs.proto.Forwarded;
import io.regionfs.proto.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The delegated directories that a forwarded command is changing at the service. Nothing reads or
 * changes them here until its reply has arrived. A part of the {@link DelegationState}.
 */
final class FrozenDirectories {
  private final Map<Long, Forwarded> commands = new HashMap<>();
  private final JournalState journal;

  FrozenDirectories(JournalState journal) {
    this.journal = journal;
  }

  boolean isEmpty() {
    return commands.isEmpty();
  }

  boolean isAnyWithin(DelegatedNamespace names, List<Long> trees) {
    return !commands.isEmpty()
        && commands.keySet().stream().map(names.privateInodes()::treeOf).anyMatch(trees::contains);
  }

  boolean contains(long inode) {
    return !commands.isEmpty() && commands.containsKey(inode);
  }

  boolean containsAny(List<Long> inodes) {
    return !commands.isEmpty() && inodes.stream().anyMatch(commands::containsKey);
  }

  /** {@link #onOutcome} follows. */
  NextAction freeze(List<Long> directories) {
    Forwarded command =
        Forwarded.newBuilder().setHolder(journal.epoch()).addAllDirectories(directories).build();
    directories.forEach(directory -> commands.put(directory, command));
    return new NextAction.Forward(command, journal.position());
  }

  /**
   * @param reply null: the outcome is not known
   * @return the directories that stay frozen until they are returned, because only the service
   *     knows them now
   */
  List<Long> onOutcome(DelegatedNamespace names, Forwarded command, @Nullable Reply reply) {
    List<Long> unknown = new ArrayList<>();
    for (long directory : command.getDirectoriesList()) {
      if (!command.equals(commands.get(directory))) {
        continue; // returned meanwhile
      }
      if (reply != null && (isRefusal(reply) || names.follow(directory, reply.getForwarded()))) {
        commands.remove(directory);
      } else {
        unknown.add(directory);
      }
    }
    return unknown;
  }

  /** A service that has failed, or has ended the session, may have applied the command. */
  private static boolean isRefusal(Reply reply) {
    return reply.getErrno() != 0
        && reply.getErrno() != Errno.EIO.code()
        && reply.getErrno() != Errno.ESTALE.code();
  }

  /** A command that is still on its way must not change these behind a later delegation. */
  void onReturned(List<Long> inodes) {
    if (containsAny(inodes)) {
      inodes.forEach(commands::remove);
      journal.endEpoch();
    }
  }

  void clear() {
    commands.clear();
  }

  void checkInvariants(DelegatedNamespace names) {
    for (long directory : commands.keySet()) {
      assert names.holds(directory) : "directory " + directory + " is frozen, but not held";
    }
  }
}
