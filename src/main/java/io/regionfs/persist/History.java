package io.regionfs.persist;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The stability of a target's generations. It can rise after a manifest was written, when the
 * directory stays as it was. An empty key then says so, because another generation would displace
 * one that differs.
 */
public final class History {
  private static final Pattern MARK = Pattern.compile("(.*)\\.(?:recent|final|quiet)");

  private final Target target;
  private final Set<String> plans;

  public History(Target target) throws IOException {
    this.target = target;
    this.plans = target.list(Keys.PLANS).keySet();
  }

  public Stability stabilityOf(Manifest manifest) {
    Stability written =
        manifest.assessment().map(Manifest.Assessment::stability).orElse(Stability.RECENT);
    return Stream.of(Stability.values())
        .filter(one -> one == written || plans.contains(mark(manifest, one)))
        .max(Comparator.naturalOrder())
        .orElseThrow();
  }

  private static String mark(Manifest manifest, Stability stability) {
    return Keys.PLANS + manifest.header().pass() + "." + stability.word();
  }

  /** Returns the stability that the generation has now. */
  Stability raise(Manifest manifest, Stability to) throws IOException {
    Stability known = stabilityOf(manifest);
    if (known.isAtLeast(to)
        || Keys.passOf(Keys.PLANS + manifest.header().pass())
            .filter(manifest.header().pass()::equals)
            .isEmpty()) {
      return known;
    }
    target.create(mark(manifest, to), new byte[0]);
    return to;
  }

  /** This generation, or the newest before it, that is at least so stable. */
  Optional<Manifest> newest(Manifest from, Stability least) throws IOException {
    if (stabilityOf(from).isAtLeast(least)) {
      return Optional.of(from);
    }
    for (long number :
        Generation.numbers(target).headSet(from.generation(), false).descendingSet()) {
      Optional<Manifest> found =
          Generation.read(target, number)
              .flatMap(Generation::manifest)
              .filter(older -> stabilityOf(older).isAtLeast(least));
      if (found.isPresent()) {
        return found;
      }
    }
    return Optional.empty();
  }

  /**
   * The generation from which a job resumes.
   *
   * @param mostLost for how long the job may have gone on writing after an older one
   */
  Manifest resumable(Manifest newest, Duration mostLost) throws IOException {
    Manifest.Assessment last = newest.header().assessment();
    if (last == null || mostLost.isZero()) {
      return newest;
    }
    for (Stability least : List.of(Stability.FINAL, Stability.RECENT)) {
      Optional<Manifest> found =
          newest(newest, least)
              .filter(older -> !last.written().isAfter(endOf(older, last.since()).plus(mostLost)));
      if (found.isPresent()) {
        return found.get();
      }
    }
    return newest;
  }

  /**
   * A quiet state lasts until the next generation, however long the job computes or waits in a
   * queue.
   */
  static Instant endOf(Manifest older, Instant unquietSince) {
    return Collections.max(List.of(older.header().time(), unquietSince));
  }

  /** The marks of generations that are gone. */
  List<String> staleMarks() throws IOException {
    Set<Long> present = Generation.numbers(target);
    return plans.stream()
        .filter(
            key -> {
              Matcher mark = MARK.matcher(key);
              return mark.matches()
                  && key.lastIndexOf('/') < Keys.PLANS.length()
                  && Keys.generationOf(mark.group(1)).stream()
                      .anyMatch(number -> !present.contains(number));
            })
        .toList();
  }
}
