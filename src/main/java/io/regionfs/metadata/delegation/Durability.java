package io.regionfs.metadata.delegation;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.state.DelegatedNamespace;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides where a command has to be before it returns. <em>A change is at a second place, unless it
 * lies in {@link ReservedTrees}.</em> So the service can free all else when this node's lease ends.
 * The second place is the {@link ReplicatedJournal}, or else the service's log. A part of the
 * {@link DelegationState}.
 */
final class Durability {
  enum Place {
    THIS_HOST,
    BACKUPS,
    LOG
  }

  private final JournalState journal;

  /** Whether the cluster has no other node, living or away. */
  private boolean alone;

  /** Whether the next renewal may be older than the join of a second node. */
  private boolean renewalMayBeOld;

  /** The last change that needs a second place. No later change may return before it is there. */
  private JournalState.Position lastShared;

  /** The last change of who can reach bytes that would outlive this host and its backups. */
  private JournalState.Position lastOfAccess;

  /** The last link that the service may refuse. No later change may return before its commit. */
  private JournalState.Position lastInDoubt;

  Durability(JournalState journal) {
    this.journal = journal;
    this.lastShared = journal.position();
    this.lastOfAccess = lastShared;
    this.lastInDoubt = lastShared;
  }

  /** Whether a program would miss the command. */
  static boolean isChange(CommandDescription command) {
    return !command.is(Trait.LEASE_BOUND) && !command.operation().hasRequestAllowance();
  }

  void onRenewed(DelegatedNamespace names, boolean saysAlone) {
    boolean nowAlone = saysAlone && !renewalMayBeOld;
    renewalMayBeOld = false;
    if (alone != nowAlone) {
      alone = nowAlone;
      giveUpShared(names);
    }
  }

  /**
   * Another node may be joining. The next batch tells the service that not everything is reserved.
   */
  void doubtAlone() {
    alone = false;
    renewalMayBeOld = true;
    var _ = journal.reserved.giveUp(ReservedTrees.EVERYTHING);
  }

  /** To be called when trees may have stopped being private. */
  void giveUpShared(DelegatedNamespace names) {
    journal.reserved.keepOnly(
        top -> top == Delegations.EVERYTHING ? alone : names.privateInodes().contains(top));
  }

  /**
   * To be called before a command puts into its directories what other hosts may store.
   *
   * @return whether no reserved tree contains them
   */
  boolean giveUpTreesAround(DelegatedNamespace names, CommandDescription command) {
    if (alone || journal.reserved.isEmpty()) {
      return true;
    }
    // A return may have cut the way up to a tree that is still reserved.
    boolean free = !journal.returnsAny();
    for (long directory : command.directories()) {
      free &= journal.reserved.giveUp(names.wayUp(directory));
    }
    return free;
  }

  /** The trees that a command changes; null if it reaches beyond private trees. */
  @Nullable List<Long> treesOf(
      DelegatedNamespace names, CommandDescription command, List<Long> footprint) {
    if (!command.is(Trait.LEASE_BOUND)) {
      footprint.forEach(inode -> names.privateInodes().onUse(names.directoryOf(inode)));
    }
    return alone && names.backups().ofNewFile(command.operation()) == 0
        ? ReservedTrees.EVERYTHING
        : names.privateInodes().treesOf(command, footprint);
  }

  /** Whether the inode stays with this node although its lease may have ended. */
  boolean isReserved(DelegatedNamespace names, long inode) {
    return areReserved(
        alone ? ReservedTrees.EVERYTHING : List.of(names.privateInodes().treeOf(inode)));
  }

  boolean areReserved(@Nullable List<Long> trees) {
    return trees != null && journal.isActive() && journal.reserved.containsAll(trees);
  }

  /**
   * The command has been applied, and is the last in the journal.
   *
   * @param trees as {@link #treesOf} has said before
   */
  Place onApplied(
      DelegatedNamespace names,
      CommandDescription command,
      Reply reply,
      List<Long> footprint,
      @Nullable List<Long> trees) {
    if (reply.getErrno() != 0 || !isChange(command)) {
      // a close must not free the bytes of a file that may return
      boolean frees =
          reply.getRemoval().getDeadInode() != 0 || reply.getRemovals().getRemovalsCount() > 0;
      return frees ? placeBehindShared() : Place.THIS_HOST;
    }
    if (namesTooLate(command.operation(), reply)) {
      lastInDoubt = journal.position();
    }
    if (trees != null && areReserved(trees)) {
      journal.reserved.onCommand(trees, journal.position().number());
      journal.replicated.endIfUnused();
    } else {
      lastShared = journal.position();
      journal.replicated.onUse();
      if (precedesDistantWrite(names, command, footprint)) {
        return Place.LOG;
      }
    }
    return DistantFiles.isMade(command, reply, names.node()) || journal.isPending(lastInDoubt)
        ? Place.LOG
        : placeBehindShared();
  }

  private Place placeBehindShared() {
    if (journal.isSecured(lastShared)) {
      return Place.THIS_HOST;
    }
    return journal.replicated.protectsCommands() ? Place.BACKUPS : Place.LOG;
  }

  /** Bytes at a third host must not outlive an earlier change of their file's mode or name. */
  private boolean precedesDistantWrite(
      DelegatedNamespace names, CommandDescription command, List<Long> footprint) {
    boolean written = false;
    for (long file : footprint) {
      if (names.hasBytesBeyond(file, journal.replicated.hosts())) {
        lastOfAccess = command.is(Trait.CHANGES_ACCESS) ? journal.position() : lastOfAccess;
        written |= names.isWritten(file);
      }
    }
    return written && journal.isPending(lastOfAccess);
  }

  /** The end of the lease frees an unnamed file, if the service has it without its first name. */
  private boolean namesTooLate(Operation operation, Reply reply) {
    return operation.hasLink()
        && reply.getAttributes().getLinks() == 1
        && !(journal.replicated.hosts().isEmpty()
            && journal.sendsAtOnce(operation.getLink().getInode()));
  }
}
