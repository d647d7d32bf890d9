package io.regionfs.memory.store.keys;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.store.files.Budget;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.keys.Exposure.Shape;
import io.regionfs.memory.store.keys.KeyLedger.Term;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The exposures of all regions. A {@link KeyLedger} limits their number and the memory that they
 * pin.
 *
 * <p>The lock of this object guards the lists and the numbers. It is taken after a region's lock.
 * It is not held while memory is registered or deregistered, which may take long. An exposure stays
 * in the list of its chunk until it is closed. So a thread that wants to free the memory finds the
 * exposure there, and waits until it is closed.
 */
public final class Exposures implements AutoCloseable {
  private final Fabric fabric;
  private final long pinBudgetBytes;
  private final KeyRounds rounds;
  private final long maxBytes;
  private final PinWatch pins;

  @GuardedBy("this")
  private final KeyLedger ledger;

  public Exposures(
      Environment environment, Fabric fabric, Budget budget, long pinBudgetBytes, int limit) {
    this.pins = new PinWatch(environment, budget, () -> closeThoseWithLostPages(all()));
    this.fabric = fabric;
    this.pinBudgetBytes = pinBudgetBytes;
    this.rounds = new KeyRounds(environment, fabric);
    this.ledger = new KeyLedger(environment, rounds, pinBudgetBytes, limit);
    this.maxBytes =
        Math.min(
            Math.min(MappedChunk.BYTES, TmpfsPages.down(fabric.limits().registrationBytes())),
            TmpfsPages.down(pinBudgetBytes / 2));
  }

  /**
   * Most bytes of one exposure. The device can register that much, and two such exposures fit the
   * budget.
   */
  public long maxBytes() {
    return maxBytes;
  }

  public KeyRounds rounds() {
    return rounds;
  }

  /** Whether a key can have several ranges from the start. */
  public boolean gathers() {
    return fabric.pinsFiles();
  }

  /** Whether a key can span holes. A read-only host could give them memory by reading them. */
  public boolean spansHoles(Access access) {
    return !fabric.pinsFiles()
        && access != Access.READ_ONLY_HOSTS
        && fabric.limits().registrationBytes() >= MappedChunk.BYTES;
  }

  public long pinBudgetBytes() {
    return pinBudgetBytes;
  }

  public synchronized long pinnedBytes() {
    return ledger.pinnedBytes();
  }

  public synchronized int count() {
    return ledger.count();
  }

  public synchronized int countOf(Collection<MappedChunk> pieces) {
    return pieces.stream().mapToInt(piece -> piece.exposures().size()).sum();
  }

  public synchronized long pinnedBytesOf(Collection<MappedChunk> pieces) {
    return pieces.stream()
        .flatMap(piece -> piece.exposures().stream())
        .mapToLong(Exposure::pinnedBytes)
        .sum();
  }

  /** The exposures of a chunk that permit the access, and that further hosts may get. */
  public synchronized List<Exposure> usable(MappedChunk piece, Wanted wanted) {
    List<Exposure> found = new ArrayList<>(piece.exposures());
    found.removeIf(one -> one.withdrawn() || !wanted.isMetBy(one.shape().access()));
    return found;
  }

  /** Gives an exposure out again. Returns false if it was just evicted, or cannot be held. */
  public synchronized boolean renew(Exposure exposure, Term term) {
    return !exposure.withdrawn() && ledger.renew(exposure, term);
  }

  /** Adds a range that holds memory to a sparse exposure. */
  public synchronized void extend(Exposure exposure, long from, long to) {
    exposure.ranges().add(from, to);
  }

  /** No further host gets these. Those that have them may go on using them in this round. */
  public synchronized void supersede(List<Exposure> exposures) {
    exposures.forEach(Exposure::withdraw);
  }

  public synchronized long beginLoan() {
    return ledger.beginLoan();
  }

  /** Closes the exposures of a loan. Does nothing if there is no such loan. */
  public void endLoan(long loan) {
    evict(take(keys -> keys.endLoan(loan)));
  }

  private synchronized List<Exposure> take(Function<KeyLedger, List<Exposure>> choice) {
    return choice.apply(ledger);
  }

