package io.regionfs.metadata.server.locks;

import io.regionfs.metadata.server.locks.LockQueue.Ask;
import io.regionfs.metadata.state.records.LockOwner;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The wait-for graph of lock owners, over all files. An owner waits for the owners of conflicting
 * locks, and of conflicting requests that came earlier.
 */
final class LockWaits {
  private final Map<LockOwner, Set<Ask>> byOwner = new LinkedHashMap<>();

  void add(Ask ask) {
    ask.queued = true;
    byOwner.computeIfAbsent(ask.owner, owner -> new LinkedHashSet<>(2)).add(ask);
  }

  void remove(Ask ask) {
    byOwner.computeIfPresent(
        ask.owner, (owner, own) -> own.remove(ask) && own.isEmpty() ? null : own);
  }

  /** A request goes before those whose owners wait for its own: else both would wait forever. */
  boolean isItsTurn(Ask ask) {
    return ask.queue.asks.get(0) == ask
        || ask.queue.ahead(ask).allMatch(other -> reaches(Stream.of(other.owner), ask.owner, true));
  }

  boolean wouldDeadlock(Ask ask) {
    return !ask.lock.getFlock() && reaches(holdersAgainst(ask), ask.owner, true);
  }

  /** For requests that were checked while other files were not complete. */
  Optional<Ask> latestInDeadlock() {
    return byOwner.values().stream()
        .flatMap(Set::stream)
        .filter(ask -> isEdge(ask) && !ask.lock.getFlock())
        .filter(ask -> reaches(holdersAgainst(ask), ask.owner, false))
        .max(Comparator.comparingLong(ask -> ask.place));
  }

  private static boolean isEdge(Ask ask) {
    return ask.isWaiting() && ask.queue.complete;
  }

  private static Stream<LockOwner> holdersAgainst(Ask ask) {
    return ask.queue.conflicting(ask.lock, Integer.MAX_VALUE).stream().map(LockOwner::of);
  }

  private boolean reaches(Stream<LockOwner> from, LockOwner to, boolean throughRequests) {
    Set<LockOwner> seen = new HashSet<>();
    Deque<LockOwner> open = new ArrayDeque<>();
    from.filter(seen::add).forEach(open::add);
    while (!open.isEmpty() && !seen.contains(to)) {
      LockOwner owner = open.remove();
      for (Ask ask : byOwner.getOrDefault(owner, Set.of())) {
        if (isEdge(ask)) {
          Stream<Ask> ahead = throughRequests ? ask.queue.ahead(ask) : Stream.empty();
          Stream.concat(holdersAgainst(ask), ahead.map(other -> other.owner))
              .filter(seen::add)
              .forEach(open::add);
        }
      }
    }
    return seen.contains(to);
  }
}
