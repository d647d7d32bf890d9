package io.regionfs.fs.fuse.races;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.fuse.races.Lookups.Answer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * The recent answers to programs outside the node's PID namespace. All their threads have the
 * number 0, so any of these answers may be the source of a rename in progress. Times are those of
 * {@link System#nanoTime}. Thread-safe.
 */
final class AnonymousLookups {
  /** A rename asks for its target within this time after the answer for its source. */
  private static final long LIFE = Duration.ofSeconds(3).toNanos();

  private static final int MOST = 1 << 14;

  /** Of a file with more hard links, the latest ones are kept. */
  private static final int MOST_NAMES = 16;

  private record Given(Answer answer, long time) {}

  /** In both maps and in each list, the oldest is the first. */
  @GuardedBy("this")
  private final Map<InodeId, List<Given>> byInode = new LinkedHashMap<>();

  @GuardedBy("this")
  private final Map<InodeId, Long> renamesEndedAt = new LinkedHashMap<>();

  synchronized void add(Answer answer, long now) {
    List<Given> known = byInode.remove(answer.found().inode());
    List<Given> all = known == null ? new ArrayList<>(1) : known;
    all.removeIf(old -> old.answer.place().equals(answer.place()));
    if (all.size() == MOST_NAMES) {
      all.remove(0);
    }
    all.add(new Given(answer, now));
    byInode.put(answer.found().inode(), all);
    trim(byInode, list -> now - list.getLast().time);
  }

  /** No rename can still be decided by what it found in the directory before this time. */
  synchronized void onRenamesEnded(InodeId directory, long time) {
    if (!byInode.isEmpty()) {
      renamesEndedAt.remove(directory);
      renamesEndedAt.put(directory, time);
      trim(renamesEndedAt, ended -> time - ended);
    }
  }

  /** The answers with this inode that a rename may have had when it sent a request at this time. */
  synchronized List<Answer> of(InodeId inode, long time) {
    List<Answer> answers = new ArrayList<>();
    for (Given given : byInode.getOrDefault(inode, List.of())) {
      Long ended = renamesEndedAt.get(given.answer.place().parent());
      if (time - given.time < LIFE && (ended == null || given.time - ended >= 0)) {
        answers.add(given.answer);
      }
    }
    return answers;
  }

  /** Keeps entries beyond their life, for requests that have waited long for the filesystem. */
  private static <T> void trim(Map<InodeId, T> map, ToLongFunction<T> age) {
    var oldest = map.values().iterator();
    while (age.applyAsLong(oldest.next()) > RepeatedCalls.LONGEST.toNanos() || map.size() > MOST) {
      oldest.remove();
    }
  }
}
