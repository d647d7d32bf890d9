package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Deletes old generations, and what failed passes have left. It deletes a file only if a plan names
 * it. A pass for a generation that exists can no longer succeed, and a pass for a later one needs
 * only its own files and those of the newest generation. So pruning needs no lock and no clock.
 */
record Pruner(PersistTarget target, Workers workers) {
  private static final Pattern PLANNED = Pattern.compile("(?m)^(\\d{1,18}) (.+)$");

  /**
   * Keeps this generation, all later ones, {@code keep - 1} earlier ones, its {@link
   * RetainedGenerations}, the newest whole one, to which the target's link then leads, and the last
   * whole copies of their torn files.
   */
  void prune(Manifest newest, int keep) throws IOException {
    List<Manifest> kept = new ArrayList<>(List.of(newest));
    List<IOException> refusals = new ArrayList<>();
    ResumabilityHistory history = new ResumabilityHistory(target);
    RetainedGenerations retained = history.savesOf(newest);
    Predicate<Manifest> isWhole = one -> history.stabilityOf(one).isWhole();
    List<Generation> unneeded = new ArrayList<>();
    for (long number :
        Generation.numbers(target).headSet(newest.generation(), false).descendingSet()) {
      Generation older = Generation.read(target, number).orElse(null);
      if (older == null) {
        continue;
      }
      if (kept.size() < keep && older.manifest().isEmpty()) {
        throw new IOException(
            "%s: move it and %s out of the target, or wait until newer generations displace it"
                .formatted(older.problem(), TargetKeys.filesOf(target, number)));
      }
      if (kept.size() < keep
          || (retained.has(number) && older.manifest().isPresent())
          || (older.manifest().filter(isWhole).isPresent() && kept.stream().noneMatch(isWhole))
          || !older.hasMark()) {
        older.manifest().ifPresent(kept::add);
      } else {
        unneeded.add(older);
      }
    }
    Set<Long> wholeCopies = new HashSet<>();
    kept.forEach(one -> wholeCopies.addAll(one.lastWholeCopies()));
    for (Generation older : Lists.only(unneeded, one -> wholeCopies.contains(one.number()))) {
      unneeded.remove(older);
      older.manifest().ifPresent(kept::add);
    }
    // A single pass right after a save is not known to be at rest, but may be all that there is.
    Optional<Manifest> only =
        Optional.of(newest)
            .filter(one -> retained.last() == 0 && history.stabilityOf(one) == Resumability.RECENT);
    Optional<String> current =
        kept.stream().filter(isWhole).findFirst().or(() -> only).flatMap(Manifest::directory);
    attempt(any -> target.setCurrent(current), TargetKeys.CURRENT, refusals);
    for (Generation older : unneeded) {
      if (!attempt(target::delete, TargetKeys.manifest(older.number()), refusals)) {
        older.manifest().ifPresent(kept::add);
      }
    }
    Set<String> needed = new HashSet<>();
    kept.forEach(one -> one.files().forEach(entry -> needed.add(entry.key())));
    deleteExcept(
        needed, key -> TargetKeys.generationOf(key).orElse(Long.MAX_VALUE) <= newest.generation());
    workers.forEach(history.staleMarks(), target::delete);
    if (!refusals.isEmpty()) {
      throw refusals.get(0);
    }
  }

  /**
   * @param ended whether a key is of a pass that will write no manifest any more
   */
  void deleteExcept(Set<String> needed, Predicate<String> ended) throws IOException {
    Map<String, Set<String>> byPass =
        target.list(TargetKeys.FILES).keySet().stream()
            .collect(
                Collectors.groupingBy(
                    key -> TargetKeys.passOf(key).orElse(""), Collectors.toSet()));
    List<IOException> refusals = new ArrayList<>();
    for (String plan : target.list(TargetKeys.PLANS).keySet()) {
      Optional<String> pass =
          TargetKeys.passOf(plan).filter(name -> plan.equals(TargetKeys.PLANS + name));
      if (pass.isPresent() && ended.test(plan)) {
        Set<String> stored = byPass.getOrDefault(pass.get(), Set.of());
        attempt(key -> prunePass(key, stored, needed), plan, refusals);
      }
    }
    target.abortCreates(ended);
    if (!refusals.isEmpty()) {
      throw refusals.get(0);
    }
  }

  /** The plan goes last, so that the next pruning finishes one that was killed. */
  private void prunePass(String plan, Set<String> stored, Set<String> needed) throws IOException {
    boolean isNeeded = stored.stream().anyMatch(needed::contains);
    if (isNeeded && needed.containsAll(stored)) {
      return;
    }
    Map<String, Long> unneeded = new HashMap<>(planned(plan));
    unneeded.keySet().removeIf(needed::contains);
    workers.forEach(
        unneeded.entrySet(),
        file -> {
          if (stored.contains(file.getKey())) {
            target.delete(file.getKey());
          } else if (!isNeeded) {
            target.abortWrite(file.getKey(), file.getValue());
          }
        });
    if (!isNeeded) {
      target.delete(plan);
      deleteLateArrivals(unneeded.keySet().stream().filter(key -> !stored.contains(key)).toList());
    }
  }

  /** A writer that has still seen the plan after its last file leaves that file to us. */
  private void deleteLateArrivals(List<String> missing) throws IOException {
    if (!missing.isEmpty()) {
      workers.forEach(
          Lists.only(missing, target.list(TargetKeys.FILES)::containsKey), target::delete);
    }
  }

  /** Sizes by key. Empty if another process has pruned the pass. */
  private Map<String, Long> planned(String plan) throws IOException {
    String text = target.read(plan).map(bytes -> new String(bytes, UTF_8)).orElse("");
    return PLANNED
        .matcher(text)
        .results()
        .filter(line -> TargetKeys.isFile(line.group(2)))
        .filter(line -> TargetKeys.passOf(line.group(2)).equals(TargetKeys.passOf(plan)))
        .collect(
            Collectors.toMap(
                line -> line.group(2), line -> Long.valueOf(line.group(1)), Math::max));
  }

  /** One key that may not be deleted must not make all later generations stay. */
  @CanIgnoreReturnValue
  private static boolean attempt(
      Workers.Task<String> deletion, String key, List<IOException> refusals) throws IOException {
    try {
      deletion.run(key);
      return true;
    } catch (IOException e) {
      if (BucketTarget.isOutage(e) || e instanceof InterruptedIOException) {
        throw e;
      }
      refusals.add(e);
      return false;
    }
  }
}
