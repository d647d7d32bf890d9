package io.regionfs.cli.up;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.cli.options.BucketOptions;
import io.regionfs.cli.options.BucketWriteOptions;
import io.regionfs.cli.persist.PersistTargets;
import io.regionfs.cli.persist.Schedule;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.copy.persist.Persister;
import io.regionfs.copy.persist.Restore;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.jobs.Staging;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of {@code run} for directories that outlive its cluster. */
final class PersistOptions {
  static final String EXCLUDE = "--persist-exclude";

  @Option(
      names = "--persist",
      paramLabel = "SUBDIR=TARGET",
      description =
          "Load the last good generation of TARGET into this directory of the filesystem, and"
              + " persist it during and after the command: see 'regionfs persist'. Can be repeated.")
  private List<String> pairs = new ArrayList<>();

  @Option(
      names = "--persist-every",
      paramLabel = "TIME",
      description = "Check for changes at this interval. Default: 1m.")
  private @Nullable String every;

  @Option(
      names = "--persist-keep",
      paramLabel = "N",
      description =
          "Keep this many generations, and the last two consistent ones. Default: the value"
              + " last used for the target, or 3.")
  private @Nullable Integer keep;

  @Option(
      names = EXCLUDE,
      paramLabel = "GLOB",
      description = "Do not persist these names or paths. Can be repeated.")
  private List<String> excluded = new ArrayList<>();

  @Option(
      names = "--persist-quiet-time",
      paramLabel = "TIME",
      description =
          "A generation counts as consistent (state 'quiet') if no large file has changed for"
              + " this long. Default: 5s.")
  private @Nullable String quietTime;

  @Option(
      names = "--persist-marker",
      paramLabel = "GLOB",
      description = "The file that the job writes last in a checkpoint. Can be repeated.")
  private List<String> markers = new ArrayList<>();

  @Option(
      names = "--persist-fallback",
      paramLabel = "TIME",
      description =
          "If the previous job's command was killed, load the last consistent generation,"
              + " unless files had kept changing for this long. With 0, always load all of the newest"
              + " generation. Default: 15m.")
  private @Nullable String fallback;

  @Mixin private final BucketWriteOptions buckets = new BucketWriteOptions();

  /** Whether the options of buckets are meant only for {@code --cache}. */
  private boolean areBucketsForCaches;

  /**
   * @param targets by directory
   */
  record Plan(
      Map<Path, String> targets, Duration interval, Duration fallback, Persister.Options options) {}

  /** Returns the options of buckets, which {@code --cache} needs too. Before {@link #plan}. */
  BucketOptions shareBuckets(boolean cachesBucket) {
    areBucketsForCaches = cachesBucket && !hasBucket() && !buckets.isSingleWriter();
    return buckets;
  }

  private boolean hasBucket() {
    return pairs.stream().anyMatch(one -> PersistTargets.isUrl(one.replaceFirst("[^=]*=", "")));
  }

  /**
   * @throws IllegalArgumentException for what is wrong, before any host is asked
   */
  Plan plan(String mountPoint) {
    if (pairs.isEmpty()
        && (every != null
            || keep != null
            || quietTime != null
            || fallback != null
            || !markers.isEmpty()
            || !excluded.isEmpty()
            || !buckets().arguments().isEmpty())) {
      throw new IllegalArgumentException(
          "the options for generations and buckets need --persist SUBDIR=TARGET, or --cache with a bucket");
    }
    Map<Path, String> targets = new LinkedHashMap<>();
    pairs.forEach(pair -> add(pair, mountPoint, targets));
    return new Plan(
        targets,
        Schedule.interval("--persist-every", every == null ? "1m" : every),
        fallback(),
        new Persister.Options(
            keep,
            new Exclusions(excluded),
            false,
            true,
            Schedule.quietRule("--persist-quiet-time", quietTime, markers)));
  }

  private Duration fallback() {
    if (fallback == null) {
      return Restore.USUALLY_MOST_LOST;
    }
    return fallback.matches("0+[smhd]?")
        ? Duration.ZERO
        : Schedule.interval("--persist-fallback", fallback);
  }

  private void add(String pair, String mountPoint, Map<Path, String> targets) {
    String[] parts = pair.split("=", 2);
    Path directory = Path.of(mountPoint).resolve(parts[0]).normalize();
    if (parts.length < 2 || parts[0].isEmpty() || !directory.startsWith(mountPoint)) {
      throw new IllegalArgumentException(
          "--persist takes a directory in %s and a target, such as checkpoints=s3://runs/7"
              .formatted(mountPoint));
    }
    if (!PersistTargets.isUrl(parts[1])) {
      PersistTargets.requireMeantAsDirectory(
          parts[1], !hasBucket() && !buckets().arguments().isEmpty());
    }
    String target =
        PersistTargets.isUrl(parts[1])
            ? parts[1].replaceFirst("(?<=[^:/])/+$", "")
            : Staging.directory("--persist", UserInput.path(parts[1]), mountPoint).toString();
    if (targets.containsValue(target)
        || targets.keySet().stream()
            .anyMatch(other -> other.startsWith(directory) || directory.startsWith(other))) {
      throw new IllegalArgumentException(
          "each --persist needs a directory and a target of its own");
    }
    targets.put(directory, target);
  }

  BucketOptions buckets() {
    return areBucketsForCaches ? new BucketOptions() : buckets;
  }

  List<String> markers() {
    return markers;
  }

  /** The command after which a job loads this generation. */
  String resumeCommand(PersistTarget target, Object generation, List<String> omitted) {
    List<Object> words =
        new ArrayList<>(
            List.of("generations", target.toString(), "--resume-from", generation.toString()));
    omitted.forEach(path -> words.add("--without=" + path));
    words.addAll(buckets().arguments());
    return CommandHints.command(words.toArray());
  }

  /** The command that persists a directory once, with these options. */
  String command(Path directory, PersistTarget target) {
    List<Object> words = new ArrayList<>(List.of("persist", directory, target.toString()));
    excluded.forEach(pattern -> words.addAll(List.of("--exclude", pattern)));
    markers.forEach(pattern -> words.addAll(List.of("--marker", pattern)));
    words.addAll(buckets().arguments());
    return CommandHints.command(words.toArray());
  }
}
