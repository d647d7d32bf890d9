package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.AllowanceService.Allowance;
import io.regionfs.metadata.JournalBackups.Session;
import io.regionfs.metadata.delegation.AllowanceLedger.Account;
import io.regionfs.metadata.delegation.AllowanceLedger.Amount;
import io.regionfs.metadata.delegation.JournalState.Position;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Forwarded;
import io.regionfs.proto.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a thread has to do after its event, without the lock. */
sealed interface NextAction {
  /** Nothing is left to do on this node. A command or a query goes to the service. */
  NextAction NONE = new None();

  NextAction WAIT = new Wait(Long.MAX_VALUE);

  // ---- after these, the thread brings its event again

  /** Waits until the state has changed. */
  record Wait(long mostNanos) implements NextAction {}

  record Acquire(AcquireInodes request) implements NextAction {}

  /** Has the kernel drop the inodes that leave: the wanted ones, and the files in them. */
  record Return(List<Long> wanted, List<InodeId> leaving) implements NextAction {}

  record OpenBackups(int hosts) implements NextAction {}

  /** Waits for the answer to the batch that asks for an allowance. */
  record AwaitRoom(Account account, Amount amount, long batch) implements NextAction {}

  // ---- these end a call

  record None() implements NextAction {}

  /** The service decides, when it has these commands. */
  record BehindJournal(Position position) implements NextAction {}

  /** The same for a command that changes directories which stay here. */
  record Forward(Forwarded command, Position position) implements NextAction {}

  record Answered(Reply reply) implements NextAction {}

  /**
   * @param safe whether the reply need not wait for the commit, unless the transfer fails
   * @param newInode the inode that the command has made; 0: none
   */
  record Applied(
      Reply reply, Position position, boolean safe, @Nullable Transfer transfer, long newInode)
      implements NextAction {}

  /**
   * @param charge the command that takes the memory from a quota, if one limits it
   */
  record Allowed(Allowance allowance, @Nullable Applied charge) implements NextAction {}

  /**
   * The journal's backups have to get what was added to the session.
   *
   * @param made the file with backups that the command has made
   * @param optional whether the command may be lost with this host
   */
  record Transfer(Session session, @Nullable Attributes made, boolean optional) {}
}
