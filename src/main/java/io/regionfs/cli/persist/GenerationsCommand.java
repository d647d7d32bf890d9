package io.regionfs.cli.persist;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.cli.options.BucketWriteOptions;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.cli.output.Table;
import io.regionfs.copy.persist.Claim;
import io.regionfs.copy.persist.Generation;
import io.regionfs.copy.persist.Manifest;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.copy.persist.Restore;
import io.regionfs.copy.persist.Resumability;
import io.regionfs.copy.persist.ResumabilityHistory;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Lists what {@code persist} has written. */
@Command(
    name = "generations",
    sortOptions = false,
    description = {
      "List the generations that 'persist' has written.",
      "%nThe newest generation is last. LOCATION is the directory in TARGET that has all"
          + " files of the generation, or else the manifest that says where each file is. STATE"
          + " is quiet, final, recent or partial. Quiet and final generations are consistent, and"
          + " 'run' prefers them. If the next 'run' would not load all of the newest generation,"
          + " a last line on standard error says what it would load. The exit code is 1 if a"
          + " manifest is damaged.%n"
    },
    footer = {"%nExamples:", "  regionfs generations /backup/run7"})
public final class GenerationsCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;
  @Mixin private final JsonOption json = new JsonOption();
  @Mixin private final BucketWriteOptions buckets = new BucketWriteOptions();

  @Option(
      names = "--resume-from",
      paramLabel = "N",
      description =
          "First repeat generation N as a new, newest generation, so that the next 'run' loads"
              + " all of it.")
  private @Nullable Long resumeFrom;

  @Option(
      names = "--without",
      paramLabel = "PATH",
      description = "With --resume-from, leave out this file or directory. Can be repeated.")
  private List<String> omitted = new ArrayList<>();

  @Parameters(paramLabel = "TARGET", description = "A directory, or s3://BUCKET/PREFIX.")
  private String target = "";

  record Listing(String target, List<Row> generations, List<String> problems) {}

  record Row(
      long generation,
      String time,
      long files,
      long bytes,
      List<String> growing,
      List<String> torn,
      String manifest,
      @Nullable String directory,
      String state,
      String reason) {
    static Row of(Manifest one, Resumability resumability) {
      return new Row(
          one.generation(),
          one.header().time().truncatedTo(ChronoUnit.SECONDS).toString(),
          one.files().size(),
          one.bytes(),
          one.growing(),
          one.tornPaths(),
          one.key(),
          one.directory().orElse(null),
          resumability.word(),
          one.assessment()
              .filter(then -> then.stability() == resumability)
              .map(Manifest.Assessment::reason)
              .orElse(""));
    }
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (resumeFrom == null && !omitted.isEmpty()) {
      throw new ParameterException(
          Objects.requireNonNull(spec).commandLine(), "--without needs --resume-from N");
    }
    try (PersistTarget opened =
        PersistTargets.open(target, buckets, Objects.requireNonNull(spec))) {
      if (resumeFrom != null) {
        promote(opened, resumeFrom);
      }
      Listing listing = new Listing(opened.toString(), new ArrayList<>(), new ArrayList<>());
      ResumabilityHistory history = new ResumabilityHistory(opened);
      for (long number : Generation.numbers(opened)) {
        Generation.read(opened, number).ifPresent(one -> add(one, history, listing));
      }
      json.print(listing, out -> print(listing, out));
      if (!listing.problems.isEmpty()) {
        throw new CommandException(String.join("; ", listing.problems));
      }
      Optional<Restore> newest = Restore.of(opened, OptionalLong.empty());
      if (newest.isPresent()) {
        announceSkip(newest.get());
      }
    }
    return ExitCodes.DONE;
  }

  private void announceSkip(Restore newest) throws IOException {
    Restore chosen = newest.resumable(Restore.USUALLY_MOST_LOST);
    if (!chosen.skips()) {
      return;
    }
    long loaded = chosen.manifest().generation();
    StringBuilder line =
        new StringBuilder("With the default --persist-fallback, the next 'run' loads generation ");
    line.append(loaded);
    for (String directory : chosen.leftOut()) {
      line.append(
          " without the directory '%s', which lacks the marker or a file".formatted(directory));
    }
    if (loaded != newest.manifest().generation()) {
      line.append(
          ". Generation %d may have half a checkpoint, as %s"
              .formatted(newest.manifest().generation(), newest.doubt()));
    }
    Objects.requireNonNull(spec).commandLine().getErr().println(line);
  }

  private void promote(PersistTarget opened, long number) throws IOException, InterruptedException {
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    try (Claim claim = new Claim(opened, Path.of("/dev/null"), Claim.PATIENCE)) {
      claim.requireFree(err::println);
      Restore chosen =
          Restore.of(opened, OptionalLong.of(number))
              .orElseThrow(() -> new CommandException(opened + " has no generations"));
      err.printf("Generation %d repeats generation %d%n", chosen.promote(omitted), number);
    }
  }

  private static void add(Generation generation, ResumabilityHistory history, Listing listing) {
    generation
        .manifest()
        .map(one -> Row.of(one, history.stabilityOf(one)))
        .ifPresentOrElse(
            listing.generations::add, () -> listing.problems.add(generation.problem()));
  }

  private static void print(Listing listing, PrintWriter out) {
    if (listing.generations.isEmpty()) {
      out.println(listing.target + " has no generations");
      return;
    }
    Table table =
        new Table(
            Table.number("GENERATION"),
            Table.text("TIME"),
            Table.number("FILES"),
            Table.number("SIZE"),
            Table.text("LOCATION"),
            Table.text("STATE"));
    for (Row row : listing.generations) {
      String location = Objects.requireNonNullElse(row.directory, row.manifest);
      table.row(
          row.generation,
          row.time,
          CountFormat.format(row.files),
          SizeFormat.format(row.bytes),
          location,
          row.state);
    }
    table.lines(OutputWidth.ofOutput()).forEach(out::println);
  }
}
