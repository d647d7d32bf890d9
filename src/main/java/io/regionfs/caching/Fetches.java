package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FsException;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.copies.PieceClaim;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Admits pieces, and has the {@link Fetch} of each copy that awaits some. Thread-safe. */
final class Fetches {
  /** After this time without a read, a fetch ends and forgets its peers. */
  private static final Duration IDLE = Duration.ofSeconds(10);

  private final FetchContext context;
  private final CacheHost host;

  /** By the numbers of their copies. */
  private final Map<Long, Fetch> running = new ConcurrentHashMap<>();

  /** Has all copies that await pieces, or have none. */
  private final Set<CachedCopy> unfinished = Collections.synchronizedSet(new LinkedHashSet<>());

  private volatile Consumer<CachedCopy> onAdmitted = copy -> {};

  Fetches(FetchContext context) {
    this.context = context;
    this.host = context.host();
  }

  void whenAdmitted(Consumer<CachedCopy> listener) {
    onAdmitted = listener;
  }

  /** As {@link CachedCopies#admit}. The bytes come when the {@link Fetch} is asked. */
  @Nullable CachedCopy admit(PieceClaim claim) {
    if (!host.lends() || host.memory().isDraining()) {
      return null;
    }
    CachedCopy copy = host.cached().admit(claim, describe(claim.file(), claim.first()));
    if (copy != null) {
      unfinished.add(copy);
      onAdmitted.accept(copy);
    }
    return copy;
  }

  /** Null without an origin. A duplicate stops being one if its bytes have to come from there. */
  private CachedCopy.@Nullable OfCache describe(Attributes file, int piece) {
    if (!file.hasOrigin()) {
      return null;
    }
    Peers peers = context.peers();
    boolean keeps = peers.keeps(file, piece);
    boolean first =
        keeps && (peers.isSpread(file) || !peers.tracker().knowsOther(file.inode(), peers.self()));
    return new CachedCopy.OfCache(
        host.cacheOf(file.inode()),
        !first,
        keeps,
        peers.keepers().pathHashOf(file),
        context.origins().holesOf(file));
  }

  Fetch fetchOf(CachedCopy copy) {
    Fetch known = running.get(copy.number());
    if (known != null) {
      return known;
    }
    FetchQueue queue = context.pool().queueOf(copy.file());
    return running.computeIfAbsent(
        copy.number(), number -> new Fetch(context, copy, queue, () -> running.remove(number)));
  }

  /**
   * Returns when the file's copy, if there is one, does not await the piece.
   *
   * @param here whether the calling thread fetches the piece, which saves two changes of threads.
   *     It then waits for the piece's whole batch, and an interrupt ends the fetch.
   */
  void await(Attributes file, int piece, boolean here) {
    CachedCopy copy = host.cached().find(file);
    if (copy == null || !copy.awaitsAny()) {
      return;
    }
    try {
      if (here) {
        fetchOf(copy).fetchNow(piece);
      } else {
        context.pool().await(file.inode(), fetchOf(copy).need(piece));
      }
    } catch (FsException e) {
      if (!Fetch.mayBePartlyLost(file, e)) {
        throw e;
      }
    }
  }

  /**
   * Gets a piece into this host's memory for a caller that cannot wait long, such as another host.
   * One thread of the pool admits the piece, and reads it from the {@link Upstream}. Does not wait.
   *
   * @param admit returns the copy that is to have the piece; null: there is nothing to wait for
   * @return completes with false if the piece is still under way after the wait
   */
  CompletableFuture<Boolean> load(Supplier<@Nullable CachedCopy> admit, int piece, Duration wait) {
    CompletableFuture<CompletableFuture<Void>> claimed = new CompletableFuture<>();
    Runnable fetch =
        () -> {
          CachedCopy copy = admit.get();
          if (copy != null && copy.awaitsAny()) {
            fetchOf(copy).fetchHere(piece, claimed::complete);
          }
        };
    CompletableFuture<Void> task =
        CompletableFuture.completedFuture(null).thenRunAsync(fetch, context.pool().demanded());
    // Without a claim, the task's own end or failure stands for the arrival.
    var _ = task.whenComplete((done, failure) -> claimed.complete(task));
    return claimed.thenCompose(arrival ->
        context.environment().completeAfter(arrival.thenApply(done -> true), wait, false));
  }

  /** See {@link Upstream#originIdleNanos}. */
  OptionalLong originIdleNanos(CachedCopy copy) {
    Fetch fetch = running.get(copy.number());
    return fetch == null ? OptionalLong.empty() : fetch.originIdleNanos();
  }

  boolean isFetching(CachedCopy copy) {
    return running.containsKey(copy.number());
  }

  /** Frees what finished fetches have left. Returns whether fetches remain. */
  boolean sweep() {
    long since = context.environment().nanos() - IDLE.toNanos();
    running.values().forEach(fetch -> fetch.endIfIdle(since));
    for (CachedCopy copy : List.copyOf(unfinished)) {
      unfinished.remove(copy);
      if (!copy.isWhole() && !copy.isEvicted() && !isFetching(copy)) {
        host.cached().releaseIfUnused(copy, since);
      }
      if (!copy.isEvicted() && (copy.bytes() == 0 || copy.awaitsAny())) {
        unfinished.add(copy);
      }
    }
    if (running.isEmpty()) {
      context.pool().freeBuffers();
    }
    return !running.isEmpty();
  }

  /** The threads are closed, so pieces that they have not begun never come. */
  void abandon() {
    running.values().forEach(Fetch::abandon);
  }
}
