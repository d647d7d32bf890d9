package io.regionfs.metadata.delegation;

import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.state.records.QuotaScope;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.HostAllowanceList;
import io.regionfs.proto.QuotaAmount;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * This node's account of the room that quotas reserve for it: what is still available, and what
 * commands have taken that the service has not committed. Each batch of commands states the sum of
 * both, and asks for more. Not safe for use by several threads.
 */
final class AllowanceLedger {
  /** So many accounts fit into a message beside a batch. */
  private static final int MOST_ACCOUNTS = 64;

  /** Enough for the commands of several batches. */
  private static final Amount AHEAD = new Amount(10_000, 64 << 20);

  /** An allowance that was not used for this time is returned. */
  private static final long UNUSED_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** After a recall, the node asks only for what it needs during this time. */
  private static final long RECALLED_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Environment environment;
  private final Map<QuotaScope, Account> accounts = new LinkedHashMap<>();
  private final ArrayDeque<Charge> charges = new ArrayDeque<>();

  /** How many batches were begun, answered, and have to be answered. */
  private long begun;

  private long answered;
  private long demanded;

  private boolean reserved;

  /** Inodes and bytes. */
  record Amount(long inodes, long bytes) {
    static final Amount NONE = new Amount(0, 0);

    static Amount of(QuotaAmount amount) {
      return new Amount(amount.getInodes(), amount.getBytes());
    }

    Amount plus(Amount other) {
      return new Amount(inodes + other.inodes, bytes + other.bytes);
    }

    Amount minus(Amount other) {
      return new Amount(inodes - other.inodes, bytes - other.bytes);
    }

    boolean covers(Amount other) {
      return inodes >= other.inodes && bytes >= other.bytes;
    }

    QuotaAmount message() {
      return QuotaAmount.newBuilder().setInodes(inodes).setBytes(bytes).build();
    }
  }

  /** What the command with this number has taken. */
  private record Charge(long number, Account account, Amount amount) {}

  /** The allowance for the files of one scope. */
  final class Account {
    private Amount available = Amount.NONE;

    /** By commands that are in no batch yet. */
    private Amount taken = Amount.NONE;

    /** By waiting threads. */
    private Amount needed = Amount.NONE;

    private int waiting;
    private long used;
    private long aheadFrom;

    private Account(long now) {
      used = now;
      aheadFrom = now;
    }

    /** What the batch in progress says; null: nothing, or the answer must not be used. */
    private @Nullable HostAllowance stated;

    private boolean refused;

    /** Whether the last recall followed a refusal, and so was probably for this node itself. */
    private boolean ranOut;

    private boolean limitsBytes;

    /** The quotas of which {@link #limitsBytes} is true; −1: none. */
    private long version = -1;

    boolean has(Amount amount) {
      return available.covers(amount);
    }

    boolean limitsBytes() {
      return limitsBytes;
    }

    long version() {
      return version;
    }

    /** A thread waits for so much, until it calls {@link #onWaitEnded}. */
    void onWait(Amount amount) {
      needed = needed.plus(amount);
      waiting++;
    }

    /** Returns false if the service had too little room for the last request. */
    boolean onWaitEnded(Amount amount) {
      needed = needed.minus(amount);
      waiting--;
      used = environment.nanos();
      return !refused;
    }

    private boolean isEmpty() {
      return waiting == 0 && available.plus(taken).equals(Amount.NONE);
    }

    private void giveUp() {
      available = Amount.NONE;
      stated = null;
    }
  }

  AllowanceLedger(Environment environment) {
    this.environment = environment;
  }

  @Nullable Account find(QuotaScope scope) {
    return accounts.get(scope);
  }

  /** Null if the node works under too many quotas at once. */
  @Nullable Account open(QuotaScope scope) {
    if (accounts.size() == MOST_ACCOUNTS && !accounts.containsKey(scope)) {
      accounts.values().removeIf(account -> account.isEmpty() && account.stated == null);
      if (accounts.size() == MOST_ACCOUNTS) {
        return null;
      }
    }
    return accounts.computeIfAbsent(scope, _ -> new Account(environment.nanos()));
  }

  /** The command with this number uses a part of an allowance. */
  void take(Account account, Amount amount, long number) {
    account.available = account.available.minus(amount);
    account.taken = account.taken.plus(amount);
    account.used = environment.nanos();
    charges.add(new Charge(number, account, amount));
  }

