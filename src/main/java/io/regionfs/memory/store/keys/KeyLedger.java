package io.regionfs.memory.store.keys;

import io.regionfs.base.threads.Environment;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Knows which keys other hosts may be using, and keeps keys and pinned memory within their limits.
 * A key that is closed while a host uses it ends that host's connection, so only idle keys are
 * evicted. Guarded by {@link Exposures}.
 *
 * <pre>
 * held   hosts keep it for a round. Such keys get most of the limits
 * lent   for one transfer, because no more can be held. That also ends the round
 * idle   nobody has asked for it since its round, or its loan is overdue. Hosts that know no rounds
 *        get such keys
 * </pre>
 */
public final class KeyLedger {
  private static final long MOST_LOAN_BYTES = 256 << 20;
  private static final long SCARCE_NANOS = TimeUnit.MINUTES.toNanos(10);
  private static final long LOAN_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** Includes keys that are about to be registered. */
  private static final class Usage {
    private long bytes;
    private int keys;

    void add(long pinned) {
      bytes += pinned;
      keys++;
    }

    void remove(long pinned) {
      bytes -= pinned;
      keys--;
    }
  }

  private record Loan(long since, List<Exposure> keys) {}

  /** How a key is given out. */
  public enum Term {
    HELD,
    LENT,
    IDLE
  }

  private final Environment environment;
  private final KeyRounds rounds;
  private final long mostBytes;
  private final int mostKeys;
  private final Usage all = new Usage();
  private final Usage heldUsage = new Usage();
  private final Usage lentUsage = new Usage();

  /** With their rounds. The oldest comes first, also in the next two. */
  private final Map<Exposure, Long> held = new LinkedHashMap<>();

  private final Map<Long, Loan> loans = new LinkedHashMap<>();
  private final Set<Exposure> idle = new LinkedHashSet<>();
  private final Set<Exposure> lent = new HashSet<>();

  /** No more is held until {@link #scarceUntil}, because the device has refused memory. */
  private final Usage whileScarce = new Usage();

  private long scarceUntil;

  KeyLedger(Environment environment, KeyRounds rounds, long mostBytes, int mostKeys) {
    this.environment = environment;
    this.rounds = rounds;
    this.mostBytes = mostBytes;
    this.mostKeys = mostKeys;
    this.scarceUntil = environment.nanos();
  }

  long pinnedBytes() {
    return all.bytes;
  }

  int count() {
    return all.keys;
  }

  List<Exposure> keys() {
    return Stream.of(idle, held.keySet(), lent).flatMap(Set::stream).toList();
  }

  /** Gives a key out again. Returns false if it cannot be held. */
  boolean renew(Exposure key, Term term) {
    if (term == Term.IDLE) {
      if (idle.remove(key)) {
        idle.add(key);
      }
      return true;
    }
    if (!(held.containsKey(key) && mayHold(0, 0)) && !makeRoomToHold(key.pinnedBytes())) {
      return false;
    }
    release(key);
    heldUsage.add(key.pinnedBytes());
    held.put(key, rounds.current());
    return true;
  }

  private boolean mayHold(long moreBytes, int moreKeys) {
    long bytes = heldUsage.bytes + moreBytes;
    int keys = heldUsage.keys + moreKeys;
    return environment.nanos() - scarceUntil < 0
        ? bytes <= whileScarce.bytes && keys <= whileScarce.keys
        : bytes <= mostBytes - Math.min(MOST_LOAN_BYTES, mostBytes / 4)
            && keys <= mostKeys - Math.max(1, mostKeys / 16);
  }

  private boolean makeRoomToHold(long bytes) {
    expire();
    boolean fits = mayHold(bytes, 1);
    if (!fits) {
      rounds.advance();
    }
    return fits;
  }

