package io.regionfs.caching;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.CachedList;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Knows which hosts have cached copies of some files, in the order in which they began to fetch.
 * Each host fetches from the one before it. So the hosts form a chain, each sends the file once,
 * and no host waits for one that waits for it. Safe for use by many threads.
 */
final class Tracker {
  /** How long a session lasts without a call, and a copy that no session covers. */
  static final Duration MEMORY = Duration.ofMinutes(5);

  private static final int MOST_NAMED = 64;

  private record Heard(CachedAt copy, long heardNanos) {}

  /** Covers the copies that its host has announced since it began. */
  private record Session(long id, long beganNanos, long heardNanos) {}

  @GuardedBy("this")
  private final Map<Integer, Session> sessions = new HashMap<>();

  /** Since when there may be copies that no session covers; null: there are none. */
  @GuardedBy("this")
  private @Nullable Long uncoveredSince;

  private final Environment environment;
  private final Map<Long, List<Heard>> chains = new ConcurrentHashMap<>();

  Tracker(Environment environment) {
    this.environment = environment;
  }

  /** As {@code CacheCall.join}. */
  synchronized List<CachedAt> join(CachedAt copy) {
    List<Heard> all = chains.getOrDefault(copy.getInode(), List.of());
    int earlier = copy.getNumber() == 0 ? all.size() : note(copy);
    List<CachedAt> named = new ArrayList<>();
    for (int i = earlier - 1; i >= 0 && named.size() < MOST_NAMED; i--) {
      named.add(all.get(i).copy);
    }
    return named;
  }

  /** Returns the copy's place in the order. */
  @CanIgnoreReturnValue
  synchronized int note(CachedAt copy) {
    List<Heard> all = chains.computeIfAbsent(copy.getInode(), inode -> new ArrayList<>(2));
    Heard heard = new Heard(copy, environment.nanos());
    if (!isCovered(heard)) {
      onUncovered();
    }
    for (int i = 0; i < all.size(); i++) {
      if (all.get(i).copy.equals(copy)) {
        all.set(i, heard);
        return i;
      }
    }
    all.removeIf(one -> one.copy.getNode() == copy.getNode());
    all.add(heard);
    return all.size() - 1;
  }

  /** As {@code CacheCall.announce}. Returns whether it continues the host's session. */
  synchronized boolean announce(CachedList list) {
    long now = environment.nanos();
    Session last = sessions.get(list.getNode());
    boolean same = last != null && last.id == list.getSession();
    if (list.getSession() != 0) {
      sessions.put(
          list.getNode(),
          new Session(list.getSession(), last != null && same ? last.beganNanos : now, now));
    }
    if (!same) {
      onUncovered();
    }
    list.getReplicasList().forEach(this::note);
    list.getEvictedList().forEach(gone -> forget(gone.getInode(), one -> one.copy.equals(gone)));
    return same;
  }

  /** Ends the sessions of the file's holders, so that they look for what this host has lost. */
  void onRegionRemoved(InodeId file) {
    List<Heard> all = chains.get(file.value());
    if (all != null) {
      synchronized (this) {
        for (Heard one : all) {
          sessions.remove(one.copy.getNode());
        }
        onUncovered();
      }
    }
  }

  private synchronized boolean isCovered(Heard heard) {
    Session session = sessions.get(heard.copy.getNode());
    return session != null && heard.heardNanos - session.beganNanos >= 0;
  }

  private synchronized void onUncovered() {
    uncoveredSince = Objects.requireNonNullElse(uncoveredSince, environment.nanos());
  }

  /** Whether another host than this one may have a copy. */
  synchronized boolean knowsOther(InodeId file, NodeId host) {
    List<Heard> all = chains.get(file.value());
    return all != null && all.stream().anyMatch(one -> one.copy.getNode() != host.value());
  }

  boolean isEmpty() {
    return chains.isEmpty();
  }

  void forgetSilent() {
    if (beginSearch()) {
      chains.keySet().forEach(inode -> forget(inode, this::expire));
    }
  }

  private synchronized boolean beginSearch() {
    boolean due =
        sessions.values().removeIf(session -> isOld(session.heardNanos))
            || (uncoveredSince != null && isOld(uncoveredSince));
    if (due) {
      uncoveredSince = null;
    }
    return due;
  }

  /**
   * Returns whether the copy is to be forgotten now. Otherwise sees to a later search, if it needs
   * one.
   */
  private boolean expire(Heard heard) {
    if (isCovered(heard)) {
      return false;
    }
    boolean old = isOld(heard.heardNanos);
    if (!old) {
      onUncovered();
    }
    return old;
  }

  private boolean isOld(long nanos) {
    return environment.nanos() - nanos > MEMORY.toNanos();
  }

  private synchronized void forget(long inode, Predicate<Heard> which) {
    chains.computeIfPresent(
        inode,
        (key, all) -> {
          all.removeIf(which);
          return all.isEmpty() ? null : all;
        });
  }
}
