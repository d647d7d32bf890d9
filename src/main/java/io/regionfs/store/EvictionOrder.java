package io.regionfs.store;

import io.regionfs.model.InodeId;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The order in which cached replicas are given up: a segmented LRU that resists loops. Guarded by
 * the monitor of {@link CachedReplicas}.
 *
 * <p>Replicas <i>on probation</i> go first, then the <i>protected</i> ones, which have up to nine
 * tenths of the memory. In each segment the least recently opened goes first. A new replica is
 * protected, as under plain LRU, except in two cases:
 *
 * <ul>
 *   <li>Its file was evicted here before, and the protected segment is full. In a loop over more
 *       files than fit, it would push out a file that is needed sooner.
 *   <li>It is a {@linkplain CachedReplica#isDuplicate duplicate}. It would push out a file that
 *       only the origin has then.
 * </ul>
 *
 * <p>Both are protected if this is the file's third load since the last open of the oldest
 * protected replica. No loop or shuffled epoch does that, so the files in use have changed.
 */
final class EvictionOrder {
  private static final double PROTECTED_SHARE = 0.9;

  /** Evicted files are remembered, as many as this times the replicas, and a few more. */
  private static final int HISTORY_FACTOR = 4;

  private static final int LEAST_HISTORY = 1024;
  private static final long NEVER = 0;

  private final Map<CachedReplica, Entry> onProbation = new LinkedHashMap<>();
  private final Map<CachedReplica, Entry> protectedOnes = new LinkedHashMap<>();
  private final Map<InodeId, Loads> evicted = new LinkedHashMap<>();

  /** Apart, because a host may see duplicates of all files of the cluster. */
  private final Map<InodeId, Loads> evictedDuplicates = new LinkedHashMap<>();

  private final LongSupplier roomBytes;
  private long protectedBytes;

  /** Counts loads and opens. */
  private long clock = NEVER;

  /** When a file got its last two replicas. */
  private record Loads(long last, long before) {}

  private static final class Entry {
    final Loads loads;
    long used;

    /** Whether it is protected, or becomes so again with its next open. */
    boolean earned;

    Entry(Loads loads) {
      this.loads = loads;
    }
  }

  /**
   * @param roomBytes the memory that all replicas together may have
   */
  EvictionOrder(LongSupplier roomBytes) {
    this.roomBytes = roomBytes;
  }

  void added(CachedReplica replica) {
    Loads earlier = historyOf(replica).remove(replica.inode());
    Entry entry = new Entry(new Loads(++clock, earlier == null ? NEVER : earlier.last));
    entry.earned =
        (earlier != null && hasProtectedUnusedSince(earlier.before))
            || (!replica.isDuplicate()
                && (earlier == null
                    || replica.ticket() != 0
                    || protectedBytes + replica.bytes() <= mostProtectedBytes()));
    insert(replica, entry);
  }

  private boolean hasProtectedUnusedSince(long time) {
    return !protectedOnes.isEmpty() && protectedOnes.values().iterator().next().used < time;
  }

  void used(CachedReplica replica) {
    Entry entry = take(replica);
    if (entry != null) {
      insert(replica, entry);
    }
  }

  void removed(CachedReplica replica) {
    Entry entry = take(replica);
    if (entry == null) {
      return;
    }
    Map<InodeId, Loads> history = historyOf(replica);
    history.put(replica.inode(), entry.loads);
    long most = HISTORY_FACTOR * (long) (onProbation.size() + protectedOnes.size()) + LEAST_HISTORY;
    for (Iterator<Loads> oldest = history.values().iterator(); history.size() > most; ) {
      oldest.next();
      oldest.remove();
    }
  }

  /** The replica has turned out to be no duplicate. */
  void reclassified(CachedReplica replica) {
    if (take(replica) != null) {
      added(replica);
    }
  }

  private Map<InodeId, Loads> historyOf(CachedReplica replica) {
    return replica.isDuplicate() ? evictedDuplicates : evicted;
  }

  private @Nullable Entry take(CachedReplica replica) {
    Entry entry = protectedOnes.remove(replica);
    if (entry == null) {
      return onProbation.remove(replica);
    }
    protectedBytes -= replica.bytes();
    return entry;
  }

  private void insert(CachedReplica replica, Entry entry) {
    entry.used = ++clock;
    if (!entry.earned) {
      onProbation.put(replica, entry);
      return;
    }
    protectedOnes.put(replica, entry);
    protectedBytes += replica.bytes();
    long most = mostProtectedBytes();
    while (protectedBytes > most) {
      CachedReplica oldest = protectedOnes.keySet().iterator().next();
      onProbation.put(oldest, Objects.requireNonNull(take(oldest)));
    }
  }

  private long mostProtectedBytes() {
    return (long) (PROTECTED_SHARE * Math.max(0, roomBytes.getAsLong()));
  }

  /** All replicas, the first to go first. Valid until the next change. */
  Iterable<CachedReplica> victims() {
    return () ->
        Stream.concat(onProbation.keySet().stream(), protectedOnes.keySet().stream()).iterator();
  }
}
