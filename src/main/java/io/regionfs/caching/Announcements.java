package io.regionfs.caching;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.CachedList;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;

/**
 * Tells the trackers which copies this host has. Within a <i>session</i> with a tracker, it sends
 * only the changes. A session ends when a call fails, when the tracker starts again, or when the
 * hosts change. For one thread at a time.
 */
final class Announcements {
  private final Environment environment;
  private final Peers peers;
  private final Map<NodeId, Long> sessions = new HashMap<>();

  Announcements(Environment environment, Peers peers) {
    this.environment = environment;
    this.peers = peers;
  }

  /** Files may have other trackers now. The caller announces all copies. */
  void endSessions() {
    sessions.clear();
  }

  /**
   * Calls each tracker of these or earlier copies. Returns those that have to hear of all their
   * copies again.
   */
  Set<NodeId> renewSessions(Collection<CachedCopy> begun) {
    peers.byTracker(begun, peers.living()).keySet().forEach(this::sessionWith);
    Set<NodeId> unaware = new HashSet<>();
    for (NodeId tracker : List.copyOf(sessions.keySet())) {
      try {
        if (!peers.announce(tracker, sessionWith(tracker).build())) {
          unaware.add(tracker);
        }
      } catch (FsException e) {
        beginAgain(tracker);
        peers.failed(tracker, e);
      }
    }
    return unaware;
  }

  void announce(Collection<CachedCopy> copies) {
    send(copies, CachedList.Builder::addAllReplicas);
  }

  void withdraw(Collection<CachedCopy> evicted) {
    send(evicted, CachedList.Builder::addAllEvicted);
  }

  private void send(
      Collection<CachedCopy> copies,
      BiFunction<CachedList.Builder, List<CachedAt>, CachedList.Builder> add) {
    peers
        .byTracker(copies, peers.living())
        .forEach((tracker, all) -> {
          List<Boolean> continued = new ArrayList<>();
          if (!peers.inBatches(
                  tracker,
                  all,
                  some ->
                      continued.add(
                          peers.announce(tracker, add.apply(sessionWith(tracker), some).build())))
              || continued.contains(false)) {
            beginAgain(tracker);
          }
        });
  }

  private void beginAgain(NodeId tracker) {
    sessions.put(tracker, newId());
  }

  private long newId() {
    return environment.random().nextLong() | 1;
  }

  @CanIgnoreReturnValue
  private CachedList.Builder sessionWith(NodeId tracker) {
    return CachedList.newBuilder()
        .setNode(peers.self().value())
        .setSession(sessions.computeIfAbsent(tracker, key -> newId()));
  }
}
