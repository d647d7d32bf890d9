package io.regionfs.persist;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.archive.Workers;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Deletes old generations, and what failed passes have left. It deletes a file only if a plan names
 * it. A pass for a generation that exists can no longer succeed, and a pass for a later one needs
 * only its own files and those of the newest generation. So pruning needs no lock and no clock.
 */
record Pruner(Target target, Workers workers) {
  private static final Pattern PLANNED = Pattern.compile("(?m)^(\\d{1,18}) (.+)$");

  /**
   * Keeps this generation, all later ones, {@code keep - 1} earlier ones, and its {@link Saves}.
   */
  void prune(Manifest newest, int keep) throws IOException {
    List<Manifest> kept = new ArrayList<>(List.of(newest));
    Refusals refusals = new Refusals();
    History history = new History(target);
    Saves saves = history.savesOf(newest);
    for (long number :
        Generation.numbers(target).headSet(newest.generation(), false).descendingSet()) {
      Generation older = Generation.read(target, number).orElse(null);
      if (older == null) {
        continue;
      }
      if (kept.size() < keep && older.manifest().isEmpty()) {
        throw new IOException(
            older.problem() + ": remove it, or wait until newer generations displace it");
      }
      if (kept.size() < keep
          || (saves.has(number) && older.manifest().isPresent())
          || !older.hasMark()
          || !refusals.attempt(target::delete, Keys.manifest(number))) {
        older.manifest().ifPresent(kept::add);
      }
    }
    Set<String> needed = new HashSet<>();
    kept.forEach(one -> one.files().forEach(entry -> needed.add(entry.key())));
    deleteExcept(
        needed, key -> Keys.generationOf(key).orElse(Long.MAX_VALUE) <= newest.generation());
    workers.forEach(history.staleMarks(), target::delete);
    refusals.throwFirst();
  }

  /**
   * @param ended whether a key is of a pass that will write no manifest any more
   */
  void deleteExcept(Set<String> needed, Predicate<String> ended) throws IOException {
    Map<String, Set<String>> byPass =
        target.list(Keys.FILES).keySet().stream()
            .collect(Collectors.groupingBy(key -> Keys.passOf(key).orElse(""), Collectors.toSet()));
    Refusals refusals = new Refusals();
    for (String plan : target.list(Keys.PLANS).keySet()) {
      Optional<String> pass = Keys.passOf(plan).filter(name -> plan.equals(Keys.PLANS + name));
      if (pass.isPresent() && ended.test(plan)) {
        refusals.attempt(
            key -> prunePass(key, byPass.getOrDefault(pass.get(), Set.of()), needed), plan);
      }
    }
    target.abortCreates(ended);
    refusals.throwFirst();
  }

  /** The plan goes last, so that the next pruning finishes one that was killed. */
  private void prunePass(String plan, Set<String> stored, Set<String> needed) throws IOException {
    boolean isNeeded = stored.stream().anyMatch(needed::contains);
    if (isNeeded && needed.containsAll(stored)) {
      return;
    }
    workers.forEach(
        planned(plan).entrySet().stream().filter(file -> !needed.contains(file.getKey())).toList(),
        file -> {
          if (stored.contains(file.getKey())) {
            target.delete(file.getKey());
          } else if (!isNeeded) {
            target.abortWrite(file.getKey(), file.getValue());
          }
        });
    if (!isNeeded) {
      target.delete(plan);
    }
  }

  /** Sizes by key. */
  private Map<String, Long> planned(String plan) throws IOException {
    try {
      Map<String, Long> sizes = new HashMap<>();
      for (Matcher line = PLANNED.matcher(new String(target.read(plan), UTF_8)); line.find(); ) {
        sizes.merge(line.group(2), Long.valueOf(line.group(1)), Math::max);
      }
      sizes
          .keySet()
          .removeIf(key -> !Keys.isFile(key) || !Keys.passOf(key).equals(Keys.passOf(plan)));
      return sizes;
    } catch (NoSuchFileException e) {
      return Map.of(); // another process has pruned the pass
    }
  }

  /** One key that may not be deleted must not make all later generations stay. */
  private static final class Refusals {
    private @Nullable IOException first;

    @CanIgnoreReturnValue
    boolean attempt(Workers.Task<String> deletion, String key) throws IOException {
      try {
        deletion.run(key);
        return true;
      } catch (IOException e) {
        if (BucketTarget.isOutage(e) || e instanceof InterruptedIOException) {
          throw e;
        }
        first = first != null ? first : e;
        return false;
      }
    }

    void throwFirst() throws IOException {
      if (first != null) {
        throw first;
      }
    }
  }
}
