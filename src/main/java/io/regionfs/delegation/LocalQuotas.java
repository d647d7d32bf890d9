package io.regionfs.delegation;

import io.regionfs.delegation.AllowanceLedger.Account;
import io.regionfs.delegation.AllowanceLedger.Amount;
import io.regionfs.meta.AllowanceService.Allowance;
import io.regionfs.meta.DelegatedQuotas;
import io.regionfs.metaserver.state.DelegatedNamespace;
import io.regionfs.metaserver.state.QuotaScope;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.Operation;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SetAttributes;
import io.regionfs.threads.Environment;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps commands in delegated directories within quotas. A new inode, and the memory of a small
 * file, are taken from an allowance of this node ({@link AllowanceLedger}). If the node cannot get
 * one, the service decides, so only the service ever answers EDQUOT.
 *
 * <p>The public methods take the lock of the {@link CommandSender}; callers of the others hold it.
 * Methods that wait release it.
 */
@SuppressWarnings("GuardedBy") // see above
final class LocalQuotas implements DelegatedQuotas {
  /** For a larger file the service gives memory ahead, which needs fewer commands. */
  private static final long SMALL_FILE_BYTES = 1 << 20;

  /** The threads of a home must not wait long for the service. They try again. */
  private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);

  private static final Amount ONE_INODE = new Amount(1, 0);

  private final Environment environment;
  private final CommandSender sender;
  private final AllowanceLedger ledger;
  private final Host host;
  private Set<Integer> limitedUsers = Set.of();
  private long version;

  /** The delegated directories. */
  interface Host {
    DelegatedNamespace names();

    /** Whether the service has not committed the return of this inode yet. */
    boolean isReturning(long inode);

    /** Carries out a command. */
    void run(Operation operation, long start);
  }

  LocalQuotas(Environment environment, CommandSender sender, Host host) {
    this.environment = environment;
    this.sender = sender;
    this.ledger = sender.ledger();
    this.host = host;
  }

  @Override
  public void changed(long newVersion, Set<Integer> users) {
    sender.lock.lock();
    try {
      version = newVersion;
      limitedUsers = users;
    } finally {
      sender.lock.unlock();
    }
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
  boolean needsService(Operation operation) {
    SetAttributes change = operation.getSetAttributes();
    if (!change.hasUid() || !limitedUsers.contains(change.getUid())) {
      return false;
    }
    QuotaScope now = host.names().scopeOf(change.getInode());
    return now == null || now.user() != change.getUid();
  }

  private @Nullable QuotaScope scopeOfNew(Operation operation) {
    return operation.hasCreate() ? limiting(host.names().scopeOf(operation.getCreate())) : null;
  }

  /** Whether the operation makes no inode under a quota, or this node has an allowance for it. */
  boolean hasRoomFor(Operation operation) {
    QuotaScope scope = scopeOfNew(operation);
    Account account = scope == null ? null : ledger.find(scope);
    return scope == null || (account != null && account.has(ONE_INODE));
  }

  /** Waits for an allowance. Returns false if the service has none. */
  boolean askRoomFor(Operation operation, long start) {
    QuotaScope scope = scopeOfNew(operation);
    return scope == null || ask(scope, ONE_INODE, () -> sender.await(start));
  }

  /** To be called for a command that {@link #hasRoomFor}, before it is added to the queue. */
  void charge(Operation operation) {
    QuotaScope scope = scopeOfNew(operation);
    if (scope != null) {
      ledger.take(Objects.requireNonNull(ledger.find(scope)), ONE_INODE, sender.nextCommand());
    }
  }

  private boolean ask(QuotaScope scope, Amount amount, Runnable await) {
    Account account = ledger.open(scope);
    if (account == null) {
      return false;
    }
    account.startWaiting(amount);
    try {
      awaitBatch(await);
    } finally {
      account.stopWaiting(amount);
    }
    return !account.isRefused();
  }

  private void awaitBatch(Runnable await) {
    long batch = ledger.demand();
    while (!ledger.isAnswered(batch)) {
      await.run();
    }
  }

  // ---- memory

  @Override
  public boolean isLimited(InodeId file) {
    sender.lock.lock();
    try {
      QuotaScope scope = limiting(host.names().scopeOf(file.value()));
      Account account = scope == null ? null : current(scope);
      return account != null && account.limitsBytes();
    } finally {
      sender.lock.unlock();
    }
  }

  /** Null if the service has said nothing of this scope since the quotas changed. */
  private @Nullable Account current(QuotaScope scope) {
    Account account = ledger.find(scope);
    return account != null && account.version() >= version ? account : null;
  }

  @Override
  public @Nullable Allowance allow(RequestAllowance request) {
    sender.lock();
    try {
      return decide(request);
    } finally {
      sender.lock.unlock();
    }
  }

  private @Nullable Allowance decide(RequestAllowance request) {
    long start = environment.nanos();
    Runnable await = () -> awaitBriefly(start);
    Amount more = new Amount(0, request.getLeast() - request.getHeld());
    boolean small = more.bytes() == 0 || request.getLeast() <= SMALL_FILE_BYTES;
    while (host.names().knows(request.getInode())) {
      QuotaScope scope = limiting(host.names().scopeOf(request.getInode()));
      Account account = scope == null ? null : current(scope);
      if (scope == null || (account != null && !account.limitsBytes())) {
        return new Allowance(0, true, version, false);
      }
      if (sender.isSuspended() || sender.isFull(false)) {
        await.run();
      } else if (small && account != null && account.has(more) && sender.isActive()) {
        ledger.take(account, more, sender.nextCommand());
        host.run(Operation.newBuilder().setRequestAllowance(request).build(), start);
        return new Allowance(request.getLeast(), false, account.version(), false);
      } else if (!small || !ask(scope, more, await)) {
        awaitCommands(await);
        return null;
      }
    }
    if (host.isReturning(request.getInode())) {
      awaitCommands(await);
    }
    return null;
  }

  private void awaitCommands(Runnable await) {
    long last = sender.nextCommand() - 1;
    long journal = sender.journalId();
    while (journal == sender.journalId() && !sender.isCommitted(last)) {
      await.run();
    }
  }

  private void awaitBriefly(long start) {
    long left = TIMEOUT_NANOS - (environment.nanos() - start);
    if (left <= 0) {
      throw new FsException(
          Errno.ETIMEDOUT, "the metadata service has not committed this node's commands");
    }
    sender.await(start, left);
  }

  @Override
  public void returnAllowances(List<HostAllowance> allowances) {
    long start = environment.nanos();
    Runnable await = () -> awaitBriefly(start);
    sender.lock();
    try {
      allowances.forEach(allowance -> ledger.recalled(QuotaScope.of(allowance)));
      awaitCommands(await);
      if (!allowances.isEmpty() && ledger.isReserved()) {
        awaitBatch(await);
      }
    } finally {
      sender.lock.unlock();
    }
  }
}
