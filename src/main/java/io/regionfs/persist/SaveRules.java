package io.regionfs.persist;

import static io.regionfs.archive.FileNames.areNamesakes;
import static io.regionfs.archive.FileNames.isIn;
import static io.regionfs.archive.FileNames.parent;
import static io.regionfs.archive.FileNames.partAtNumbers;
import static io.regionfs.archive.FileNames.stem;
import static io.regionfs.archive.FileNames.upwards;
import static io.regionfs.persist.Lists.only;
import static io.regionfs.persist.Lists.setOf;
import static java.util.Comparator.comparing;
import static java.util.stream.Collectors.groupingBy;

import io.regionfs.archive.FileNames;
import io.regionfs.persist.Activity.Seen;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Compares one look with the <em>base</em>, the last generation at rest. See decision 62. */
final class SaveRules {
  private static final Duration LONGEST_SAVE = Duration.ofMinutes(15);
  private static final Duration CLOSE_DELAY = Duration.ofMillis(500); // a mount reports closes late

  /** The large files without the logs. Small ones count until there is a large one. */
  final List<Seen> counted;

  final List<Seen> fresh;
  final List<Manifest.Entry> replaced;
  final Optional<Seen> marker;
  private final QuietRule rule;
  private final Map<String, Seen> seen;
  private final Set<String> blocked;
  private final Set<String> baseNames;
  private final Set<Instant> baseTimes;

  /** The newest generation has the time {@code stored}. */
  SaveRules(Activity activity, Manifest base, Instant stored, boolean hadLarge) {
    rule = activity.rule;
    seen = activity.seen;
    blocked = activity.blocked;
    baseNames = setOf(base.entries(), Manifest.Entry::name);
    baseTimes = setOf(base.files(), entry -> entry.file().modified());
    List<Seen> files = only(seen.values(), one -> !one.isDirectory);
    marker = files.stream().filter(one -> one.isMarker).max(comparing(one -> one.changed));
    var closed = only(files, one -> one.isLarge && !one.isOpen && !one.isLog && isFresh(one));
    files.forEach(one -> one.isLog = !one.isMarker && (one.isLog || isLog(one, stored, closed)));
    boolean hasLarge = hadLarge || files.stream().anyMatch(one -> one.isLarge && !one.isLog);
    counted = only(files, one -> !one.isLog && (one.isLarge || !hasLarge));
    fresh = only(counted, this::isFresh);
    Set<Instant> times = setOf(files, one -> one.modified);
    Set<String> logs = activity.logs();
    var gone =
        only(base.files(), f -> !logs.contains(f.name()) && !times.contains(f.file().modified()));
    replaced = only(gone, f -> !hadLarge || f.file().size() >= Activity.LARGE_BYTES);
  }

  /** Its time tells a file from its successor, also after a rename or a load. */
  boolean isFresh(Seen file) {
    return !baseTimes.contains(file.modified);
  }

  boolean isNew(String name) {
    return !name.isEmpty() && !baseNames.contains(name);
  }

  /** A new or truncated file may be a slow shard, until another save has passed it. */
  private boolean isLog(Seen file, Instant stored, List<Seen> closed) {
    boolean lasts = rule.isPause(file.began, file.active);
    if (!lasts || !file.isLarge || file.began.plus(LONGEST_SAVE).isBefore(file.active)) {
      return lasts;
    }
    String home = parent(file.name);
    boolean wasStored = !file.began.isAfter(stored) && file.active.isAfter(stored);
    boolean isApart = !file.wasTruncated && !isNew(home);
    boolean mayShare = wasStored && (!isNew(home) || stem(home).equals(home));
    boolean isLog = wasStored && !file.wasTruncated && !isNew(file.name);
    for (Seen other : only(closed, one -> !stem(one.name).equals(stem(file.name)))) {
      boolean isLater = rule.isPause(file.began, other.began);
      isLog |= isLater ? mayShare || !parent(other.name).equals(home) : wasStored && isApart;
    }
    return isLog;
  }

  /** The files that keep the directory from being at rest. */
  List<Seen> restless(Instant now, boolean jobRuns) {
    Instant marked = marker.map(one -> one.changed).orElse(Instant.MIN);
    Predicate<Seen> isOpen = one -> jobRuns && one.isOpen && one.active.equals(now);
    Predicate<Seen> isLate =
        f -> f.changed.isAfter(marked) || f.active.minus(CLOSE_DELAY).isAfter(marked);
    return only(counted, isOpen.or(isLate.and(f -> isFresh(f) && !rule.isPause(f.active, now))));
  }

