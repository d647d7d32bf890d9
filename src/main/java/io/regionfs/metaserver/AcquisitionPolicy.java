package io.regionfs.metaserver;

import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Decides which existing directory a node gets when it asks for one: none that another node has
 * used a moment ago, and otherwise the highest one that is small enough. So a node gets a whole
 * tree at once.
 *
 * <p>A directory that had to be returned because another node needed it stays with the service for
 * a while. This time grows with each return. So hosts that share a directory do not spend their
 * time on returns. Only the leader knows these times, and the next leader begins anew.
 */
final class AcquisitionPolicy {
  private static final int GROWTH = 4;

  /** The longest pause, in first pauses. */
  private static final int MOST_GROWTH = 300;

  private static final int MOST_PAUSES = 100_000;

  private final Replica replica;
  private final LongSupplier clock;
  private final long firstPause;
  private final Map<Long, Pause> pauses = new HashMap<>();
  private final RecentUsers users = new RecentUsers();

  /**
   * How long a directory stays with the service.
   *
   * @param until in nanoseconds of the clock
   */
  private record Pause(long nanos, long until) {
    /** After another pause of the same length without a return, the next one is short again. */
    boolean isForgotten(long now) {
      return now - until > nanos;
    }
  }

  /**
   * @param clock in nanoseconds; must not jump
   * @param firstPause how long a directory stays with the service after its first return
   */
  AcquisitionPolicy(Replica replica, LongSupplier clock, Duration firstPause) {
    this.firstPause = firstPause.toNanos();
    this.replica = replica;
    this.clock = clock;
  }

  /** Called for each request of a node. */
  void used(Request request) {
    users.note(request, clock.getAsLong());
  }

  /** Called when directories were returned because somebody else needed them. */
  void returned(List<Long> directories) {
    long now = clock.getAsLong();
    if (pauses.size() > MOST_PAUSES) {
      pauses.values().removeIf(pause -> pause.isForgotten(now));
    }
    if (pauses.size() > MOST_PAUSES) {
      pauses.clear(); // costs some returns, but nothing else
    }
    directories.forEach(directory -> pauses.merge(directory, first(now), (a, b) -> next(a, now)));
  }

  private Pause first(long now) {
    return new Pause(firstPause, now + firstPause);
  }

  private Pause next(Pause last, long now) {
    if (last.isForgotten(now)) {
      return first(now);
    }
    long nanos = Math.min(MOST_GROWTH * firstPause, GROWTH * last.nanos);
    return new Pause(nanos, now + nanos);
  }

  /** How long the directory stays with the service, in nanoseconds; 0 or less: it need not. */
  private long left(long directory, long now) {
    Pause pause = pauses.get(directory);
    return pause == null ? 0 : pause.until - now;
  }

  /**
   * Returns the directory that the node gets; 0: none.
   *
   * @param cached whether another node has cached the names of a directory
   */
  long choose(Acquire acquire, LongPredicate cached) {
    long now = clock.getAsLong();
    LongPredicate shared =
        id -> left(id, now) > 0 || users.isUsedByOthers(id, acquire.getNode(), now - firstPause);
    return replica.read(
        (Namespace names) ->
            names.largestDelegable(acquire, id -> !cached.test(id) && !shared.test(id), shared));
  }

  /** The reply to a node that gets none. */
  Reply refusal(Acquire acquire) {
    long pause = Math.max(firstPause, left(acquire.getDirectory(), clock.getAsLong()));
    return Reply.newBuilder()
        .setAcquired(Acquired.newBuilder().setPauseMillis((int) (pause / 1_000_000)))
        .build();
  }
}
