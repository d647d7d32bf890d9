package io.regionfs.copy.persist;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.EvictionAttributes;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.copy.archive.LostStores;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.snapshot.Databases;
import io.regionfs.copy.archive.snapshot.Digest;
import io.regionfs.copy.archive.snapshot.FileStatus;
import io.regionfs.copy.archive.snapshot.HeldFile;
import io.regionfs.copy.archive.snapshot.HoldPolicy;
import io.regionfs.copy.archive.snapshot.LostFileException;
import io.regionfs.copy.archive.snapshot.MemoryGuard;
import io.regionfs.copy.archive.snapshot.Overwrites;
import io.regionfs.copy.archive.snapshot.TreeSnapshot;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Writes generations of one directory to one target. Other processes may do the same: of all passes
 * that build on generation N, only one can create the manifest N + 1. For one thread at a time.
 */
public final class Persister implements AutoCloseable {
  private static final int DEFAULT_KEEP = 3;
  private static final int MOST_PASSES = 5;
  private static final int WATCHES = 4;
  private static final Duration WATCH_PAUSE = Duration.ofMillis(250);

  private final Path directory;
  private final PersistTarget target;
  private final Options options;
  private final InstantSource clock;
  private final Workers workers = new Workers();
  private final Pruner pruner;
  private final GenerationWriter writer;
  private final Assessor assessor;
  private final MissingFiles missing = new MissingFiles();
  private final Tears tears = new Tears();

  /** Of the latest attempt of this call. */
  private volatile @Nullable HoldPolicy running;

  private boolean force;

