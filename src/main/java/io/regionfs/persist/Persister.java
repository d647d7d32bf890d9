package io.regionfs.persist;

import com.google.errorprone.annotations.FormatMethod;
import io.regionfs.archive.EvictionAttributes;
import io.regionfs.archive.Exclusions;
import io.regionfs.archive.FileChangedException;
import io.regionfs.archive.Progress;
import io.regionfs.archive.TreeSnapshot;
import io.regionfs.archive.Workers;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.NativeText;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Writes generations of one directory to one target. Other processes may do the same: of all passes
 * that build on generation N, only one can create the manifest N + 1. For one thread at a time.
 */
public final class Persister implements AutoCloseable {
  private static final int DEFAULT_KEEP = 3;
  private static final int MOST_PASSES = 5;

  private final Path directory;
  private final Target target;
  private final Options options;
  private final Workers workers = new Workers();
  private final Pruner pruner;

  /** Our passes that have failed before their manifest, and the files that they have stored. */
  private final Set<String> failedPasses = new HashSet<>();

  private List<Manifest.Entry> leftovers = List.of();
  private boolean force;

  /** The newest generation that is known to be of this directory, and where that was then. */
  private volatile @Nullable Generation own;

  private long filesystem;

  /**
   * @param keep null: as many as the writer of the newest generation
   * @param force whether the first generation may displace any other, and sends all files again
   * @param ownsMount whether the mount lasts as long as this object. A program may then replace the
   *     directory by a new one
   */
  public record Options(
      @Nullable Integer keep, Exclusions excluded, boolean force, boolean ownsMount) {
    public Options {
      if (keep != null && keep < 1) {
        throw new IllegalArgumentException("at least 1 generation must be kept");
      }
    }
  }

  /**
   * @param manifest has the present state
   * @param isNew false if the target had it already
   * @param pruningFailure the generation is safe all the same
   */
  public record Outcome(
      Manifest manifest,
      boolean isNew,
      List<Progress.Warning> warnings,
      Optional<IOException> pruningFailure) {}

  /** The caller closes the target. */
  public Persister(Path directory, Target target, Options options) {
    this.directory = directory;
    this.target = target;
    this.options = options;
    this.force = options.force;
    this.pruner = new Pruner(target, workers);
  }

  /** The directory's newest generation, as far as this object knows. For any thread. */
  public Optional<Manifest> last() {
    return Optional.ofNullable(own).flatMap(Generation::manifest);
  }

  /** The directory has just been loaded. */
  public void onLoaded(Restore restore) throws IOException {
    filesystem = FilesAt.stat(NativeText.of(directory.toRealPath())).filesystem();
    own = restore.newest();
  }

  /**
   * Returns when the target has a state that the directory had during this call.
   *
   * @param sent counts what is written to the target
   */
  public Outcome persist(Progress sent) throws IOException {
    for (int passes = 1; ; passes++) {
      Optional<Generation> base = Generation.newest(target);
      try (Lineage lineage = new Lineage(directory)) {
        requireMayContinue(base, lineage);
        return pass(base, lineage, sent);
      } catch (FileChangedException | OvertakenException e) {
        if (passes == MOST_PASSES) {
          throw e;
        }
      }
    }
  }

  private static long numberOf(Optional<Generation> generation) {
    return generation.map(Generation::number).orElse(0L);
  }

  private void requireMayContinue(Optional<Generation> base, Lineage lineage) throws IOException {
    Generation known = own;
    if (known != null && numberOf(base) < known.number()) {
      throw refusal(
          "generation %d has disappeared from the target: mount or restore the target, or start 'persist' again",
          known.number());
    }
    Optional<Path> evicting = EvictionAttributes.evictingAbove(directory.toRealPath());
    if (evicting.isPresent()) {
      throw evicts(evicting.get());
    }
    if (force && lineage.isHalfLoaded()) {
      lineage.forgetLoad();
    }
    requireLoaded(lineage);
    long now = FilesAt.stat(lineage.directory(), "").filesystem();
    if (base.isPresent() && !force) {
      Generation newest = base.get();
      boolean wasReplaced =
          options.ownsMount
              && now == filesystem
              && known != null
              && known.fingerprint().equals(newest.fingerprint());
      if (!wasReplaced && !lineage.hasWrittenOrLoaded(newest)) {
        throw refusal(
            "%s: 'regionfs load' a generation first, choose another target, or displace its generations with 'regionfs persist --force'",
            newest.manifest().isEmpty()
                ? newest.problem()
                : "the directory has neither written nor loaded the target's generation "
                    + newest.number());
      }
      own = newest;
    }
    filesystem = now;
  }

  private static void requireLoaded(Lineage lineage) throws IOException {
    if (lineage.isHalfLoaded()) {
      throw refusal(
          "a load into the directory has not finished: repeat it with --overwrite, or accept the files with 'regionfs persist --force'");
    }
  }

  private void requireWhole(TreeSnapshot snapshot, Optional<Manifest> base) throws IOException {
    for (TreeSnapshot.Member member : snapshot.members()) {
      if (EvictionAttributes.evicts(member.file())) {
        throw evicts(directory.resolve(NativeText.shown(member.file().name())));
      }
    }
    if (base.isPresent()
        && !base.get().files().isEmpty()
        && snapshot.members().stream().noneMatch(member -> member.file().isFile())) {
      throw new RefusedException(
          "the directory has no files, and would displace generations that have: 'regionfs persist --force' allows that",
          true);
    }
  }