  /** Whether all that the job has done since is to truncate a file that it had just finished. */
  boolean hasFinished(Manifest recent) {
    var since = only(counted, one -> one.changed.isAfter(recent.header().time()));
    var added = only(recent.files(), entry -> !baseTimes.contains(entry.file().modified()));
    return recent.assessment().filter(one -> one.stability() == Stability.RECENT).isPresent()
        && since.size() == 1
        && added.stream()
            .anyMatch(
                f -> f.name().equals(since.get(0).name) && f.file().size() > since.get(0).size);
  }

  /** The highest of numbered siblings, if it lacks the marker and has changed after theirs. */
  Optional<String> unmarked() {
    List<Seen> markers = only(seen.values(), one -> one.isMarker);
    var directories = only(seen.values(), one -> one.isDirectory && !markers.isEmpty());
    var marked = setOf(markers.stream().flatMap(one -> upwards(one.name)).toList(), at -> at);
    var bare = only(directories, one -> !marked.contains(one.name));
    return directories.stream().collect(groupingBy(one -> stem(one.name))).values().stream()
        .map(twins -> Collections.max(twins, comparing(one -> one.name, FileNames.BY_NUMBERS)))
        .filter(last -> markers.stream().anyMatch(m -> precedes(m, last)))
        .filter(last -> only(bare, at -> areNamesakes(at.name, last.name)).equals(List.of(last)))
        .max(comparing(one -> one.modified))
        .map(one -> one.name);
  }

  private static boolean precedes(Seen marker, Seen directory) {
    return directory.modified.isAfter(marker.modified)
        && upwards(parent(marker.name)).map(FileNames::stem).anyMatch(stem(directory.name)::equals);
  }

  /** A missing file of the newest checkpoint, or of the newest one that has its marker. */
  Optional<String> lacking(Map<String, Instant> missing) {
    boolean hasAll = missing.isEmpty() && blocked.isEmpty();
    var all = only(counted, one -> !hasAll && (one.isLarge || !one.isOpen));
    Instant marked = marker.map(one -> one.changed).orElse(Instant.MIN);
    var lost =
        Stream.of(all, only(all, one -> !one.changed.isAfter(marked)))
            .filter(files -> !files.isEmpty())
            .flatMap(files -> lostOf(files, marked, missing));
    Predicate<String> succeeds = at -> replaced.stream().anyMatch(f -> partAtNumbers(at, f.name()));
    return Stream.concat(lost, blocked.stream().filter(succeeds.and(this::isNew))).findFirst();
  }

  /** A checkpoint is its last file's numbered directory, burst, and overwritten neighbours. */
  private Stream<String> lostOf(List<Seen> files, Instant marked, Map<String, Instant> lost) {
    var byAge = files.stream().sorted(comparing((Seen one) -> one.changed).reversed()).toList();
    Seen last = byAge.get(0);
    Instant start = last.changed;
    for (Seen one : byAge) {
      start = rule.isPause(one.changed, start) ? start : Activity.earlier(start, one.began);
    }
    Instant from = start;
    Instant to = Collections.max(List.of(marked, last.changed));
    Predicate<Seen> isInBurst = f -> !rule.isPause(f.changed, from) && !rule.isPause(to, f.changed);
    var numbered = upwards(parent(last.name)).filter(at -> !stem(at).equals(at));
    String home = numbered.reduce((lower, upper) -> isNew(upper) ? upper : lower).orElse("/");
    var known = Stream.concat(baseNames.stream(), seen.keySet().stream());
    boolean hasTwin = known.anyMatch(any -> !any.equals(home) && stem(any).equals(stem(home)));
    List<String> found = new ArrayList<>();
    for (Seen one : only(seen.values(), any -> lost.containsKey(any.name))) {
      boolean isOld = !isNew(last.name) && !isNew(one.name);
      boolean inPlace = isOld && parent(one.name).equals(parent(last.name));
      boolean log = one.isLog ? one.isOpen || one.isSteady || !inPlace : one.isOpen && !one.isLarge;
      boolean isNear = isInBurst.test(one) || (inPlace && (one.isLarge || one.name.contains("/")));
      boolean wasThere = !lost.getOrDefault(one.name, to).isBefore(last.began);
      boolean isInside = isIn(one.name, home) && !one.isLog && (wasThere || hasTwin);
      if (one == last || isInside || (!log && wasThere && isNear)) {
        found.add(one.name);
      }
    }
    var parts = only(files, one -> isFresh(one) ? isInBurst.test(one) : !isNew(last.name));
    for (String name : only(blocked, any -> isFresh(last) || isNew(any))) { // has unknown contents
      boolean isRank = partAtNumbers(name, last.name) && (isNew(name) || !isNew(parent(last.name)));
      boolean isInside = isIn(name, home) && (hasTwin || isNew(home));
      boolean hasPart = parts.stream().anyMatch(one -> isIn(one.name, name));
      if (isRank || isInside || hasPart || rule.markers().matches(name)) {
        found.add(name);
      }
    }
    return found.stream();
  }
}
