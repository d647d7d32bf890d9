package io.regionfs.copy.persist;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The {@link Resumability} of generations. If it rises after a manifest was written, an empty key
 * says so.
 */
public final class ResumabilityHistory {
  private static final Pattern MARK =
      Pattern.compile(TargetKeys.PLANS + "(\\d{8,18})-\\p{XDigit}{16}\\.(?:recent|final|quiet)");

  private final PersistTarget target;
  private final Set<String> plans;

  public ResumabilityHistory(PersistTarget target) throws IOException {
    this.target = target;
    this.plans = target.list(TargetKeys.PLANS).keySet();
  }

  public Resumability stabilityOf(Manifest manifest) {
    var written =
        manifest.assessment().map(Manifest.Assessment::stability).orElse(Resumability.RECENT);
    return Collections.max(
        Lists.only(
            List.of(Resumability.values()),
            one -> one == written || plans.contains(mark(manifest, one))));
  }

  private static String mark(Manifest manifest, Resumability resumability) {
    return TargetKeys.PLANS + manifest.header().pass() + "." + resumability.word();
  }

  /** Returns the stability that the generation has now. */
  @CanIgnoreReturnValue
  Resumability raise(Manifest manifest, Resumability to) throws IOException {
    Resumability known = stabilityOf(manifest);
    if (!to.isWhole() || known.compareTo(to) >= 0 || !MARK.matcher(mark(manifest, to)).matches()) {
      return known;
    }
    target.create(mark(manifest, to), new byte[0]);
    return to;
  }

  /** Empty if it is gone or damaged. */
  Optional<Manifest> read(long number, Manifest known) throws IOException {
    if (number == 0 || number == known.generation()) {
      return Optional.of(known).filter(any -> number > 0);
    }
    return Generation.manifestOf(target, number);
  }

  RetainedGenerations savesOf(Manifest manifest) throws IOException {
    Manifest.Assessment written = manifest.header().assessment();
    RetainedGenerations retained = written == null ? null : written.saves();
    if (retained != null) {
      return stabilityOf(manifest).isWhole()
          ? retained.withRest(manifest.generation(), true)
          : retained;
    }
    retained = RetainedGenerations.NONE; // earlier releases have noted none
    for (long number : Generation.numbers(target).headSet(manifest.generation(), true)) {
      var one = read(number, manifest).filter(any -> !any.files().isEmpty());
      if (one.isPresent() && stabilityOf(one.get()).isWhole()) {
        retained = retained.withRest(number, true);
      }
    }
    return retained;
  }

  /** Without the directory that lacks its marker or a file. */
  Manifest finishedPart(Manifest manifest) {
    var half = manifest.assessment().filter(any -> !stabilityOf(manifest).isWhole());
    return manifest.without(half.map(Manifest.Assessment::unfinished).orElse(Set.of()));
  }

  /**
   * The generation whose {@link #finishedPart} a job resumes from. Empty if it gets all of the
   * newest.
   *
   * @param mostLost the value of {@code --persist-fallback}
   */
  Optional<Manifest> fallback(Manifest newest, Duration mostLost) throws IOException {
    Manifest.Assessment state = newest.header().assessment();
    boolean neverSkips = mostLost.isZero();
    if (state == null || neverSkips || stabilityOf(newest).isWhole()) {
      return Optional.empty();
    }
    if (hadNotBeenAtRestForMoreThan(mostLost, state)) {
      return Optional.of(newest);
    }
    return newestThatWasAtRest(newest, state);
  }

  private static boolean hadNotBeenAtRestForMoreThan(Duration time, Manifest.Assessment state) {
    return state.written().isAfter(state.since().plus(time));
  }

  /** The writer has recorded its choice, unless it was 0.7.0. */
  private Optional<Manifest> newestThatWasAtRest(Manifest newest, Manifest.Assessment state)
      throws IOException {
    return read(state.saves() == null ? savesOf(newest).last() : state.fallback(), newest);
  }

  /** The marks of generations that are gone. */
  List<String> staleMarks() throws IOException {
    Set<Long> present = Generation.numbers(target);
    return plans.stream()
        .map(MARK::matcher)
        .filter(mark -> mark.matches() && !present.contains(Long.valueOf(mark.group(1))))
        .map(Matcher::group)
        .toList();
  }
}
