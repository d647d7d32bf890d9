package io.regionfs.cli.persist;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.Progress;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.Json;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Shows on a terminal how far a save or load is, and in the end what it has done. */
final class ArchiveReport implements AutoCloseable {
  private static final long PAUSE_MILLIS = 500;
  private static final double NANOS = 1e9;
  private static final String CLEAR_LINE = "\r\033[K";

  private final Progress progress;
  private final LongSupplier files;
  private final PrintWriter err;
  private final long start = System.nanoTime();
  private final @Nullable Thread painter;

  /**
   * @param files the count that the text shows
   */
  ArchiveReport(Progress progress, LongSupplier files, PrintWriter err, boolean quiet) {
    this.files = files;
    this.progress = progress;
    this.err = err;
    boolean shown = !quiet && Processes.isErrorTerminal();
    painter = shown ? DaemonThreads.start(this::paint, "regionfs-progress") : null;
  }

  private double seconds() {
    return (System.nanoTime() - start) / NANOS;
  }

  private void paint() {
    try {
      while (true) {
        Thread.sleep(PAUSE_MILLIS);
        long perSecond = (long) (progress.bytes() / seconds());
        err.print(CLEAR_LINE + amount() + ", " + SizeFormat.format(perSecond) + "/s");
        err.flush();
      }
    } catch (InterruptedException e) {
      err.print(CLEAR_LINE);
      err.flush();
    }
  }

  /** How much has been done. */
  String amount() {
    return CountFormat.files(files.getAsLong()) + ", " + SizeFormat.format(progress.bytes());
  }

  /**
   * Prints what was done, and names the files that are missing or not as they were.
   *
   * @param done the beginning of a sentence
   * @throws CommandException if there are such files
   */
  void print(String done, PrintWriter out, boolean json) {
    print(done, Map.of(), out, json);
  }

  /** The same with further fields for the JSON object. */
  void print(String done, Map<String, ?> fields, PrintWriter out, boolean json) {
    close();
    List<Progress.Problem> problems = progress.problems();
    if (json) {
      Map<String, @Nullable Object> report = new LinkedHashMap<>(fields);
      report.put("files", progress.files());
      report.put("inodes", progress.inodes());
      report.put("bytes", progress.bytes());
      report.put("seconds", seconds());
      report.put("problems", problems.stream().map(ArchiveReport::describe).toList());
      report.put("warnings", progress.warnings().stream().map(ArchiveReport::describe).toList());
      out.println(Json.write(report));
    } else {
      out.printf("%s: %s in %.1f s%n", done, amount(), seconds());
    }
    out.flush();
    printProblems();
    if (!problems.isEmpty()) {
      long hurt = problems.stream().map(Progress.Problem::file).distinct().count();
      throw new CommandException(
          CountFormat.of(hurt, "file is", "files are")
              + " missing or incomplete: see the lines above");
    }
  }

  void printProblems() {
    close();
    progress.warnings().forEach(one -> err.println(one.text()));
    progress.problems().forEach(one -> err.println(one.file() + ": " + one.reason()));
    err.flush();
  }

  private static Map<String, Object> describe(Progress.Problem problem) {
    return Map.of("file", problem.file(), "reason", problem.reason());
  }

  private static Map<String, Object> describe(Progress.Warning warning) {
    return Map.of("file", warning.file(), "reason", warning.reason(), "files", warning.files());
  }

  /** Removes the line on the terminal. */
  @Override
  public void close() {
    if (painter != null) {
      painter.interrupt();
      try {
        painter.join();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
