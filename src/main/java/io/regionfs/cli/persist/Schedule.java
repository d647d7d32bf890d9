package io.regionfs.cli.persist;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.persist.JobState;
import io.regionfs.copy.persist.Manifest;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.copy.persist.Persister;
import io.regionfs.copy.persist.QuietRule;
import io.regionfs.copy.persist.RefusedException;
import io.regionfs.copy.persist.Restore;
import io.regionfs.copy.persist.Resumability;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Persists a directory once or again and again, and tells the user how that goes. Passes run on a
 * thread of their own, so that a target that hangs is reported too. For one thread at a time,
 * except {@link #hurry} and {@link #end}.
 */
public final class Schedule implements AutoCloseable {
  private static final Duration LEAST_WARNING_PAUSE = Duration.ofSeconds(10);
  private static final Duration USUAL_WARNING_PAUSE = Duration.ofMinutes(1);
  private static final Duration MOST_INTERVAL = Duration.ofDays(365);

  /** A pass that sends nothing for so long counts as failing. */
  private static final Duration STALLED = Duration.ofMinutes(5);

  private static final int MOST_NAMED = 10;
  private static final Duration LEAST_LOOK_PAUSE = Duration.ofMillis(500);

  /**
   * Looks take at most a fifth of the time while a save or a pass is pending, and else a fiftieth.
   */
  private static final int PAUSE_PER_LOOK = 4;

  private static final int PAUSE_PER_IDLE_LOOK = 49;

  /** A pass waits for a large file until so many intervals after the last one. */
  private static final int MOST_INTERVALS = 3;

  private final Path directory;
  private final PersistTarget target;
  private final Persister persister;
  private final Output output;
  private final PersistBeacon beacon;
  private final ExecutorService passes = DaemonThreads.pool(1, "regionfs-persist");
  private final Semaphore wakeUps = new Semaphore(0);
  private final Set<String> warned = new HashSet<>();
  private final QuietRule quiet;
  private volatile boolean ending;
  private volatile boolean hasJobEnded;

  /** The last stretch in which looks have found a large file open. */
  private volatile Instant writingSince = Instant.MAX;

  private volatile Instant writingUntil = Instant.MIN;

  /** Whether the last pass has succeeded, and a quiet generation should follow it. */
  private boolean awaitsQuiet;

  /** The paths of the busy files that the last pass had to do without. */
  private List<String> unread = List.of();

  /** As {@link Persister.Outcome#doubt}, of the last pass. */
  private Optional<String> doubt = Optional.empty();

  /**
   * @param excludeOption the name that this option has in the command
   */
  public record Output(Consumer<Report> reports, Consumer<String> warnings, String excludeOption) {}

  /** What a pass has done. The components are the fields of {@code --json}. */
  public record Report(
      String directory,
      String target,
      long generation,
      boolean changed,
      long files,
      long bytes,
      long sentFiles,
      long sentBytes,
      double seconds,
      List<String> growing,
      List<String> torn,
      String state) {
    public String text() {
      String all = CountFormat.files(files) + ", " + SizeFormat.format(bytes);
      if (!changed) {
        return "%s is unchanged since generation %d of %s: %s"
            .formatted(directory, generation, target, all);
      }
      return "Persisted %s as generation %d of %s: %s; sent %s, %s in %.1f s%s%s%s"
          .formatted(
              directory,
              generation,
              target,
              all,
              CountFormat.files(sentFiles),
              SizeFormat.format(sentBytes),
              seconds,
              "; " + state,
              growing.isEmpty() ? "" : "; still growing: " + some(growing),
              torn.isEmpty() ? "" : "; torn: " + some(torn));
    }
  }

  /** The caller closes the target. */
  public Schedule(Path directory, PersistTarget target, Persister.Options options, Output output) {
    this.directory = directory;
    this.target = target;
    this.persister = new Persister(directory, target, options);
    this.output = output;
    this.beacon = new PersistBeacon(directory, target.toString());
    this.quiet = options.quiet();
  }

  /** Reads the value of an option. */
  public static Duration interval(String option, String text) {
    Duration interval = UserInput.time(option, text, ChronoUnit.SECONDS);
    if (interval.compareTo(MOST_INTERVAL) > 0 || interval.toMillis() <= 0) {
      throw new IllegalArgumentException(
          option + " takes a time above 0 and up to a year, such as 1m");
    }
    return interval;
  }

  /**
   * @param time the value of the option, if it was given
   */
  public static QuietRule quietRule(String option, @Nullable String time, List<String> markers) {
    return new QuietRule(
        time == null ? QuietRule.DEFAULT.time() : interval(option, time), new Exclusions(markers));
  }

  /**
   * Returns when the present state is safe.
   *
   * @throws CommandException with the failure as its cause; without one if a generation was
   *     written, but lacks a busy file
   */
  public void once() throws InterruptedException {
    output.reports.accept(pass(USUAL_WARNING_PAUSE, "not finished yet", true));
    if (!unread.isEmpty()) {
      throw new CommandException(
          "%s was not persisted completely: %s lacks the present bytes of %s, which changed whenever it was read: stop or pause the program that writes it, or leave it out with %s"
              .formatted(directory, target, some(unread), output.excludeOption));
    }
    if (doubt.isPresent()) {
      throw new CommandException(
          "%s was not persisted completely: %s".formatted(directory, doubt.get()),
          new DoubtfulStores());
    }
  }

  private static String some(List<String> names) {
    return names.stream().limit(MOST_NAMED).collect(Collectors.joining(", "))
        + (names.size() > MOST_NAMED ? ", …" : "");
  }

  public void onLoaded(Restore restore) throws IOException {
    persister.onLoaded(restore);
    beacon.onSafe(restore.manifest(), "loaded");
  }

  /** The newest generation, and whether newer changes fail to reach the target. For any thread. */
  public PersistStatus state() {
    return beacon.now();
  }

  /** The pass before {@link #repeat}. Throws unless the job's next changes may cure its failure. */
  void first(Duration interval) throws InterruptedException {
    try {
      output.reports.accept(pass(interval));
    } catch (CommandException e) {
      if (!(e.getCause() instanceof FileChangedException) && !isEmptyDirectory(e)) {
        throw e;
      }
      output.warnings.accept("warning: " + e.getMessage());
    }
  }

  /**
   * Begins a pass after each interval, and as soon as the directory is quiet if the last one was
   * not, until {@link #end} is called. Failures are warnings.
   */
  public void repeat(Duration interval) throws InterruptedException {
    long start = System.nanoTime();
    boolean hasFailed = false;
    while (true) {
      boolean isAsked = awaitPass(start, interval);
      wakeUps.drainPermits();
      if (ending) {
        return;
      }
      start = System.nanoTime();
      try {
        Report report = pass(interval);
        if (report.changed || hasFailed || isAsked) {
          output.reports.accept(report);
        }
        hasFailed = false;
      } catch (CommandException e) {
        hasFailed = true;
        output.warnings.accept("warning: " + e.getMessage());
      }
    }
  }

  /** Returns when the next pass is due: true if {@link #hurry} has asked for it. */
  private boolean awaitPass(long lastStart, Duration interval) throws InterruptedException {
    long pause = LEAST_LOOK_PAUSE.toNanos();
    for (boolean isDue = false; ; ) {
      long left = lastStart + (isDue ? MOST_INTERVALS : 1) * interval.toNanos() - System.nanoTime();
      if (wakeUps.tryAcquire(Math.min(pause, left), TimeUnit.NANOSECONDS)) {
        return true;
      }
      long start = System.nanoTime();
      if (start - lastStart >= MOST_INTERVALS * interval.toNanos()) {
        return false;
      }
      isDue = start - lastStart >= interval.toNanos();
      Persister.Advice advice = look();
      noteWriting(advice == Persister.Advice.WAIT);
      if ((awaitsQuiet && advice == Persister.Advice.PASS)
          || (isDue && advice != Persister.Advice.WAIT)) {
        return wakeUps.tryAcquire();
      }
      pause =
          Math.max(
              LEAST_LOOK_PAUSE.toNanos(),
              (awaitsQuiet || isDue || advice == Persister.Advice.WAIT
                      ? PAUSE_PER_LOOK
                      : PAUSE_PER_IDLE_LOOK)
                  * (System.nanoTime() - start));
    }
  }

  private void noteWriting(boolean isWriting) {
    if (isWriting != writingUntil.equals(Instant.MAX)) {
      writingSince = isWriting ? Instant.now() : writingSince;
      writingUntil = isWriting ? Instant.MAX : Instant.now();
    }
  }

  private Persister.Advice look() throws InterruptedException {
    try {
      return passes
          .submit(persister::look)
          .get(USUAL_WARNING_PAUSE.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException | TimeoutException e) {
      awaitsQuiet = false;
      return Persister.Advice.NONE; // the next pass reports it
    }
  }

  /** For any thread. */
  public void onJobEnded(JobState state) {
    hasJobEnded = true;
    persister.onJobEnded(state);
  }

  /**
   * Whether all looks from before this time until now have found a large file open. For any thread.
   */
  public boolean isWritingSince(Instant time) {
    return writingSince.isBefore(time)
        && writingUntil.isAfter(Instant.now().minus(LEAST_LOOK_PAUSE));
  }

  /** Whether a pass has failed only because there are no files. */
  public static boolean isEmptyDirectory(CommandException failure) {
    return failure.getCause() instanceof RefusedException refusal && refusal.isEmpty();
  }

  /** Whether the generation was written, and only stores into mappings may be missing. */
  public static boolean mayLackOnlyStores(CommandException failure) {
    return failure.getCause() instanceof DoubtfulStores;
  }

  private static final class DoubtfulStores extends Exception {
    private static final long serialVersionUID = 1;
  }

  /** Has {@link #repeat} begin the next pass without waiting. */
  public void hurry() {
    wakeUps.release();
  }

  /** Has {@link #repeat} return after the pass that is running. */
  public void end() {
    ending = true;
    hurry();
  }

  private Report pass(Duration interval) throws InterruptedException {
    return pass(
        Collections.max(List.of(interval, LEAST_WARNING_PAUSE)), "warning: falling behind", false);
  }

  private Report pass(Duration late, String lateness, boolean isLast) throws InterruptedException {
    long start = System.nanoTime();
    Progress sent = new Progress();
    awaitsQuiet = false;
    Future<Persister.Outcome> running =
        passes.submit(() -> isLast ? confirm(persister.persist(sent)) : persister.persist(sent));
    long advanced = start;
    for (long done = 0; ; ) {
      try {
        return report(running.get(late.toNanos(), TimeUnit.NANOSECONDS), sent, start);
      } catch (TimeoutException e) {
        String time = text(Duration.ofNanos(System.nanoTime() - start));
        output.warnings.accept(
            "%s: sent %s of %s to %s in %s%s"
                .formatted(
                    lateness, SizeFormat.format(sent.bytes()), directory, target, time, age()));
        if (sent.bytes() + sent.files() != done) {
          done = sent.bytes() + sent.files();
          advanced = System.nanoTime();
        } else if (System.nanoTime() - advanced > STALLED.toNanos()) {
          beacon.onFailed(
              "a pass has sent nothing for %s: check the target's server"
                  .formatted(text(Duration.ofNanos(System.nanoTime() - advanced))));
        }
      } catch (ExecutionException e) {
        Throwable cause = Objects.requireNonNull(e.getCause());
        boolean isEmpty = cause instanceof RefusedException refusal && refusal.isEmpty();
        beacon.onFailed(isEmpty ? null : reason(cause)); // without files, none can be lost
        throw new CommandException(
            "%s was not persisted to %s: %s%s".formatted(directory, target, reason(cause), age()),
            cause);
      }
    }
  }

  /** Waits a few seconds after a last pass, if a job would skip its save only for being recent. */
  private Persister.Outcome confirm(Persister.Outcome last)
      throws IOException, InterruptedException {
    Duration left =
        Duration.between(Instant.now(), last.manifest().header().time().plus(quiet.time()));
    if (hasJobEnded
        || last.stability() != Resumability.RECENT
        || last.manifest().assessment().filter(one -> one.fallback() > 0).isEmpty()
        || left.compareTo(QuietRule.DEFAULT.time()) > 0) {
      return last;
    }
    TimeUnit.MILLISECONDS.sleep(left.toMillis() + 1);
    return persister.confirm(last);
  }

  private String reason(Throwable failure) {
    if (failure instanceof FileChangedException changed && changed.hasGivenWay()) {
      return changed.getMessage()
          + ": lend more memory, save less often, or choose a faster target";
    }
    if (failure instanceof FileChangedException) {
      return "%s: leave it out with %s, or have the program write a new file and rename it"
          .formatted(failure.getMessage(), output.excludeOption);
    }
    if (failure instanceof SystemCallException call && call.errno() == Errno.EIO.code()) {
      return MountAttributes.reason(AtSyscalls.AT_FDCWD, RawNames.of(directory), call);
    }
    if (failure instanceof IOException io) {
      String cure =
          PersistTarget.isFull(io) ? ": make room in the target, or choose a larger one" : "";
      return DefaultDirectories.explain(io) + cure;
    }
    return "internal error: " + failure;
  }

  private Report report(Persister.Outcome outcome, Progress sent, long start) {
    awaitsQuiet = !outcome.stability().isWhole();
    unread = outcome.unread().stream().map(RawNames::shown).toList();
    doubt = outcome.doubt();
    Stream.concat(outcome.warnings().stream(), sent.warnings().stream())
        .map(Progress.Warning::text)
        .filter(warned::add)
        .forEach(output.warnings);
    outcome
        .pruningFailure()
        .map(failure -> "warning: %s was not pruned: %s".formatted(target, reason(failure)))
        .ifPresent(output.warnings);
    Manifest manifest = outcome.manifest();
    beacon.onSafe(manifest, outcome.stability().word());
    if (outcome.stability().isWhole() && lacksMarker(manifest) && warned.add("marker")) {
      output.warnings.accept(
          "no file in %s matches the marker yet: is it the file that the job writes last?"
              .formatted(directory));
    }
    return new Report(
        directory.toString(),
        target.toString(),
        manifest.generation(),
        outcome.isNew(),
        manifest.files().size(),
        manifest.bytes(),
        sent.files(),
        sent.bytes(),
        (System.nanoTime() - start) / 1e9,
        manifest.growing(),
        manifest.tornPaths(),
        outcome.stability().word());
  }

  /** Small files often come before the first checkpoint. */
  private boolean lacksMarker(Manifest manifest) {
    return !quiet.markers().isEmpty()
        && manifest.bytes() >= (hasJobEnded ? 1 : 1 << 20)
        && manifest.files().stream().noneMatch(entry -> quiet.markers().matches(entry.name()));
  }

  private String age() {
    return persister
        .last()
        .map(last ->
            " (the last generation, %d, is %s old)".formatted(last.generation(), ageOf(last)))
        .orElse("");
  }

  public static String ageOf(Manifest manifest) {
    return text(Duration.between(manifest.header().time(), Instant.now()));
  }

  /** A time for people: 5 s, 3 min. */
  public static String text(Duration time) {
    if (time.toMinutes() < 2) {
      return Math.max(0, time.toSeconds()) + " s";
    }
    if (time.toHours() < 2) {
      return time.toMinutes() + " min";
    }
    return time.toDays() < 2 ? time.toHours() + " h" : time.toDays() + " days";
  }

  @Override
  public void close() {
    passes.shutdownNow();
    beacon.close();
    persister.close();
  }
}
