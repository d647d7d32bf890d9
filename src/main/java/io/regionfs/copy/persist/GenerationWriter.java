package io.regionfs.copy.persist;

import io.regionfs.copy.archive.EffectiveAccess;
import io.regionfs.copy.archive.EffectiveAccessTree;
import io.regionfs.copy.archive.Progress;
import java.io.IOException;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Stores the files of passes and commits their manifests. Passes that keep failing neither send a
 * file twice nor fill the target. For one thread at a time.
 */
final class GenerationWriter {
  private final PersistTarget target;
  private final Pruner pruner;

  /** Our passes that have failed before their manifest, and the files that they have stored. */
  private final Set<String> failedPasses = new HashSet<>();

  private List<Manifest.Entry> leftovers = List.of();

  GenerationWriter(PersistTarget target, Pruner pruner) {
    this.target = target;
    this.pruner = pruner;
  }

  /** The files that the target has, and that nobody prunes until this generation exists. */
  List<Manifest.Entry> reusable(Optional<Manifest> base, long number) throws IOException {
    Map<String, Long> sizes = target.list(TargetKeys.FILES);
    return Stream.concat(
            base.stream().flatMap(manifest -> manifest.files().stream()),
            leftovers.stream()
                .filter(entry -> TargetKeys.generationOf(entry.key()).orElse(0) == number))
        .filter(entry -> sizes.getOrDefault(entry.key(), -1L) == entry.file().size())
        .toList();
  }

  Generation write(Pass first, Copiers copiers, Progress sent) throws IOException {
    Pass pass = first;
    try {
      for (Copiers helping = copiers; !store(pass, helping, sent); helping = Copiers.none()) {
        pass = pass.again();
      }
      Optional<Generation> written = commit(target, pass.manifest());
      if (written.isPresent()) {
        leftovers = List.of();
        return written.get();
      }
    } catch (IOException e) {
      // The winner of a race prunes our directories and uploads, and the files that we link.
      if (BucketTarget.isOutage(e)
          || Generation.numbers(target).ceiling(pass.generation()) == null) {
        throw e;
      }
    }
    pass.writePlan(); // the winner may have pruned it before our last files arrived
    throw new OvertakenException();
  }

  private boolean store(Pass pass, Copiers copiers, Progress sent) throws IOException {
    deleteFailedExcept(pass.stored());
    failedPasses.add(pass.name());
    try {
      boolean isComplete = pass.store(copiers, sent);
      if (isComplete) {
        failedPasses.clear(); // even a failed commit may take effect, and needs their files
      }
      return isComplete;
    } finally {
      leftovers = pass.stored();
    }
  }

  private void deleteFailedExcept(List<Manifest.Entry> needed) throws IOException {
    if (!failedPasses.isEmpty()) {
      pruner.deleteExcept(
          needed.stream().map(Manifest.Entry::key).collect(Collectors.toSet()),
          key -> TargetKeys.passOf(key).filter(failedPasses::contains).isPresent());
    }
  }

  /**
   * Deletes what failed passes have left. Another process's pass may still run, so it is first made
   * to lose: the newest generation is committed once more, under the number that the pass wants.
   *
   * @param source the directory's id
   * @return whether more than our own files were deleted
   */
  boolean makeRoom(Optional<Manifest> base, String source, int keep) throws IOException {
    leftovers = List.of();
    deleteFailedExcept(leftovers);
    int files = target.list(TargetKeys.FILES).size();
    long number = base.map(Manifest::generation).orElse(0L) + 1;
    Optional<Manifest> newest = base;
    if (target.list(TargetKeys.PLANS).keySet().stream()
        .anyMatch(key -> TargetKeys.generationOf(key).orElse(0) == number)) {
      var none = new Manifest.Header(0, "", "", source, Instant.now(), keep, null, List.of());
      Manifest last = base.orElse(new Manifest(none, List.of()));
      Manifest again = last.repeatedAfter(last, source, last.header().assessment());
      newest = commit(target, again).flatMap(Generation::manifest);
      if (newest.isPresent() && base.isPresent()) {
        ResumabilityHistory history = new ResumabilityHistory(target);
        history.raise(again, history.stabilityOf(base.get()));
      }
    }
    if (newest.isPresent()) {
      pruner.prune(newest.get(), newest.get().generation() == number ? keep + 1 : keep);
    }
    return target.list(TargetKeys.FILES).size() < files;
  }

  /** Empty if another pass has written this generation. */
  static Optional<Generation> commit(PersistTarget target, Manifest manifest) throws IOException {
    long number = manifest.generation();
    byte[] bytes = ManifestFormat.write(manifest);
    Generation written = Generation.of(number, bytes);
    if (Generation.numbers(target).ceiling(number) == null) {
      EffectiveAccess readers =
          EffectiveAccessTree.ofListing(
              manifest.entries().stream().map(Manifest.Entry::file).toList());
      // A repeated request finds the key taken by the first.
      target.create(manifest.key(), bytes, readers);
    }
    Optional<String> stored = Generation.read(target, number).map(Generation::fingerprint);
    if (!stored.equals(Optional.of(written.fingerprint()))) {
      return Optional.empty();
    }
    Long next = Generation.numbers(target).higher(number);
    if (next == null
        || Generation.manifestOf(target, next)
            .filter(later -> later.header().previous().equals(manifest.header().pass()))
            .isPresent()) {
      return Optional.of(written);
    }
    target.delete(manifest.key()); // the number was free only because another writer had pruned it
    return Optional.empty();
  }

  static final class OvertakenException extends IOException {

    OvertakenException() {
      super("another 'persist' keeps writing generations to the target first: stop one of the two");
    }
  }
}