  private void expire() {
    long oldest = rounds.oldestInUse();
    while (!held.isEmpty() && held.values().iterator().next() < oldest) {
      makeIdle(held.keySet().iterator().next());
    }
    while (!loans.isEmpty()
        && environment.nanos() - loans.values().iterator().next().since > LOAN_NANOS) {
      endLoan(loans.keySet().iterator().next()).forEach(this::makeIdle);
    }
  }

  private void makeIdle(Exposure key) {
    release(key);
    idle.add(key);
  }

  /** Returns the loan's number, which no other host can guess. */
  long beginLoan() {
    long number = environment.random().nextLong() | 1;
    loans.put(number, new Loan(environment.nanos(), new ArrayList<>()));
    return number;
  }

  /** Returns its keys that are still open. */
  List<Exposure> endLoan(long number) {
    Loan loan = loans.remove(number);
    return loan == null ? List.of() : loan.keys.stream().filter(lent::contains).toList();
  }

  private boolean isOldest(long loan) {
    return !loans.isEmpty() && loans.keySet().iterator().next() == loan;
  }

  /** The oldest loan may exceed the limits, so that a transfer of any size gets its turn. */
  private boolean mayLend(long bytes, long loan) {
    return isOldest(loan)
        || (loans.containsKey(loan)
            && heldUsage.bytes + lentUsage.bytes + bytes <= mostBytes
            && heldUsage.keys + lentUsage.keys < mostKeys);
  }

  /** Counts a new key if there is room. Then {@link #onRegistered} or {@link #cancel} follows. */
  boolean reserve(long bytes, Term term, long loan) {
    expire();
    if (term == Term.HELD && makeRoomToHold(bytes)) {
      heldUsage.add(bytes);
    } else if (term == Term.LENT && mayLend(bytes, loan)) {
      lentUsage.add(bytes);
    } else if (term != Term.IDLE) {
      return false;
    }
    all.add(bytes);
    return true;
  }

  void cancel(long bytes, Term term) {
    all.remove(bytes);
    if (term != Term.IDLE) {
      (term == Term.HELD ? heldUsage : lentUsage).remove(bytes);
    }
  }

  void onRegistered(Exposure key, Term term, long loan) {
    switch (term) {
      case HELD -> held.put(key, rounds.current());
      case IDLE -> idle.add(key);
      case LENT -> {
        key.withdraw();
        lent.add(key);
        loans
            .computeIfAbsent(loan, overdue -> new Loan(environment.nanos(), new ArrayList<>()))
            .keys
            .add(key);
      }
    }
  }

  /**
   * The device allows less than the limits. Returns whether a smaller or later request may work.
   */
  boolean onRefused(Term term, long loan) {
    scarceUntil = environment.nanos() + SCARCE_NANOS;
    whileScarce.bytes = heldUsage.bytes / 2;
    whileScarce.keys = heldUsage.keys / 2;
    rounds.advance();
    return term == Term.HELD || !held.isEmpty() || (term == Term.LENT && !isOldest(loan));
  }

  /** Withdraws the idle keys that exceed the limits. */
  List<Exposure> takeExcess() {
    return takeIdleDownTo(mostBytes, mostKeys);
  }

  List<Exposure> takeIdleDownTo(long bytes, int keys) {
    List<Exposure> victims = new ArrayList<>();
    long pinned = all.bytes;
    Iterator<Exposure> candidates = idle.iterator();
    while ((pinned > bytes || all.keys - victims.size() > keys) && candidates.hasNext()) {
      Exposure victim = candidates.next();
      victim.withdraw();
      candidates.remove();
      victims.add(victim);
      pinned -= victim.pinnedBytes();
    }
    return victims;
  }

  void onClosed(Exposure key) {
    release(key);
    all.remove(key.pinnedBytes());
  }

  private void release(Exposure key) {
    if (held.remove(key) != null) {
      heldUsage.remove(key.pinnedBytes());
    } else if (lent.remove(key)) {
      lentUsage.remove(key.pinnedBytes());
    } else {
      idle.remove(key);
    }
  }
}
