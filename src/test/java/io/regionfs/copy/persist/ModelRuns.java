package io.regionfs.copy.persist;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The runs of one job on a {@link ModelDirectory}: real rules, manifests and pruning, but no bytes.
 */
final class ModelRuns {
  final ModelDirectory directory = new ModelDirectory();
  final PersistTarget target = new HeapTarget();
  private final Map<String, Instant> lost = new HashMap<>();
  private final Set<String> blocked = new HashSet<>();
  private final QuietRule rule;
  private final Workers workers;
  private final Set<String> busy = new HashSet<>();
  private Assessor assessor;
  private Tears tears = new Tears();
  private @Nullable Manifest newest;
  private boolean awaitsQuiet;
  private Instant lastPass = directory.now;

  ModelRuns(String marker, Workers workers) {
    this.workers = workers;
    rule =
        new QuietRule(
            QuietRule.DEFAULT.time(),
            new Exclusions(marker.isEmpty() ? List.of() : List.of(marker)));
    assessor = new Assessor(rule);
    directory.mkdir("");
  }

  @CanIgnoreReturnValue
  Restore restart() throws IOException {
    Restore chosen =
        Restore.of(target, OptionalLong.empty()).orElseThrow().resumable(Duration.ofMinutes(15));
    lost.clear();
    blocked.clear();
    directory.pass(100_000);
    directory.load(chosen.manifest().entries());
    newest = chosen.newest().manifest().orElseThrow();
    assessor = new Assessor(rule);
    assessor.onLoaded(chosen);
    busy.clear();
    tears = new Tears();
    tears.onLoaded(chosen.manifest());
    awaitsQuiet = false;
    lastPass = directory.now;
    return chosen;
  }

  /** Lets half a second pass. */
  @CanIgnoreReturnValue
  Assessor.Verdict look() {
    directory.pass(500);
    return verdict();
  }

  private Assessor.Verdict verdict() {
    long number = newest == null ? 1 : newest.generation() + 1;
    assessor.activity.blocked = blocked;
    var names = Lists.only(directory.statuses(), one -> !isBlocked(one.name()));
    Map<String, Instant> missing = new HashMap<>(lost);
    busy.forEach(name -> missing.putIfAbsent(name, Instant.MAX));
    return assessor.look(names, missing, directory.now, number);
  }

  /** Looks, and begins a pass when {@code Schedule} would. */
  void tick(Duration interval) throws IOException {
    Assessor.Verdict verdict = look();
    long intervals = Duration.between(lastPass, directory.now).dividedBy(interval);
    if ((awaitsQuiet && verdict.assessment().stability().isWhole())
        || intervals >= (verdict.isWriting() ? 3 : 1)) {
      pass();
    }
  }

  boolean hasPassedSince(Instant time) {
    return lastPass.isAfter(time);
  }

  /** A file whose version the target has is not missed. */
  void lose(String name) {
    miss(name, directory.now);
  }

  /** A full cluster has refused stores into the file's mapping, unless it was stored before. */
  void refuseStores(String name) {
    miss(name, Instant.MAX);
  }

  /** As in {@link MissingFiles}: no older copy stands in for a file that has lost stores. */
  private boolean hasOverwrittenInVain() {
    return lost.keySet().stream()
        .anyMatch(name -> Instant.MAX.equals(lost.get(name)) && stored(name).isPresent());
  }

  private void miss(String name, Instant since) {
    if (directory.get(name).isMapped
        || stored(name)
            .filter(entry -> entry.file().modified().equals(directory.get(name).modified))
            .isEmpty()) {
      lost.put(name, since);
    }
  }

  /** As a directory that was delegated to a dead host. */
  void block(String name) {
    blocked.add(name);
  }

  private boolean isBlocked(String name) {
    return ArchivePaths.upwards(name).anyMatch(blocked::contains);
  }

  private Optional<Manifest.Entry> stored(String name) {
    return Stream.ofNullable(newest)
        .flatMap(one -> one.entries().stream())
        .filter(entry -> entry.file().name().equals(name))
        .findAny();
  }

  void end(JobState state) {
    directory.pass(100);
    directory.nodes.forEach((name, node) -> node.isOpen &= lost.containsKey(name));
    directory.nodes.values().forEach(node -> node.isMapped = false);
    assessor.onJobEnded(state, directory.now);
  }

  /** Empty if the pass is refused. */
  @CanIgnoreReturnValue
  Optional<Manifest> pass() throws IOException {
    directory.pass(1);
    lastPass = directory.now;
    awaitsQuiet = false;
    setMappedFilesAside();
    Assessor.Verdict verdict = verdict();
    if (verdict.lacking().isPresent() || hasOverwrittenInVain()) {
      return Optional.empty();
    }
    long number = newest == null ? 1 : newest.generation() + 1;
    String pass = TargetKeys.newPass(number);
    tears.continueFrom(Objects.requireNonNullElse(newest, Manifest.NONE), "");
    Set<String> logs = assessor.activity.logs();
    List<Manifest.Entry> entries =
        directory.nodes.keySet().stream()
            .flatMap(name ->
                lost.containsKey(name) || isBlocked(name)
                    ? stored(name).stream()
                    : Stream.of(directory.entry(name, pass, logs.contains(name), tears)))
            .toList();
    Manifest.Assessment state = verdict.assessment();
    var header =
        new Manifest.Header(
            number,
            pass,
            "",
            "",
            directory.now,
            1,
            state,
            List.of(),
            "",
            List.copyOf(lost.keySet()));
    if (newest != null
        && files(entries).equals(files(newest.entries()))
        && !header.settles(newest)) {
      new ResumabilityHistory(target).raise(newest, state.stability());
    } else {
      newest = new Manifest(header, entries);
      target.create(newest.key(), ManifestFormat.write(newest));
    }
    assessor.continueFrom(newest, new ResumabilityHistory(target));
    new Pruner(target, workers).prune(newest, 1);
    awaitsQuiet = !new ResumabilityHistory(target).stabilityOf(newest).isWhole();
    return Optional.of(newest);
  }

  /** As {@link Persister} does when they have failed its attempts. */
  private void setMappedFilesAside() {
    busy.clear();
    busy.addAll(Lists.only(directory.nodes.keySet(), name -> directory.get(name).isMapped));
    for (String name : busy) {
      var _ = verdict();
      DirectoryActivity.Seen file = Objects.requireNonNull(assessor.activity.seen.get(name));
      file.isLog = file.looksLikeLog();
    }
  }

  /** What tells two generations apart. */
  private static List<List<?>> files(List<Manifest.Entry> entries) {
    return entries.stream()
        .<List<?>>map(one -> List.of(one.file(), one.checksum(), one.tear() == null))
        .toList();
  }

  List<Manifest> generations() throws IOException {
    List<Manifest> all = new ArrayList<>();
    for (long number : Generation.numbers(target)) {
      all.add(Generation.read(target, number).flatMap(Generation::manifest).orElseThrow());
    }
    return all;
  }
}
