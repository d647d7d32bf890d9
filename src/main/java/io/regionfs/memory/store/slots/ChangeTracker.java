package io.regionfs.memory.store.slots;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.memory.WrittenRanges;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tells the hosts that have mapped a region which of its bytes were written. It names ranges only
 * if they are provably complete (decision 16):
 *
 * <pre>
 * the bytes change by        the log gets
 * this node                  their range, after the bytes
 * a one-sided write          the range of its cards
 * a writer that has failed   "unknown", when its connection has ended
 * passthrough                "unknown", when it begins and ends
 * </pre>
 *
 * <p>Most regions are never followed, and have no log. Thread-safe.
 */
public final class ChangeTracker {
  /** Null until somebody follows the region. Used under the monitor. */
  private volatile @Nullable ChangeLog log;

  /** For each connection over which another host may write: whether it has ended. */
  @GuardedBy("this")
  private List<BooleanSupplier> writers = List.of();

  @GuardedBy("this")
  private CardTables.@Nullable Table cards;

  @GuardedBy("this")
  private long cardsPosition;

  @GuardedBy("this")
  private boolean hasRefusedCards;

  ChangeTracker() {}

  /**
   * A host that may write has attached.
   *
   * @param hasEnded whether nothing can arrive over its connection any more; equal for each attach
   */
  public synchronized void onAttached(BooleanSupplier hasEnded) {
    removeEndedWriters();
    if (!writers.contains(hasEnded)) {
      writers = Stream.concat(writers.stream(), Stream.of(hasEnded)).toList();
    }
  }

  @GuardedBy("this")
  private void removeEndedWriters() {
    List<BooleanSupplier> left = writers.stream().filter(one -> !one.getAsBoolean()).toList();
    if (left.size() < writers.size()) {
      writers = left;
      addUnknown();
    }
  }

  /** Called after the bytes have changed, also if only some of them have. */
  public void add(long from, long to) {
    VarHandle.fullFence(); // either the first follower finds the bytes, or this thread its log
    ChangeLog known = log;
    if (known != null) {
      synchronized (this) {
        known.add(from, to);
      }
    }
  }

  public synchronized void addUnknown() {
    ChangeLog known = log;
    if (known != null) {
      known.addUnknown();
    }
  }

  /** The cards that one-sided writers are to mark; null if there is no memory for them. */
  public synchronized @Nullable CardTableLayout cards(CardTables tables) {
    if (cards == null) {
      cards = tables.next();
      cardsPosition = cards == null ? 0 : cards.position();
      hasRefusedCards |= cards == null;
    }
    return cards == null ? null : cards.place();
  }

  /**
   * @param first the version of the region before any change
   * @param version an earlier one, or any other number
   */
  synchronized WrittenRanges since(long first, long version) {
    ChangeLog known = log;
    if (known == null) {
      known = new ChangeLog();
      log = known;
    }
    if (cards != null) {
      cardsPosition = cards.passOn(cardsPosition, known);
    }
    removeEndedWriters();
    if (hasRefusedCards) {
      known.addUnknown();
      return WrittenRanges.UNKNOWN;
    }
    return new WrittenRanges(List.of(first + known.takeCount()), known.since(version - first));
  }
}
