package io.regionfs.cli.up;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.output.Reporters;
import io.regionfs.cli.persist.PersistTargets;
import io.regionfs.cli.persist.Schedule;
import io.regionfs.copy.archive.CacheCopyRules;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.persist.Claim;
import io.regionfs.copy.persist.Copier;
import io.regionfs.copy.persist.JobState;
import io.regionfs.copy.persist.Manifest;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.copy.persist.RecordedPath;
import io.regionfs.copy.persist.Restore;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.Agents;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;

/**
 * The directories of {@code run --persist}. Each has a thread while the command runs. For one
 * thread at a time, except {@link #hurry}.
 */
final class PersistedDirectories implements AutoCloseable {
  /** The exit code of a shell or srun whose program has got SIGKILL. */
  static final int KILLED = 128 + 9;

  private static final int BY_SIGNAL = 128;
  private static final int TERMINATED = 128 + 15;
  private static final int MOST_NAMED = 5;

  /** One host loads less than this sooner than the others have started their copiers. */
  private static final long WORTH_COPIERS_BYTES = 16 << 20;

  private final PersistOptions options;
  private final PersistOptions.Plan plan;
  private final CommandSpec command;
  private final List<Directory> directories = new CopyOnWriteArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private final Set<Directory> unsaved = ConcurrentHashMap.newKeySet();
  private volatile boolean mayLackStores;

  private @Nullable HostCopiers copiers;

  private record Directory(Path path, PersistTarget target, Claim claim, Schedule schedule) {}

  /**
   * @throws IllegalArgumentException if the options are wrong
   */
  PersistedDirectories(PersistOptions options, String mountPoint, CommandSpec command) {
    this.options = options;
    this.plan = options.plan(mountPoint);
    this.command = command;
  }

  boolean isEmpty() {
    return plan.targets().isEmpty();
  }

  List<Path> paths() {
    return List.copyOf(plan.targets().keySet());
  }

  /** What the copiers need of this process's environment. */
  Map<String, String> variables() {
    return HostCopiers.variables(plan.targets().values());
  }

  /** Fails for a wrong target, or another job's, before any host is started. */
  void openTargets() throws IOException, InterruptedException {
    Schedule.Output output = new Schedule.Output(this::announce, this::say, PersistOptions.EXCLUDE);
    for (Map.Entry<Path, String> pair : plan.targets().entrySet()) {
      PersistTarget target = PersistTargets.open(pair.getValue(), options.buckets(), command);
      Schedule schedule = new Schedule(pair.getKey(), target, plan.options(), output);
      Claim claim = new Claim(target, pair.getKey(), Claim.PATIENCE);
      directories.add(new Directory(pair.getKey(), target, claim, schedule));
      new TargetImport(target, options).check(plan.options(), this::say);
      target.requireExclusiveCreates();
      claim.announce();
      claim.requireFree(this::say);
      claim.hold();
    }
  }

  /**
   * Restores all directories, and begins to persist them.
   *
   * @throws CommandException if the command must not start
   */
  void start(Agents agents, List<String> hosts) throws IOException, InterruptedException {
    for (Directory directory : directories) {
      try {
        restore(directory, agents, hosts);
      } catch (IOException e) {
        throw new CommandException(
            "the command was not started, as %s was not loaded: %s"
                .formatted(directory.target, DefaultDirectories.explain(e)),
            e);
      }
    }
    var _ = startCopiers(agents, hosts);
    unsaved.addAll(directories);
    directories.forEach(one -> threads.add(DaemonThreads.start(() -> persist(one), "persist")));
  }

  private HostCopiers startCopiers(Agents agents, List<String> hosts)
      throws IOException, InterruptedException {
    if (copiers == null) {
      copiers = HostCopiers.start(agents, hosts, plan.targets(), options.buckets().arguments());
    }
    return copiers;
  }

  private void restore(Directory directory, Agents agents, List<String> hosts)
      throws IOException, InterruptedException {
    Optional<Restore> restore = Restore.of(directory.target, OptionalLong.empty());
    if (restore.isEmpty()) {
      say(directory.target + " has no generations yet");
      if (!Files.isDirectory(directory.path)) {
        Files.createDirectories(directory.path);
      }
      directory.schedule.once(); // shows that the target can be written
      return;
    }
    Restore chosen = restore.get().resumable(plan.fallback());
    explain(directory.target, restore.get(), chosen);
    Manifest manifest = chosen.manifest();
    say(
        "loading generation %d of %s, which is %s old: %s, %s"
            .formatted(
                manifest.generation(),
                directory.target,
                Schedule.ageOf(manifest),
                CountFormat.files(manifest.files().size()),
                SizeFormat.format(manifest.bytes())));
    RecordedPath.warning(manifest, directory.path).ifPresent(this::say);
    sayNewerAtOrigins(directory.path, manifest);
    if (manifest.bytes() >= WORTH_COPIERS_BYTES) {
      startCopiers(agents, hosts).await();
    }
    Progress progress = new Progress();
    chosen.load(directory.path, true, progress); // it is newer than a stage-in
    progress.warnings().forEach(warning -> say(warning.text()));
    progress.problems().forEach(problem -> say(problem.file() + ": " + problem.reason()));
    if (!progress.problems().isEmpty()) {
      throw new IOException("see the lines above" + remedy(chosen, progress));
    }
    directory.schedule.onLoaded(chosen);
  }

  /** An index that the generation has may not cover these files. */
  private void sayNewerAtOrigins(Path directory, Manifest manifest) throws IOException {
    long newer =
        Files.isDirectory(directory)
            ? CacheCopyRules.countNewer(RawNames.of(directory), manifest.header().time())
            : 0;
    if (newer > 0) {
      say(
          "%s of the origin in %s %s newer than generation %d: remove what the job has built from older ones, such as an index"
              .formatted(
                  CountFormat.files(newer),
                  directory,
                  newer == 1 ? "is" : "are",
                  manifest.generation()));
    }
  }