  private static RefusedException evicts(Path evicting) {
    return refusal(
        "%s evicts files, so a generation could lack some: pin the files' directory, or exclude it",
        evicting);
  }

  @FormatMethod
  private static RefusedException refusal(String format, Object... arguments) {
    return new RefusedException(String.format(format, arguments), false);
  }

  private Outcome pass(Optional<Generation> base, Lineage lineage, Progress sent)
      throws IOException {
    Optional<Manifest.Header> previous = base.flatMap(Generation::manifest).map(Manifest::header);
    Optional<Manifest> trusted = base.flatMap(Generation::manifest).filter(any -> !force);
    int keep =
        Objects.requireNonNullElse(
            options.keep, previous.map(Manifest.Header::keep).orElse(DEFAULT_KEEP));
    long number = numberOf(base) + 1;
    List<Manifest.Entry> reusable = reusable(trusted, number);
    String source = lineage.id();
    try (TreeSnapshot snapshot =
        TreeSnapshot.take(lineage.directory(), options.excluded, workers)) {
      Instant time = Instant.now().truncatedTo(ChronoUnit.MILLIS);
      requireLoaded(lineage);
      requireWhole(snapshot, trusted);
      Pass pass = new Pass(number, snapshot, target, workers);
      pass.reuse(reusable);
      if (trusted.isPresent() && pass.repeats(trusted.get())) {
        return prune(trusted.get(), false, snapshot, keep);
      }
      String before = previous.map(Manifest.Header::pass).orElse("");
      var header = new Manifest.Header(number, pass.name(), before, source, time, keep);
      return prune(write(pass, header, sent), true, snapshot, keep);
    }
  }

  /** The files that the target has, and that nobody prunes until this generation exists. */
  private List<Manifest.Entry> reusable(Optional<Manifest> base, long number) throws IOException {
    Map<String, Long> sizes = target.list(Keys.FILES);
    return Stream.concat(
            base.stream().flatMap(manifest -> manifest.files().stream()),
            leftovers.stream().filter(entry -> Keys.generationOf(entry.key()).orElse(0) == number))
        .filter(entry -> sizes.getOrDefault(entry.key(), -1L) == entry.file().size())
        .toList();
  }

  private Manifest write(Pass pass, Manifest.Header header, Progress sent) throws IOException {
    try {
      store(pass, sent);
      Manifest manifest = new Manifest(header, pass.entries());
      if (commit(manifest)) {
        return manifest;
      }
    } catch (IOException e) {
      // The winner of a race prunes our directories and uploads, and the files that we link.
      if (BucketTarget.isOutage(e)
          || Generation.numbers(target).ceiling(header.generation()) == null) {
        throw e;
      }
    }
    pass.writePlan(); // the winner may have pruned it before our last files arrived
    throw new OvertakenException();
  }

  /** Passes that keep failing neither send a file twice nor fill the target. */
  private void store(Pass pass, Progress sent) throws IOException {
    if (!failedPasses.isEmpty()) {
      pruner.deleteExcept(
          pass.stored().stream().map(Manifest.Entry::key).collect(Collectors.toSet()),
          key -> Keys.passOf(key).filter(failedPasses::contains).isPresent());
    }
    try {
      pass.store(sent);
      failedPasses.clear(); // even a commit that fails may take effect, and then needs their files
    } catch (IOException e) {
      failedPasses.add(pass.name());
      throw e;
    } finally {
      leftovers = pass.stored();
    }
  }

  /** Returns false if another pass has written this generation. */
  private boolean commit(Manifest manifest) throws IOException {
    long number = manifest.generation();
    byte[] bytes = ManifestFormat.write(manifest);
    Generation written = new Generation(number, bytes);
    if (Generation.numbers(target).ceiling(number) == null) {
      target.create(manifest.key(), bytes); // a repeated request finds the key taken by the first
    }
    boolean isStored =
        Generation.read(target, number)
            .filter(stored -> stored.fingerprint().equals(written.fingerprint()))
            .isPresent();
    if (isStored && isNewestOrContinued(manifest)) {
      own = written;
      force = false;
      leftovers = List.of();
      return true;
    }
    if (isStored) {
      target.delete(manifest.key());
    }
    return false;
  }

  /** False if the number was free only because another writer had pruned its generation. */
  private boolean isNewestOrContinued(Manifest manifest) throws IOException {
    Long next = Generation.numbers(target).higher(manifest.generation());
    return next == null
        || Generation.read(target, next)
            .flatMap(Generation::manifest)
            .filter(later -> later.header().previous().equals(manifest.header().pass()))
            .isPresent();
  }

  private Outcome prune(Manifest newest, boolean isNew, TreeSnapshot snapshot, int keep) {
    snapshot.close();
    try {
      pruner.prune(newest, keep);
      return new Outcome(newest, isNew, snapshot.warnings(), Optional.empty());
    } catch (IOException e) {
      return new Outcome(newest, isNew, snapshot.warnings(), Optional.of(e));
    }
  }

  private static final class OvertakenException extends IOException {
    private static final long serialVersionUID = 1;

    OvertakenException() {
      super("another 'persist' keeps writing generations to the target first: end one of the two");
    }
  }

  @Override
  public void close() {
    workers.close();
  }
}
