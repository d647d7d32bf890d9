package io.regionfs.client;

import io.regionfs.memory.words.WordWaiter;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.OwnLock;
import io.regionfs.proto.LockUse;
import io.regionfs.proto.LockUseQuery;
import io.regionfs.proto.LockUses;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Tells which locks the programs of this member hold, and for what they wait. The metadata service
 * cannot tell, because a node that is alone with a file grants its locks without a report. Never
 * waits.
 *
 * @param words the present waits for words, one for each thread
 */
public record OwnLockUses(MetadataClient metadata, Supplier<List<WordWaiter>> words) {
  /** So many locks are listed, and as many waits, so that neither displaces the other. */
  private static final int MOST = 50;

  private static final int MOST_PROCESSES = 16;

  /** A use without an age is from before the node's restart. */
  public static final Comparator<LockUse> OLDEST_FIRST =
      Comparator.comparingLong(use -> use.hasAgeMillis() ? -use.getAgeMillis() : Long.MIN_VALUE);

  public LockUses answer(LockUseQuery query) {
    Set<Long> asked = Set.copyOf(query.getInodesList());
    return listed(
        Stream.concat(
                metadata.ownLocks().stream().map(OwnLockUses::use),
                words.get().stream().map(OwnLockUses::waitOf))
            .filter(use -> asked.isEmpty() || asked.contains(use.getInode())));
  }

  /** Joins the uses that differ only in their process and age, and keeps the oldest. */
  static LockUses listed(Stream<LockUse> single) {
    Map<LockUse, LockUse> joined = new LinkedHashMap<>();
    single
        .sorted(OLDEST_FIRST)
        .forEachOrdered(use ->
            joined.merge(
                use.toBuilder().clearProcesses().clearAgeMillis().build(), use, OwnLockUses::join));
    LockUses.Builder answer = LockUses.newBuilder().setTotal(joined.size());
    for (boolean waits : List.of(false, true)) {
      joined.values().stream()
          .filter(use -> use.getWaits() == waits)
          .limit(MOST)
          .forEach(answer::addUses);
    }
    return answer.build();
  }

  private static LockUse join(LockUse older, LockUse next) {
    return older.toBuilder()
        .setCount(older.getCount() + next.getCount())
        .clearProcesses()
        .addAllProcesses(
            Stream.concat(older.getProcessesList().stream(), next.getProcessesList().stream())
                .distinct()
                .limit(MOST_PROCESSES)
                .toList())
        .build();
  }

  private static LockUse waitOf(WordWaiter waiter) {
    return LockUse.newBuilder()
        .setInode(waiter.inode().value())
        .setKind(waiter.atLeast() ? LockUse.Kind.WORD_AT_LEAST : LockUse.Kind.WORD_CHANGE)
        .setWaits(true)
        .setFirst(waiter.offset())
        .setLast(waiter.offset() + Long.BYTES - 1)
        .setOperand(waiter.operand())
        .setParty(waiter.party())
        .setCount(1)
        .addAllProcesses(waiter.pid() == 0 ? List.of() : List.of(waiter.pid()))
        .setAgeMillis(Math.max(0, Duration.between(waiter.since(), Instant.now()).toMillis()))
        .build();
  }

  private static LockUse use(OwnLock own) {
    Lock lock = own.lock();
    LockUse.Builder use =
        LockUse.newBuilder()
            .setInode(own.file().value())
            .setKind(lock.flock() ? LockUse.Kind.FLOCK : LockUse.Kind.FCNTL)
            .setWaits(own.waits())
            .setExclusive(lock.exclusive())
            .setFirst(lock.first())
            .setLast(lock.last())
            .setCount(1);
    if (lock.pid() != 0) {
      use.addProcesses(lock.pid());
    }
    if (own.age() != null) {
      use.setAgeMillis(own.age().toMillis());
    }
    return use.build();
  }
}