  /** Neither command deletes anything, and pruning keeps the generation that they displace. */
  private String remedy(Restore failed, Progress progress) {
    List<String> omitted = new ArrayList<>(failed.damaged(progress));
    if (omitted.isEmpty()) {
      return "";
    }
    omitted.addAll(failed.leftOut());
    return "; to go on without the files that the target has lost, run: %s; if the job needs them, add their checkpoint's directory with --without, or choose another generation with: %s"
        .formatted(
            options.resumeCommand(failed.target(), failed.manifest().generation(), omitted),
            options.resumeCommand(failed.target(), "N", List.of()));
  }

  private void explain(PersistTarget target, Restore newest, Restore chosen) throws IOException {
    String reason = newest.doubt();
    long number = newest.manifest().generation();
    String doubt = "generation %d may have half a checkpoint, as %s: ".formatted(number, reason);
    if (chosen.skips()) {
      long loaded = chosen.manifest().generation();
      say(
          doubt
              + (loaded == number
                  ? "leaving that save out"
                  : "falling back to generation %d, the last consistent one".formatted(loaded)));
      say(
          "skipped %s. Generation %d stays in the target; to take it, end this job and run: %s"
              .formatted(
                  skipped(newest.manifest(), chosen.manifest()),
                  number,
                  options.resumeCommand(target, number, List.of())));
    } else if (!reason.isEmpty()) {
      say(
          doubt
              + "loading it all the same. If the job cannot resume, choose an earlier one with: "
              + options.resumeCommand(target, "N", List.of()));
    }
  }

  /** The files that are not loaded as they are in the newest generation, the largest first. */
  private static String skipped(Manifest newest, Manifest chosen) {
    Map<String, Long> loaded = new HashMap<>();
    chosen.files().forEach(entry -> loaded.put(entry.name(), entry.checksum()));
    List<String> names =
        newest.files().stream()
            .filter(entry -> !Objects.equals(loaded.get(entry.name()), entry.checksum()))
            .sorted(Comparator.comparingLong(entry -> -entry.file().size()))
            .map(entry -> RawNames.shown(entry.name()))
            .toList();
    return names.isEmpty()
        ? "no file"
        : names.stream()
            .limit(MOST_NAMED)
            .collect(
                Collectors.joining(
                    ", ",
                    CountFormat.files(names.size()) + ": ",
                    names.size() > MOST_NAMED ? ", …" : ""));
  }

  /**
   * @param wasWarned asked only if that matters
   */
  void onCommandEnded(int exitCode, Optional<Instant> signalled, BooleanSupplier wasWarned) {
    if (!isEmpty()) {
      JobState state = exitCode == 0 ? JobState.SUCCEEDED : JobState.FAILED;
      if (exitCode != 0 && exitCode != KILLED && wasWarned.getAsBoolean()) {
        state = JobState.WARNED;
      } else if (exitCode >= BY_SIGNAL) {
        state = JobState.KILLED;
      }
      for (Directory directory : directories) {
        // A save that the signal has interrupted is not the answer to it.
        boolean wasCut =
            exitCode == TERMINATED
                && signalled.filter(directory.schedule::isWritingSince).isPresent();
        directory.schedule.onJobEnded(wasCut ? JobState.KILLED : state);
      }
    }
  }

  private void persist(Directory directory) {
    try {
      directory.schedule.repeat(plan.interval());
      directory.schedule.once();
      unsaved.remove(directory);
    } catch (CommandException e) {
      say(String.valueOf(e.getMessage()));
      if (Schedule.mayLackOnlyStores(e)) { // no further pass would help, but a requeue does
        mayLackStores = true;
        unsaved.remove(directory);
      } else if (Schedule.isEmptyDirectory(e)) {
        unsaved.remove(directory);
      }
    } catch (InterruptedException e) {
      return; // 'run' is ending, and has said why
    }
  }

  /** Whether a last pass has done without a file that a lost host had mapped. */
  boolean mayLackStores() {
    return mayLackStores;
  }

  /** Persists now, as a batch system has warned. */
  void hurry() {
    directories.forEach(directory -> directory.schedule.hurry());
  }

  /** Persists once more. Returns whether all directories are safe. */
  boolean finish() throws InterruptedException {
    if (copiers != null) {
      copiers.await();
    }
    directories.forEach(directory -> directory.schedule.end());
    for (Thread thread : threads) {
      thread.join();
    }
    if (copiers != null) {
      copiers.end();
    }
    for (Directory directory : directories) {
      directory.claim.close();
      try {
        Copier.removeMailbox(directory.path, directory.target);
      } catch (IOException e) {
        say("warning: the directory of the hosts' copiers stays: " + DefaultDirectories.explain(e));
      }
    }
    return unsaved.isEmpty();
  }

  List<PersistStatus> states() {
    return directories.stream().map(one -> one.schedule.state()).toList();
  }

  /** The commands that persist what {@link #finish} has not. */
  List<String> remedies() {
    return unsaved.stream().map(one -> options.command(one.path, one.target)).toList();
  }

  /** A first job begins with an empty generation, which is only a test of the target. */
  private void announce(Schedule.Report report) {
    if (report.files() > 0) {
      say(report.text());
    }
  }

  /** A {@code Reporter} is for one thread. */
  private void say(String text) {
    Reporters.of(command).say(text);
  }

  @Override
  public void close() throws IOException {
    threads.forEach(Thread::interrupt);
    for (Directory directory : directories) {
      directory.schedule.close();
      directory.claim.close();
      directory.target.close();
    }
    directories.clear();
  }
}
