package io.regionfs.memory.words;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.Region;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordCondition;
import io.regionfs.memory.WordWatch;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The waits of one process for words. A wait has no thread, and all waits for a word share one
 * watch at its home. A <em>look</em> reads the word and begins that watch. It is repeated when a
 * wait joins and when the watch ends, and follows the file through moves and restarts as any
 * operation does. It runs in a worker, except for the first one at a word of this host.
 *
 * <p>A value counts only for the waits that began before its look. For a later one it may be older
 * than what that program has seen. Safe for use by many threads.
 */
public final class WordWaits implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(WordWaits.class);

  /** A time-out that never ends. */
  public static final long FOREVER = Long.MAX_VALUE;

  /** For so long a wait that has seen no value may outlast its deadline. */
  private static final Duration FIRST_LOOK = Duration.ofSeconds(1);

  /** After a watch that has ended without a value, which may happen again. */
  private static final Duration PAUSE = Duration.ofMillis(2);

  private static final int THREADS_PER_HOME = 4;

  private record Place(InodeId inode, long offset) {}

  /** {@link Region#watchWord} or {@link Region#tryWatchWord}. */
  private interface Watcher {
    @Nullable WordWatch watch(Region region, WordCall load, WordWatch.Listener listener);
  }

  /** The waits for one word. Guarded by the monitor of the {@link WordWaits}. */
  private static final class Group {
    final Place place;
    final Set<Wait> waits = new LinkedHashSet<>();
    @Nullable WordWatch watch;

    /** Whether a look is planned or running. */
    boolean looking;

    /** Whether a further one has to follow. */
    boolean outdated;

    Group(Place place) {
      this.place = place;
    }
  }

  /** One wait of a program. */
  public final class Wait {
    private final Region region;
    private final WordCondition until;
    private final CompletableFuture<Boolean> met = new CompletableFuture<>();
    private final long sinceMillis = environment.timeOfDayMillis();
    private volatile OptionalLong seen;
    private volatile boolean overdue;

    private Wait(Region region, WordCondition until, OptionalLong seen) {
      this.region = region;
      this.until = until;
      this.seen = seen;
    }

    /**
     * True if the condition is met, and false if the time is over. It fails with an FsException.
     * What depends on it runs in any thread, and must not wait.
     */
    public CompletableFuture<Boolean> outcome() {
      return met;
    }

    /** The value that has met the condition, or else the last one. */
    public long value() {
      return seen.orElse(until.low());
    }

    public void fail(FsException why) {
      met.completeExceptionally(why);
    }

    private WordWaiter describe(Place place, int pid) {
      boolean atLeast = until.low() != until.high();
      Instant since = Instant.ofEpochMilli(sinceMillis);
      return new WordWaiter(place.inode, place.offset, pid, since, atLeast, until, false);
    }

    private void onValue(long value) {
      boolean isMet = until.isMetBy(value);
      synchronized (this) {
        if (seen.isPresent() && until.isMetBy(seen.getAsLong())) {
          return; // another thread has a value too
        }
        seen = OptionalLong.of(value);
      }
      if (isMet || overdue) {
        met.complete(isMet);
      }
    }

    private void onDeadline() {
      overdue = true;
      if (seen.isPresent()) {
        met.complete(until.isMetBy(value()));
      } else {
        var _ = environment.completeAfter(met, FIRST_LOOK, false);
      }
    }
  }

  private final Environment environment;

  @GuardedBy("this")
  private final Map<Place, Group> groups = new LinkedHashMap<>();

  /** A silent home occupies its own threads, and delays no other home. */
  @GuardedBy("this")
  private final Map<NodeId, Workers> workers = new LinkedHashMap<>();

  @GuardedBy("this")
  private boolean closed;

  public WordWaits(Environment environment) {
    this.environment = environment;
  }

  /**
   * Begins a wait. The region must stay open until it ends.
   *
   * @param load names the word and the condition
   * @param seen a value that the caller has just read, and that does not meet the condition
   * @param timeoutNanos or {@link #FOREVER}
   */
  public Wait begin(
      InodeId inode, Region region, WordCall load, OptionalLong seen, long timeoutNanos) {
    Wait wait = new Wait(region, load.until(), seen);
    Group group;
    boolean isFirst;
    synchronized (this) {
      if (closed) {
        throw ended();
      }
      group = groups.computeIfAbsent(new Place(inode, load.offset()), Group::new);
      isFirst = group.waits.isEmpty();
      group.looking |= isFirst;
      group.waits.add(wait);
    }
    var _ = wait.met.whenComplete((met, failure) -> leave(group, wait));
    if (timeoutNanos != FOREVER) {
      Environment.Timer timer =
          environment.schedule(Duration.ofNanos(Math.max(0, timeoutNanos)), wait::onDeadline);
      var unusedToo = wait.met.whenComplete((met, failure) -> timer.cancel());
    }
    if (isFirst) {
      look(group, Region::tryWatchWord);
    } else {
      lookAgain(group);
    }
    return wait;
  }

  /** The present waits, as those of this process. */
  public synchronized List<WordWaiter> waiters(int pid) {
    return groups.values().stream()
        .flatMap(group -> group.waits.stream().map(wait -> wait.describe(group.place, pid)))
        .toList();
  }

  private void leave(Group group, Wait wait) {
    WordWatch unneeded = null;
    synchronized (this) {
      if (group.waits.remove(wait) && group.waits.isEmpty()) {
        groups.remove(group.place, group);
        unneeded = group.watch;
        group.watch = null;
      }
    }
    cancel(unneeded);
  }

  private static void cancel(@Nullable WordWatch watch) {
    if (watch != null) {
      watch.cancel().run();
    }
  }

  private void lookAgain(Group group) {
    Workers threads;
    synchronized (this) {
      group.outdated = true;
      if (group.looking || group.waits.isEmpty() || closed) {
        return;
      }
      group.looking = true;
      threads =
          workers.computeIfAbsent(
              group.waits.iterator().next().region.primaryAt(group.place.offset),
              absent -> new Workers(environment, "word-look", THREADS_PER_HOME));
    }
    threads.executeUnlessClosed(() -> look(group, Region::watchWord));
  }

  private void look(Group group, Watcher watcher) {
    List<Wait> waits;
    WordWatch earlier;
    synchronized (this) {
      waits = List.copyOf(group.waits);
      earlier = group.watch;
      group.watch = null;
      group.outdated = false;
    }
    cancel(earlier);
    WordWatch watch = waits.isEmpty() ? null : watch(group, waits, watcher);
    boolean outdated;
    synchronized (this) {
      if (!group.waits.isEmpty()) {
        group.watch = watch;
        watch = null;
      }
      group.looking = false;
      outdated = group.outdated;
    }
    cancel(watch);
    if (outdated) {
      lookAgain(group);
    }
  }

  /** Null if the waits have failed, or need another look. */
  private @Nullable WordWatch watch(Group group, List<Wait> waits, Watcher watcher) {
    WordCondition any = waits.stream().map(wait -> wait.until).reduce(WordCondition::or).get();
    WordCall load = WordCall.load(group.place.offset).waitingFor(any);
    try {
      Region region = waits.getLast().region;
      WordWatch watch = watcher.watch(region, load, met -> onEnded(group, waits, met));
      if (watch == null) {
        lookAgain(group);
      } else if (any.isMetBy(watch.value())) {
        onEnded(group, waits, OptionalLong.of(watch.value()));
      } else {
        waits.forEach(wait -> wait.onValue(watch.value()));
      }
      return watch;
    } catch (FsException e) {
      waits.forEach(wait -> wait.fail(e));
    } catch (RuntimeException e) {
      LOG.error("A word of file {} cannot be watched", group.place.inode, e);
      waits.forEach(wait -> wait.fail(new FsException(Errno.EIO, "a wait has failed", e)));
    }
    return null;
  }

  private void onEnded(Group group, List<Wait> waits, OptionalLong met) {
    met.ifPresent(value -> waits.forEach(wait -> wait.onValue(value)));
    if (met.isPresent()) {
      lookAgain(group);
    } else {
      var _ = environment.schedule(PAUSE, () -> lookAgain(group));
    }
  }

  private static FsException ended() {
    return new FsException(Errno.ENOTCONN, "this process has left the cluster");
  }

  /** Fails all waits. */
  @Override
  public void close() {
    List<Wait> waits;
    synchronized (this) {
      closed = true;
      waits = groups.values().stream().flatMap(group -> group.waits.stream()).toList();
    }
    waits.forEach(wait -> wait.fail(ended()));
    synchronized (this) {
      workers.values().forEach(Workers::close);
    }
  }
}