  /** Whether passes first look for lost files. That opens each new file once more. */
  private boolean expectsLosses;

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
    public Options {
      if (keep != null && keep < 1) {
        throw new IllegalArgumentException("at least 1 generation must be kept");
      }
    }
  }

  /**
   * @param manifest has the present state
   * @param isNew false if the target had it already
   * @param unread the files that changed too much to be read. The manifest has their last stored
   *     copies, or lacks them
   * @param doubt names the files that may lack stores into their mappings
   * @param pruningFailure the generation is safe all the same
   */
  public record Outcome(
      Manifest manifest,
      boolean isNew,
      Resumability stability,
      List<Progress.Warning> warnings,
      List<String> unread,
      Optional<String> doubt,
      Optional<IOException> pruningFailure) {}

  /** What a look between passes suggests. */
  public enum Advice {
    /** No save is under way. */
    PASS,
    /** A pass would copy a large file that is not finished. */
    WAIT,
    NONE
  }

  /** The caller closes the target. */
  public Persister(Path directory, PersistTarget target, Options options) {
    this(directory, target, options, InstantSource.system());
  }

  Persister(Path directory, PersistTarget target, Options options, InstantSource clock) {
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
    filesystem = AtSyscalls.stat(RawNames.of(directory.toRealPath())).filesystem();
    own = restore.newest();
    assessor.onLoaded(restore);
    tears.onLoaded(restore.manifest());
  }

  /** For any thread. */
  public void onJobEnded(JobState state) {
    assessor.onJobEnded(state, clock.instant());
    Optional.ofNullable(running).ifPresent(HoldPolicy::onWritersEnded);
  }

  /** Looks at the directory without opening its files, and without the target. */
  public Advice look() throws IOException {
    try (Lineage lineage = new Lineage(directory)) {
      Instant now = clock.instant();
      var names = missing.list(lineage.directory(), options.excluded, workers);
      assessor.activity.blocked = missing.blocked();
      var verdict =
          assessor.look(names, missing.since(), now, numberOf(Optional.ofNullable(own)) + 1);
      if (verdict.isWriting()) {
        return Advice.WAIT;
      }
      return verdict.assessment().stability().isWhole() ? Advice.PASS : Advice.NONE;
    }
  }

  /**
   * Returns when the target has a state that the directory had during this call.
   *
   * @param sent counts what is written to the target, without the files whose copy has failed
   */
  public Outcome persist(Progress sent) throws IOException {
    running = null;
    Set<String> failed = missing.takeBusy();
    for (int passes = 1; ; passes++) {
      Optional<Generation> base = Generation.newest(target);
      try (Lineage lineage = new Lineage(directory)) {
        requireMayContinue(base, lineage);
        Outcome outcome = pass(base, lineage, sent);
        missing.requireNoneRefused();
        missing.warn(lineage.directory(), outcome.manifest, sent);
        expectsLosses = missing.hasLost();
        return outcome;
      } catch (LostFileException e) {
        if (expectsLosses) {
          throw e;
        }
        expectsLosses = true;
      } catch (FileChangedException e) {
        boolean goesOn =
            (!failed.add(e.name()) || passes >= MOST_PASSES) && setAside(e, passes >= MOST_PASSES);
        if (passes >= (goesOn ? 2 : 1) * MOST_PASSES) {
          throw e;
        }
      } catch (IOException e) {
        boolean wasOvertaken = e instanceof GenerationWriter.OvertakenException;
        boolean mayHelp = wasOvertaken || (PersistTarget.isFull(e) && makeRoom(base));
        if (!mayHelp || passes >= MOST_PASSES) {
          throw e;
        }
      }
    }
  }

  /**
   * Watches the directory for a second, and then takes the snapshot without the file that has
   * failed a pass, if it is a log.
   *
   * @param isLastResort also if it is none, and without all large logs and mapped buffers that have
   *     changed
   * @return whether another attempt would differ
   */
  private boolean setAside(FileChangedException failure, boolean isLastResort) throws IOException {
    var _ = look();
    Instant start = clock.instant();
    boolean differs = false;
    try (Lineage lineage = new Lineage(directory)) {
      int root = lineage.directory();
      var overwrites =
          new Overwrites(root, isLastResort ? possibleBuffers(root) : List.of(), workers);
      for (int looks = 0; looks < WATCHES; looks++) {
        LockSupport.parkNanos(WATCH_PAUSE.toNanos());
        var _ = look();
      }
      Set<String> buffers = overwrites.sinceStart();
      for (DirectoryActivity.Seen file : assessor.activity.seen.values()) {
        boolean hasFailed = !file.isDirectory && file.name.equals(failure.name());
        boolean isSuspect =
            buffers.contains(file.name)
                || (file.isLog && file.isLarge && file.active.isAfter(start));
        if (isLastResort ? hasFailed || isSuspect : hasFailed && file.looksLikeLog()) {
          differs |= missing.addBusy(root, file.name, failure);
          file.isLog = file.looksLikeLog();
        }
      }
    }
    return differs;
  }

  /** The open files that are not yet known to be large logs. An attempt finds only one of them. */
  private List<String> possibleBuffers(int root) throws IOException {
    List<String> names = new ArrayList<>();
    for (DirectoryActivity.Seen file : assessor.activity.seen.values()) {
      if (file.isOpen
          && !file.isDirectory
          && !file.wasTruncated
          && !(file.isLog && file.isLarge)
          && !Databases.isPart(root, file.name)) {
        names.add(file.name);
      }
    }
    return names;
  }

  /** Makes a generation quiet if the directory is so now, and only logs have changed since. */
  public Outcome confirm(Outcome recent) throws IOException {
    Instant time = recent.manifest.header().time();
    if (look() != Advice.PASS
        || assessor.activity.seen.values().stream()
            .anyMatch(one -> !one.isLog && !one.isDirectory && one.active.isAfter(time))) {
      return recent;
    }
    Resumability raised =
        new ResumabilityHistory(target).raise(recent.manifest, Resumability.QUIET);
    return prune(recent.manifest, recent.isNew, raised, recent.warnings);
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
      throw new RefusedException(
          "generation %d has disappeared from the target: mount or restore the target, or start 'persist' again",
          known.number());
    }
    Optional<Path> evicting = EvictionAttributes.evictingAbove(directory.toRealPath());
    if (evicting.isPresent()) {
      throw evicts(evicting.get());
    }
    lineage.requireLoaded(force);
    long now = AtSyscalls.stat(lineage.directory(), "").filesystem();
    if (base.isPresent() && !force) {
      Generation newest = base.get();
      boolean isKnown = known != null && known.fingerprint().equals(newest.fingerprint());
      boolean wasReplaced = options.ownsMount && now == filesystem && isKnown;
      if (!wasReplaced && !lineage.hasWrittenOrLoaded(newest)) {
        throw new RefusedException(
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

  private void requireWhole(TreeSnapshot snapshot, Optional<Manifest> base) throws IOException {
    for (TreeSnapshot.Member member : snapshot.members()) {
      if (EvictionAttributes.evicts(member.file())) {
        throw evicts(directory.resolve(RawNames.shown(member.file().name())));
      }
    }
    if (base.isPresent()
        && !base.get().files().isEmpty()
        && missing.missingThoughReadable().isEmpty()
        && snapshot.members().stream().noneMatch(member -> member.file().isFile())) {
      throw new RefusedException(RefusedException.EMPTY);
    }
  }

  private static RefusedException evicts(Path evicting) {
    return new RefusedException(
        "%s evicts files, so a generation could lack some: pin the files' directory, or exclude it",
        evicting);
  }

  @SuppressWarnings("try") // the guard works by itself
  private Outcome pass(Optional<Generation> base, Lineage lineage, Progress sent)
      throws IOException {
    int root = lineage.directory();
    Optional<Manifest> trusted = base.flatMap(Generation::manifest).filter(any -> !force);
    List<Manifest.Entry> reusable = writer.reusable(trusted, numberOf(base) + 1);
    String source = lineage.id();
    KnownVersions versions = new KnownVersions(lineage, workers);
    Map<String, Digest> digests =
        new HashMap<>(base.isEmpty() || force ? Map.of() : versions.read(base.get(), target));
    reusable.forEach(entry -> digests.put(entry.version(), entry.digest()));
    digests.remove("");
    ResumabilityHistory history = new ResumabilityHistory(target);
    if (trusted.isPresent()) {
      assessor.continueFrom(trusted.get(), history);
    }
    tears.continueFrom(trusted.orElse(Manifest.NONE), source);
    if (expectsLosses || missing.hasLost()) {
      missing.probe(root, options.excluded, digests.keySet(), workers);
    }
    LostStores.writeBackAll(root);
    var _ = missing.findIncomplete(root, options.excluded);
    missing.requireIncompleteLeftBehind(root, trusted.orElse(Manifest.NONE));
    missing.forgetRemoved(root);
    Set<String> absent = missing.names();
    Set<String> changing = Optional.ofNullable(running).map(HoldPolicy::changing).orElse(Set.of());
    HoldPolicy policy = new HoldPolicy(digests, assessor.activity.logs(), changing);
    running = policy;
    try (var snapshot =
            TreeSnapshot.take(root, options.excluded.withFiles(absent), policy, workers);
        MemoryGuard guard = new MemoryGuard(root, snapshot.files())) {
      lineage.requireLoaded(false);
      if (!missing.torn().isEmpty()
          || snapshot.statuses().stream().anyMatch(FileStatus::isWritten)) {
        // A checkpoint may count rows that another host has stored since the first write-back.
        LostStores.writeBackAll(root);
      }
      List<String> markedSince = missing.findIncomplete(root, options.excluded);
      if (!markedSince.isEmpty()) { // the snapshot has them
        missing.requireNoneRefused();
        throw new LostFileException(root, markedSince.get(0));
      }
      Manifest.Header header = header(base, source, root, snapshot);
      snapshot.addTorn(missing.torn());
      requireWhole(snapshot, trusted);
      Resumability state = Objects.requireNonNull(header.assessment()).stability();
      var standIns = missing.standIns(trusted.orElse(Manifest.NONE), reusable);
      var draft = new Pass.Draft(header, snapshot, assessor.activity.logs(), standIns, tears);
      try {
        Pass pass = new Pass(draft, reusable, target, workers);
        if (trusted.isEmpty() || !pass.repeats(trusted.get()) || header.settles(trusted.get())) {
          return prune(write(pass, sent), true, state, snapshot.warnings());
        }
        versions.note(base.orElseThrow(), trusted.get(), pass.versions());
        snapshot.close();
        return prune(
            trusted.get(), false, history.raise(trusted.get(), state), snapshot.warnings());
      } catch (FileChangedException e) {
        snapshot.onFailure(e);
        throw e;
      }
    }
  }

  /** Throws if the newest checkpoint lacks a file. */
  private Manifest.Header header(
      Optional<Generation> base, String source, int root, TreeSnapshot snapshot)
      throws IOException {
    Instant time = clock.instant().minus(snapshot.age());
    List<FileStatus> names = new ArrayList<>(snapshot.statuses());
    for (String name : missing.since().keySet()) {
      FileStatus.of(root, name).ifPresent(names::add);
    }
    assessor.activity.blocked = missing.blocked();
    Assessor.Verdict verdict = assessor.look(names, missing.since(), time, numberOf(base) + 1);
    if (verdict.lacking().isPresent()) {
      throw missing.failure(root, verdict.lacking().get());
    }
    Optional<Manifest> previous = base.flatMap(Generation::manifest);
    Stream<String> hosts = MountAttributes.hosts(root).stream().map(MountAttributes.Host::name);
    return new Manifest.Header(
        numberOf(base) + 1,
        "",
        previous.map(one -> one.header().pass()).orElse(""),
        source,
        time,
        keep(previous),
        verdict.assessment(),
        HostOrder.of(Stream.concat(hosts, snapshot.files().stream().map(HeldFile::home))),
        RecordedPath.of(directory, root, previous),
        missing.missing());
  }

  private Manifest write(Pass pass, Progress sent) throws IOException {
    try (Copiers copiers = Copiers.of(directory, target, sent)) {
      Generation written = writer.write(pass, copiers, sent);
      own = written;
      force = false;
      return written.manifest().orElseThrow();
    }
  }

  private Outcome prune(
      Manifest newest, boolean isNew, Resumability stability, List<Progress.Warning> warnings) {
    List<String> unread = missing.missingThoughReadable();
    Optional<String> doubt = missing.doubt();
    try {
      assessor.continueFrom(newest, new ResumabilityHistory(target));
      pruner.prune(newest, keep(Optional.of(newest)));
      return new Outcome(newest, isNew, stability, warnings, unread, doubt, Optional.empty());
    } catch (IOException e) {
      return new Outcome(newest, isNew, stability, warnings, unread, doubt, Optional.of(e));
    }
  }

  @Override
  public void close() {
    workers.close();
  }
}
