package io.regionfs.metadata.delegation;

import io.regionfs.metadata.AllowanceService.Allowance;
import io.regionfs.metadata.delegation.AllowanceLedger.Account;
import io.regionfs.metadata.delegation.AllowanceLedger.Amount;
import io.regionfs.metadata.state.DelegatedNamespace;
import io.regionfs.metadata.state.records.QuotaScope;
import io.regionfs.proto.Operation;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SetAttributes;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps commands in delegated directories within quotas. A new inode, and the memory of a small
 * file, are taken from an allowance of this node ({@link AllowanceLedger}). If the node cannot get
 * one, the service decides, so only the service ever answers EDQUOT.
 *
 * <p>A part of the {@link DelegationState}.
 */
final class LocalQuotas {
  /** For a larger file the service gives memory ahead, which needs fewer commands. */
  private static final long SMALL_FILE_BYTES = 1 << 20;

  private static final Amount ONE_INODE = new Amount(1, 0);

  private final JournalState journal;
  private final AllowanceLedger ledger;
  private Set<Integer> limitedUsers = Set.of();
  private long version;

  LocalQuotas(JournalState journal) {
    this.journal = journal;
    this.ledger = journal.ledger;
  }

  void onChanged(long newVersion, Set<Integer> users) {
    version = newVersion;
    limitedUsers = users;
  }

  /** Null if no quota applies. */
  private @Nullable QuotaScope limiting(@Nullable QuotaScope scope) {
    if (scope == null || limitedUsers.contains(scope.user())) {
      return scope;
    }
    return scope.nearest() == 0 ? null : new QuotaScope(scope.nearest(), 0);
  }

  // ---- inodes

  /** Whether an inode goes to a user with a quota. Only the service knows what counts for it. */
  boolean needsService(DelegatedNamespace names, Operation operation) {
    SetAttributes change = operation.getSetAttributes();
    if (!change.hasUid() || !limitedUsers.contains(change.getUid())) {
      return false;
    }
    QuotaScope now = names.scopeOf(change.getInode());
    return now == null || now.user() != change.getUid();
  }

  private @Nullable QuotaScope scopeOfNew(DelegatedNamespace names, Operation operation) {
    return operation.hasCreate() ? limiting(names.scopeOf(operation.getCreate())) : null;
  }

  /** Whether the operation makes no inode under a quota, or this node has an allowance for it. */
  boolean hasRoomFor(DelegatedNamespace names, Operation operation) {
    QuotaScope scope = scopeOfNew(names, operation);
    Account account = scope == null ? null : ledger.find(scope);
    return scope == null || (account != null && account.has(ONE_INODE));
  }

  /** For a command without room. Null if no allowance can be asked for. */
  @Nullable NextAction askRoomFor(DelegatedNamespace names, Operation operation) {
    return ask(Objects.requireNonNull(scopeOfNew(names, operation)), ONE_INODE);
  }

  /** To be called for a command that {@link #hasRoomFor}, before it is added to the queue. */
  void charge(DelegatedNamespace names, Operation operation) {
    QuotaScope scope = scopeOfNew(names, operation);
    if (scope != null) {
      ledger.take(Objects.requireNonNull(ledger.find(scope)), ONE_INODE, journal.nextCommand());
    }
  }

  private @Nullable NextAction ask(QuotaScope scope, Amount amount) {
    Account account = ledger.open(scope);
    if (account == null) {
      return null;
    }
    account.onWait(amount);
    return new NextAction.AwaitRoom(account, amount, ledger.demand());
  }

  // ---- memory

  boolean isLimited(DelegatedNamespace names, long file) {
    QuotaScope scope = limiting(names.scopeOf(file));
    Account account = scope == null ? null : current(scope);
    return account != null && account.limitsBytes();
  }

  /** Null if the service has said nothing of this scope since the quotas changed. */
  private @Nullable Account current(QuotaScope scope) {
    Account account = ledger.find(scope);
    return account != null && account.version() >= version ? account : null;
  }

  /**
   * The home of a file here asks for memory.
   *
   * @param charge applies the request as a command
   */
  NextAction onRequest(
      DelegatedNamespace names,
      RequestAllowance request,
      Caller caller,
      Supplier<NextAction.Applied> charge) {
    if (caller.refusedRoom) {
      return new NextAction.BehindJournal(journal.position());
    }
    QuotaScope scope = limiting(names.scopeOf(request.getInode()));
    Account account = scope == null ? null : current(scope);
    if (scope == null || (account != null && !account.limitsBytes())) {
      return new NextAction.Allowed(new Allowance(0, true, version, false), null);
    }
    if (journal.isSuspended() || journal.isFull(false)) {
      return NextAction.WAIT;
    }
    Amount more = new Amount(0, request.getLeast() - request.getHeld());
    boolean small = more.bytes() == 0 || request.getLeast() <= SMALL_FILE_BYTES;
    if (small && account != null && account.has(more) && journal.isActive()) {
      ledger.take(account, more, journal.nextCommand());
      Allowance granted = new Allowance(request.getLeast(), false, account.version(), false);
      return new NextAction.Allowed(granted, charge.get());
    }
    NextAction ask = small ? ask(scope, more) : null;
    return ask != null ? ask : new NextAction.BehindJournal(journal.position());
  }
}
