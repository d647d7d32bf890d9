package io.regionfs.cli.persist;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.options.BucketWriteOptions;
import io.regionfs.copy.persist.Claim;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.copy.persist.Persister;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Writes generations of a directory to a target. */
@Command(
    name = "persist",
    sortOptions = false,
    description = {
      "Copy a directory that is in use to a disk or a bucket.",
      "%nWrites a generation, which is the state of DIR at one moment, as a crash could"
          + " have left it. Programs do not wait for the copy, and unchanged files are not sent"
          + " again. The command returns when the generation is safely stored. 'load' restores it"
          + " on any cluster.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs persist /mnt/regions/checkpoints /backup/run7",
      "  regionfs persist /mnt/regions/checkpoints /backup/run7 --every 1m --keep 3"
    })
public final class PersistCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "--every",
      paramLabel = "TIME",
      description =
          "Keep running, and check for changes at this interval and at each SIGUSR1. At SIGINT"
              + " or SIGTERM, the command writes a last generation and exits.")
  private @Nullable String every;

  @Option(
      names = "--keep",
      paramLabel = "N",
      description =
          "Keep the newest N generations, and the last two consistent ones. Default: the value"
              + " last used for this target, or 3.")
  private @Nullable Integer keep;

  @Option(
      names = "--exclude",
      paramLabel = "GLOB",
      description =
          "Leave out files and directories with this name. A pattern with a slash matches a"
              + " path in DIR. Can be repeated.")
  private List<String> excluded = new ArrayList<>();

  @Option(
      names = "--force",
      description =
          "Send all files, even if DIR is empty, or if the newest generation was neither"
              + " written from DIR nor loaded into it. Older generations are then deleted as usual.")
  private boolean force;

  @Option(
      names = "--quiet-time",
      paramLabel = "TIME",
      description =
          "A generation counts as consistent (state 'quiet') if no large file has changed for"
              + " this long. Default: 5s.")
  private @Nullable String quietTime;

  @Option(
      names = "--marker",
      paramLabel = "GLOB",
      description =
          "The file that the job writes last in a checkpoint. A generation counts as consistent"
              + " at once if no large file has changed after this file. Can be repeated.")
  private List<String> markers = new ArrayList<>();

  @Option(
      names = "--assist",
      description =
          "Help another host: copy this host's files whenever 'persist' or 'load' runs there"
              + " with the same DIR and TARGET. Runs until it gets a signal.")
  private boolean assist;

  @Option(names = "--json", description = "Print one JSON object for each generation.")
  private boolean json;

  @Mixin private final BucketWriteOptions buckets = new BucketWriteOptions();

  @Parameters(index = "0", paramLabel = "DIR", description = "The directory to persist.")
  private Path directory = Path.of("");

  @Parameters(
      index = "1",
      paramLabel = "TARGET",
      description = "A directory, or s3://BUCKET/PREFIX.")
  private String target = "";

  @Override
  public Integer call() throws IOException, InterruptedException {
    CommandSpec command = Objects.requireNonNull(spec);
    Persister.Options options;
    Optional<Duration> interval;
    try {
      options =
          new Persister.Options(
              keep,
              new Exclusions(excluded),
              force,
              false,
              Schedule.quietRule("--quiet-time", quietTime, markers));
      if (assist) {
        requireNoPassOptions(command);
      }
      interval = Optional.ofNullable(every).map(text -> Schedule.interval("--every", text));
      if (!assist && !PersistTargets.isUrl(target)) {
        requireApart(UserInput.path(target));
      }
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), e.getMessage(), e);
    }
    if (assist) {
      try (PersistTarget opened = PersistTargets.open(target, buckets, command)) {
        PrintWriter out = command.commandLine().getOut();
        Runnable onReady =
            () -> {
              out.println("Assisting with %s and %s".formatted(directory, opened));
              out.flush();
            };
        new Assistance(onReady, this::warn, Assistance.endBySignal()).run(directory, opened);
      }
      return 0;
    }
    Schedule.Output output = new Schedule.Output(this::print, this::warn, "--exclude");
    try (PersistTarget opened = PersistTargets.open(target, buckets, command);
        Claim claim = new Claim(opened, directory, Claim.PATIENCE);
        Schedule schedule = new Schedule(directory, opened, options, output)) {
      if (!force) {
        claim.requireFree(this::warn);
      }
      if (interval.isPresent()) {
        claim.announce();
        claim.hold();
        handleSignals(schedule);
        schedule.first(interval.get());
        schedule.repeat(interval.get());
      }
      schedule.once();
    }
    return 0;
  }

  private static void requireNoPassOptions(CommandSpec command) {
    for (String option :
        List.of(
            "--every", "--keep", "--exclude", "--force", "--quiet-time", "--marker", "--json")) {
      if (command.commandLine().getParseResult().hasMatchedOption(option)) {
        throw new IllegalArgumentException(
            "--assist writes no generations: give " + option + " to the 'persist' that does");
      }
    }
  }

  private void requireApart(Path given) throws IOException {
    Path from = directory.toRealPath();
    Path to = DefaultDirectories.resolved(given.toAbsolutePath());
    Path shortLived =
        MountTable.now()
            .above(from)
            .filter(MountTable.Mount::isRegionFs)
            .map(MountTable.Mount::mountPoint)
            .orElse(from);
    if (to.startsWith(shortLived) || from.startsWith(to)) {
      throw new IllegalArgumentException(
          "the target %s overlaps %s: give a directory on a disk, or a bucket"
              .formatted(given, shortLived));
    }
  }

  private void handleSignals(Schedule schedule) {
    AtomicBoolean signalled = new AtomicBoolean();
    Runnable end =
        () -> {
          if (signalled.getAndSet(true)) {
            warn("interrupted: the newest changes are not persisted");
            Runtime.getRuntime().halt(1);
          }
          warn("writing a last generation; another signal stops the command at once");
          schedule.end();
        };
    List.of("INT", "TERM", "HUP").forEach(name -> Signals.register(name, end));
    Signals.register("USR1", schedule::hurry);
  }

  private void print(Schedule.Report report) {
    PrintWriter out = Objects.requireNonNull(spec).commandLine().getOut();
    out.println(json ? Json.write(report) : report.text());
    out.flush();
  }

  private void warn(String text) {
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    err.println("regionfs persist: " + text);
    err.flush();
  }
}
