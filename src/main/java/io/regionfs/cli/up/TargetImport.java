package io.regionfs.cli.up;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.copy.persist.BucketTarget;
import io.regionfs.copy.persist.ForeignFiles;
import io.regionfs.copy.persist.Generation;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.copy.persist.Persister;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.jobs.Reporter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Keeps a job from starting anew beside its old checkpoints, and says how to import them. The
 * import goes into a new target, so it moves and displaces nothing, whenever it is run.
 */
record TargetImport(PersistTarget target, PersistOptions options) {
  private static final String SUFFIX = "-imported";

  /**
   * @throws CommandException if foreign files match the marker
   */
  void check(Persister.Options rules, Consumer<String> warnings) throws IOException {
    ForeignFiles foreign = ForeignFiles.of(target);
    List<String> markers = foreign.matching(rules.quiet().markers());
    if (!markers.isEmpty()) {
      throw new CommandException(
          "%s has checkpoints that are in no generation, so the job would not get them: %s. To start anew, choose another target. %s"
              .formatted(
                  target, Reporter.some(markers), advice(!Generation.numbers(target).isEmpty())));
    }
    if (!foreign.keys().isEmpty()) {
      warnings.accept(
          "warning: %s has files that are in no generation, so the job does not get them: %s. %s"
              .formatted(target, Reporter.some(foreign.keys()), advice(true)));
    }
  }

  /**
   * @param hasGenerations whether the target has some when the user runs the command
   */
  private String advice(boolean hasGenerations) {
    boolean isBucket = target instanceof BucketTarget;
    String from = isBucket ? unused("regionfs-download") : target.toString();
    String to = isBucket ? target + "/imported" : unused(target + SUFFIX);
    List<Object> persist = new ArrayList<>(List.of("persist", from, to));
    options.markers().forEach(marker -> persist.addAll(List.of("--marker", marker)));
    if (hasGenerations) {
      ForeignFiles.OWN.forEach(own -> persist.addAll(List.of("--exclude", own)));
    }
    if (isBucket) {
      persist.addAll(options.buckets().arguments());
    }
    return "To resume from them, give --persist the target %s after you have imported them with: %s%s"
        .formatted(
            to, isBucket ? download(from) + " && " : "", CommandHints.command(persist.toArray()));
  }

  private String download(String directory) {
    List<Object> words = new ArrayList<>(List.of("aws", "s3", "sync", target, directory));
    options.buckets().arguments().stream()
        .filter(word -> !word.matches("--(addressing-style=.*|single-writer)")) // only ours
        .forEach(words::add);
    return ShellQuoting.command(words.toArray());
  }

  private static String unused(String path) {
    String name = path;
    for (int number = 2; Files.exists(Path.of(name), LinkOption.NOFOLLOW_LINKS); number++) {
      name = path + "-" + number;
    }
    return name;
  }
}