  /**
   * Exposes ranges of one chunk. They hold memory, and the caller's lock of the region keeps it so.
   * The caller has the chunk in use. Returns null if keys that others use leave no room.
   *
   * @param isDirect whether the region is direct, at any later time
   * @throws FsException ENOMEM if the device refuses for another reason
   */
  public @Nullable Exposure expose(Shape shape, Term term, long loan, BooleanSupplier isDirect) {
    synchronized (this) {
      if (!ledger.reserve(shape.pinnedBytes(), term, loan)) {
        return null;
      }
    }
    Exposure made = null;
    try {
      evict(take(KeyLedger::takeExcess));
      made = open(shape, isDirect);
    } catch (IOException e) {
      synchronized (this) {
        if (!ledger.onRefused(term, loan)) {
          throw new FsException(Errno.ENOMEM, "cannot register memory: " + e.getMessage(), e);
        }
      }
    } finally {
      synchronized (this) {
        if (made == null) {
          ledger.cancel(shape.pinnedBytes(), term);
        } else {
          shape.piece().exposures().add(made);
          ledger.onRegistered(made, term, loan);
        }
      }
    }
    return made;
  }

  private Exposure open(Shape shape, BooleanSupplier isDirect) throws IOException {
    List<Fabric.PageRange> ranges = new ArrayList<>();
    shape
        .ranges()
        .forEach(
            0,
            Long.MAX_VALUE,
            (from, to) ->
                ranges.add(new Fabric.PageRange(shape.piece().addressOf(from), to - from)));
    RegisteredMemory memory = register(shape, ranges);
    if (!shape.piece().tryUse()) {
      throw new IllegalStateException("the piece is not in use");
    }
    return new Exposure(
        shape, memory, memory.isPinned() ? pins.watch(ranges, isDirect) : () -> false);
  }

  /** The device's limits may be lower than the configured ones, so idle exposures give way. */
  @SuppressWarnings("MustBeClosedChecker") // the exposure closes it
  private RegisteredMemory register(Shape shape, List<Fabric.PageRange> ranges) throws IOException {
    while (true) {
      try {
        if (shape.sparse()) {
          return fabric.registerSparse(shape.piece().address(), MappedChunk.BYTES, shape.access());
        }
        return ranges.size() > 1
            ? fabric.registerGathered(ranges, shape.access())
            : fabric.registerFile(ranges.get(0).address(), ranges.get(0).length(), shape.access());
      } catch (IOException e) {
        List<Exposure> victims =
            take(keys -> keys.takeIdleDownTo(keys.pinnedBytes() / 2, keys.count() / 2));
        if (victims.isEmpty()) {
          throw e;
        }
        evict(victims);
      }
    }
  }

  private void evict(List<Exposure> victims) {
    for (Exposure victim : victims) {
      victim.close();
      synchronized (this) {
        if (victim.shape().piece().exposures().remove(victim)) {
          ledger.onClosed(victim);
        }
      }
    }
  }

  /**
   * Closes the exposures that overlap a range. Afterwards, no other host can touch the range until
   * it is exposed again.
   */
  public void closeOverlapping(Collection<MappedChunk> pieces, long from, long to) {
    close(pieces, exposure -> exposure.ranges().intersects(from, to));
  }

  /** Closes the exposures that permit writing. */
  public void closeWritable(Collection<MappedChunk> pieces) {
    close(pieces, Exposure::writable);
  }

  /** Closes the exposures that keep a file open by a mapping of their own. */
  public void closeOwnMappings(Collection<MappedChunk> pieces) {
    close(pieces, Exposure::hasOwnMapping);
  }

  /** Closes the exposures whose pinned pages a program has freed; see {@link PinWatch}. */
  public void closeStale(Collection<MappedChunk> pieces) {
    List<Exposure> candidates = new ArrayList<>();
    synchronized (this) {
      pieces.forEach(piece -> candidates.addAll(piece.exposures()));
    }
    closeThoseWithLostPages(candidates);
  }

  private synchronized List<Exposure> all() {
    return ledger.keys();
  }

  private void closeThoseWithLostPages(List<Exposure> candidates) {
    List<Exposure> victims = candidates.stream().filter(Exposure::hasLostPages).toList();
    synchronized (this) {
      victims.forEach(Exposure::withdraw);
    }
    evict(victims);
  }

  private void close(Collection<MappedChunk> pieces, Predicate<Exposure> which) {
    List<Exposure> victims = new ArrayList<>();
    synchronized (this) {
      for (MappedChunk piece : pieces) {
        for (Exposure exposure : piece.exposures()) {
          if (which.test(exposure)) {
            exposure.withdraw();
            victims.add(exposure);
          }
        }
      }
    }
    evict(victims);
  }

  @Override
  public void close() {
    pins.close();
    evict(all());
    rounds.close();
  }
}