  /** Gives up what is available of an allowance. The next batch tells the service. */
  void recalled(QuotaScope scope) {
    Account account = accounts.get(scope);
    if (account != null) {
      account.giveUp();
      account.aheadFrom = environment.nanos() + RECALLED_NANOS;
      account.ranOut = account.refused;
    }
  }

  /** Files may have been evicted, so accounts that had run out ask ahead again at once. */
  void onRoomMade() {
    for (Account account : accounts.values()) {
      if (account.ranOut) {
        account.aheadFrom = environment.nanos();
      }
    }
  }

  /** The service may have ended all allowances, because the node's lease has. */
  void giveUpAll() {
    accounts.values().forEach(Account::giveUp);
  }

  /** The journal has ended, and its commands with it. */
  void clear() {
    giveUpAll();
    accounts.clear();
    charges.clear();
    reserved = false;
    begun = Math.max(begun, demanded);
    answered = begun;
  }

  /** Whether the service may reserve something for this node. */
  boolean isReserved() {
    return reserved;
  }

  // ---- batches

  /** Asks for another batch, also without commands. Returns its number. */
  long demand() {
    demanded = begun + 1;
    return demanded;
  }

  /** As {@link #demand}; if nothing is reserved, a batch that is answered already. */
  long demandIfReserved() {
    return reserved ? demand() : answered;
  }

  boolean isAnswered(long batch) {
    return answered >= batch;
  }

  /** Whether somebody waits for another batch. */
  boolean isDue() {
    return demanded > begun;
  }

  /** Adds to a batch what the node keeps after the batch's commands, and what it asks for. */
  void state(Delegated.Builder batch) {
    begun++;
    long end = batch.getFirst() + batch.getCommandsCount();
    while (!charges.isEmpty() && charges.element().number < end) {
      Charge charge = charges.remove();
      charge.account.taken = charge.account.taken.minus(charge.amount);
    }
    if (reserved) {
      batch.setAllowances(HostAllowanceList.getDefaultInstance());
    }
    long now = environment.nanos();
    accounts.forEach((scope, account) -> {
      boolean inUse =
          !batch.getIdle() && (account.waiting > 0 || now - account.used < UNUSED_NANOS);
      if (!inUse) {
        account.giveUp();
      }
      if (inUse || !account.isEmpty()) {
        account.stated = request(scope, account, inUse && now - account.aheadFrom >= 0);
        batch.getAllowancesBuilder().addAllowances(account.stated);
      }
    });
    reserved |= batch.hasAllowances();
  }

  private static HostAllowance request(QuotaScope scope, Account account, boolean ahead) {
    return scope
        .allowance()
        .setReserved(account.taken.plus(account.available).message())
        .setLeast(account.taken.plus(account.needed).message())
        .setMost((ahead ? account.taken.plus(AHEAD) : Amount.NONE).message())
        .build();
  }

  /** The service has committed the batch. */
  void answered(HostAllowanceList answer) {
    answered = begun;
    reserved = answer.getAllowancesCount() > 0;
    accounts.values().forEach(account -> account.refused = account.stated != null);
    for (HostAllowance granted : answer.getAllowancesList()) {
      Account account = accounts.get(QuotaScope.of(granted));
      if (account != null && account.stated != null) {
        Amount now = Amount.of(granted.getReserved());
        account.available =
            account.available.plus(now.minus(Amount.of(account.stated.getReserved())));
        account.refused = !now.covers(Amount.of(account.stated.getLeast()));
        account.limitsBytes = granted.getLimitsBytes();
        account.version = answer.getQuotasVersion();
      }
    }
    accounts.values().forEach(account -> account.stated = null);
  }

  void checkInvariants() {
    assert answered <= begun : "a batch is answered that was not sent";
    accounts.forEach((scope, account) -> {
      Amount charged = Amount.NONE;
      for (Charge charge : charges) {
        charged = charge.account == account ? charged.plus(charge.amount) : charged;
      }
      assert account.taken.equals(charged)
          : scope + " counts " + account.taken + " for commands with " + charged;
      assert account.has(Amount.NONE) : scope + " is overdrawn: " + account.available;
      assert reserved || account.available.equals(Amount.NONE)
          : scope + " has room that the service does not reserve";
      assert account.waiting > 0 || account.needed.equals(Amount.NONE)
          : scope + " asks for room that nobody needs";
    });
  }
}
