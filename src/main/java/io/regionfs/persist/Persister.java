package io.regionfs.persist;

import com.google.errorprone.annotations.FormatMethod;
import io.regionfs.archive.Digest;
import io.regionfs.archive.EvictionAttributes;
import io.regionfs.archive.Exclusions;
import io.regionfs.archive.FileChangedException;
import io.regionfs.archive.FileStatus;
import io.regionfs.archive.HeldFile;
import io.regionfs.archive.HoldPolicy;
import io.regionfs.archive.LostFileException;
import io.regionfs.archive.MemoryGuard;
import io.regionfs.archive.MountAttributes;
import io.regionfs.archive.Progress;
import io.regionfs.archive.TreeSnapshot;
import io.regionfs.archive.Workers;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.NativeText;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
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
  private final InstantSource clock;
  private final Workers workers = new Workers();
  private final Pruner pruner;

  private final GenerationWriter writer;
  private final Assessor assessor;

  /** What the last pass has seen. */
  private Activity.@Nullable Look lastLook;

  /** Of the latest attempt of this call. */
  private volatile @Nullable HoldPolicy running;

  private volatile JobState job = JobState.RUNNING;
  private boolean force;

  /** Whether passes first look for lost files. That opens each new file once more. */
  private boolean expectsLosses;

  /** Of the latest attempt. */
  private LostFiles lost = LostFiles.NONE;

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
      @Nullable Integer keep,
      Exclusions excluded,
      boolean force,
      boolean ownsMount,
      QuietRule quiet) {
    public Options(@Nullable Integer keep, Exclusions excluded, boolean force, boolean ownsMount) {
      this(keep, excluded, force, ownsMount, QuietRule.DEFAULT);
    }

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
      Stability stability,
      List<Progress.Warning> warnings,
      Optional<IOException> pruningFailure) {}

  /** What a look between passes suggests. */
  public enum Advice {
    /** The directory has become quiet since the last pass. */
    PASS,
    /** A pass would copy a large file that is not finished. */
    WAIT,
    NONE
  }

  /** The caller closes the target. */
  public Persister(Path directory, Target target, Options options) {
    this(directory, target, options, InstantSource.system());
  }

  Persister(Path directory, Target target, Options options, InstantSource clock) {
    this.clock = clock;
    this.directory = directory;
    this.target = target;
    this.options = options;
    this.force = options.force;
    this.pruner = new Pruner(target, workers);
    this.writer = new GenerationWriter(target, pruner);
    this.assessor = new Assessor(options.quiet);
  }

  /** The directory's newest generation, as far as this object knows. For any thread. */
  public Optional<Manifest> last() {
    return Optional.ofNullable(own).flatMap(Generation::manifest);
  }

  /** The directory has just been loaded. */
  public void onLoaded(Restore restore) throws IOException {
    filesystem = FilesAt.stat(NativeText.of(directory.toRealPath())).filesystem();
    own = restore.newest();
    assessor.onLoaded(restore.manifest(), restore.stability());
  }

  /** Counts for the passes that begin later. For any thread. */
  public void onJobEnded(JobState state) {
    job = state;
    Optional.ofNullable(running).ifPresent(HoldPolicy::onWritersEnded);
  }

  /** The job has just ended by SIGKILL. For any thread. */
  public void onJobKilled() {
    assessor.onJobKilled(clock.instant());
  }

  /** Looks at the directory without opening its files, and without the target. */
  public Advice look() throws IOException {
    Activity.Look look = lookNow();
    Activity.Look last = lastLook;
    if (look.isQuiet()
        && (last == null || !last.isQuiet() || look.written().isAfter(last.written()))) {
      return Advice.PASS;
    }
    return look.writesLargeFile() ? Advice.WAIT : Advice.NONE;
  }

  private Activity.Look lookNow() throws IOException {
    try (Lineage lineage = new Lineage(directory)) {
      Instant now = clock.instant();
      return assessor.look(FileStatus.below(lineage.directory(), excluded(), workers), now);
    }
  }

  /**
   * Returns when the target has a state that the directory had during this call.
   *
   * @param sent counts what is written to the target
   */
  public Outcome persist(Progress sent) throws IOException {
    running = null;
    for (int passes = 1; ; passes++) {
      Optional<Generation> base = Generation.newest(target);
      try (Lineage lineage = new Lineage(directory)) {
        requireMayContinue(base, lineage);
        Outcome outcome = pass(base, lineage, sent);
        lost.warn(sent);
        expectsLosses = !lost.names().isEmpty();
        return outcome;
      } catch (LostFileException e) {
        if (expectsLosses) {
          throw e;
        }
        expectsLosses = true;
      } catch (FileChangedException | GenerationWriter.OvertakenException e) {
        if (passes >= MOST_PASSES) {
          throw e;
        }
      } catch (IOException e) {
        if (!GenerationWriter.isFull(e) || !makeRoom(base) || passes >= MOST_PASSES) {
          throw e;
        }
      }
    }
  }

  /**
   * For a pass that no other follows. If a job would fall back from its generation only because
   * that was recent, this waits a few seconds to see whether the directory stays as it was.
   */
  public Outcome confirm(Outcome outcome) throws IOException, InterruptedException {
    Activity.Look then = Objects.requireNonNull(lastLook);
    Duration left = Duration.between(clock.instant(), then.written().plus(options.quiet.time()));
    Manifest manifest = outcome.manifest;
    if ((outcome.stability != Stability.RECENT && !assessor.doubtsFirstCheckpoint())
        || manifest.files().isEmpty()
        || job != JobState.RUNNING
        || left.compareTo(QuietRule.DEFAULT.time()) > 0) {
      return outcome;
    }
    History history = new History(target);
    if (outcome.stability != Stability.PARTIAL
        && history.newest(manifest, Stability.FINAL).isEmpty()) {
      return outcome;
    }
    TimeUnit.MILLISECONDS.sleep(left.toMillis() + 1);
    Activity.Look now = lookNow();
    if (!now.isQuiet() || now.written().isAfter(then.written())) {
      return outcome;
    }
    boolean inherited = manifest.assessment().filter(Manifest.Assessment::inherited).isPresent();
    return prune(
        manifest,
        outcome.isNew,
        history.raise(manifest, inherited ? Stability.FINAL : Stability.QUIET),
        outcome.warnings);
  }

  private boolean makeRoom(Optional<Generation> base) throws IOException {
    try (Lineage lineage = new Lineage(directory)) {
      Optional<Manifest> manifest = base.flatMap(Generation::manifest);
      return manifest.isPresent() == base.isPresent()
          && writer.makeRoom(manifest, lineage.id(), keep(manifest));
    }
  }

  private int keep(Optional<Manifest> base) {
    return Objects.requireNonNullElse(
        options.keep, base.map(one -> one.header().keep()).orElse(DEFAULT_KEEP));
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

  @SuppressWarnings("try") // the guard works by itself
  private Outcome pass(Optional<Generation> base, Lineage lineage, Progress sent)
      throws IOException {
    JobState state = job;
    Optional<Manifest> trusted = base.flatMap(Generation::manifest).filter(any -> !force);
    List<Manifest.Entry> reusable = writer.reusable(trusted, numberOf(base) + 1);
    String source = lineage.id();
    Set<String> changing = Optional.ofNullable(running).map(HoldPolicy::changing).orElse(Set.of());
    Map<String, Digest> digests = digests(base, reusable, lineage);
    lost = expectsLosses ? findLost(lineage, trusted, reusable, digests.keySet()) : LostFiles.NONE;
    HoldPolicy policy = new HoldPolicy(digests, assessor.logsAfter(trusted), changing);
    running = policy;
    try (TreeSnapshot snapshot =
            TreeSnapshot.take(lineage.directory(), excluded(), policy, workers);
        MemoryGuard guard = new MemoryGuard(lineage.directory(), snapshot.files())) {
      Instant time = clock.instant().minus(snapshot.age());
      requireLoaded(lineage);
      requireWhole(snapshot, trusted);
      List<FileStatus> files = snapshot.files().stream().map(HeldFile::status).toList();
      Activity.Look look = assessor.look(files, time);
      lastLook = look;
      var found =
          new Assessor.State(
              snapshot.members().stream().map(TreeSnapshot.Member::file).toList(),
              files,
              look,
              time.truncatedTo(ChronoUnit.MILLIS),
              source);
      History history = new History(target);
      Draft draft =
          new Draft(
              base,
              snapshot,
              found,
              assessor.assess(found, state, trusted, history),
              MountAttributes.hosts(lineage.directory()));
      try {
        Pass pass = newPass(draft, reusable);
        if (trusted.isPresent() && pass.repeats(trusted.get())) {
          new KnownVersions(lineage, workers)
              .note(base.orElseThrow(), trusted.get(), pass.versions());
          snapshot.close();
          return prune(
              trusted.get(),
              false,
              history.raise(trusted.get(), draft.assessment.stability()),
              snapshot.warnings());
        }
        return prune(
            write(pass, draft, sent), true, draft.assessment.stability(), snapshot.warnings());
      } catch (FileChangedException e) {
        snapshot.onFailure(e);
        throw e;
      }
    }
  }

  private Exclusions excluded() {
    return options.excluded.withFiles(lost.names());
  }

  private LostFiles findLost(
      Lineage lineage,
      Optional<Manifest> base,
      List<Manifest.Entry> reusable,
      Set<String> knownVersions)
      throws IOException {
    Collection<FileStatus> files = FileStatus.below(lineage.directory(), options.excluded, workers);
    List<FileStatus> unsaved =
        files.stream()
            .filter(file -> file.version().isEmpty() || !knownVersions.contains(file.version()))
            .toList();
    Set<String> keys = reusable.stream().map(Manifest.Entry::key).collect(Collectors.toSet());
    return LostFiles.of(
        LostFiles.probe(lineage.directory(), unsaved, workers),
        files,
        base.map(Manifest::files).orElse(List.of()).stream()
            .filter(entry -> keys.contains(entry.key()))
            .toList(),
        options.quiet.time());
  }

  /** A generation before it is written. */
  private record Draft(
      Optional<Generation> base,
      TreeSnapshot snapshot,
      Assessor.State state,
      Manifest.Assessment assessment,
      List<MountAttributes.Host> hosts) {}

  /** By version, of the files that need not be read. */
  private Map<String, Digest> digests(
      Optional<Generation> base, List<Manifest.Entry> reusable, Lineage lineage)
      throws IOException {
    Map<String, Digest> digests = new HashMap<>();
    if (base.isPresent() && !force) {
      digests.putAll(new KnownVersions(lineage, workers).read(base.get(), target));
    }
    reusable.forEach(entry -> digests.put(entry.version(), entry.digest()));
    return digests;
  }

  private Pass newPass(Draft draft, List<Manifest.Entry> reusable) throws IOException {
    Pass pass =
        new Pass(
            numberOf(draft.base) + 1, draft.snapshot, draft.state.look().logs(), target, workers);
    pass.reuse(reusable);
    pass.keep(lost.kept());
    return pass;
  }

  private Manifest write(Pass pass, Draft draft, Progress sent) throws IOException {
    Optional<Generation> written;
    try (Copiers copiers = Copiers.of(directory, target, sent)) {
      written = writer.write(pass, header(pass, draft), copiers, sent);
    }
    if (written.isEmpty()) {
      Pass alone = newPass(draft, writer.leftovers());
      written = writer.write(alone, header(alone, draft), Copiers.none(), sent);
    }
    own = written.orElseThrow();
    force = false;
    assessor.onWritten();
    return written.flatMap(Generation::manifest).orElseThrow();
  }

  private Manifest.Header header(Pass pass, Draft draft) {
    Optional<Manifest> previous = draft.base.flatMap(Generation::manifest);
    Stream<String> hosts =
        Stream.concat(
            draft.hosts.stream().map(MountAttributes.Host::name),
            draft.snapshot.files().stream().map(HeldFile::home));
    return new Manifest.Header(
        numberOf(draft.base) + 1,
        pass.name(),
        previous.map(one -> one.header().pass()).orElse(""),
        draft.state.source(),
        draft.state.time(),
        keep(previous),
        draft.assessment,
        HostOrder.of(hosts));
  }

  private Outcome prune(
      Manifest newest, boolean isNew, Stability stability, List<Progress.Warning> warnings) {
    try {
      pruner.prune(newest, keep(Optional.of(newest)));
      return new Outcome(newest, isNew, stability, warnings, Optional.empty());
    } catch (IOException e) {
      return new Outcome(newest, isNew, stability, warnings, Optional.of(e));
    }
  }

  @Override
  public void close() {
    workers.close();
  }
}
