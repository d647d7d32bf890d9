package io.regionfs.cli;

import io.regionfs.daemon.ControlClient;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.posix.Processes;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** Moves files to other hosts, many at a time, and shows on a terminal how far it is. */
final class FileMover {
  /** How many files are on their way at a time. */
  private static final int TOGETHER = 64;

  private static final long LEAST_PAUSE_MILLIS = 2;
  private static final long LONGEST_PAUSE_MILLIS = 200;
  private static final long SHOWN_MILLIS = 500;

  /** For each answer. The node waits that long for the new homes and the metadata service. */
  private static final Duration DEADLINE = Duration.ofSeconds(60);

  private final RunningMounts.Entry node;
  private final PrintWriter err;
  private final boolean shows = Processes.isErrorTerminal();
  private final List<Move> moves = new ArrayList<>();
  private long shownAt = System.nanoTime();
  private final List<String> failures = new ArrayList<>();
  private long finishedAt = System.nanoTime();
  private long files;
  private long bytes;
  private long copiesLeft;

  /** A file on its way. */
  private static final class Move {
    private final String path;
    private final long inode;
    private final long ticket = ThreadLocalRandom.current().nextLong();
    private final long from;
    private String target;

    /** The number of the host from where the target takes it; 0: it has not begun. */
    private long begun;

    private long copied;
    private long size;
    private final long start = System.nanoTime();

    private Move(String path, long inode, String target, long from) {
      this.from = from;
      this.path = path;
      this.inode = inode;
      this.target = target;
    }

    /** Half of the time that the rest will probably take, at most the time that it has taken. */
    private long nanosUntilNextLook() {
      long taken = System.nanoTime() - start;
      return (long) (taken * Math.min(1, (size - copied) / (2.0 * copied)));
    }

    private List<Object> request() {
      return List.of(inode, ticket, target, from, begun);
    }
  }

  /**
   * @param err where failures are printed, and the progress if it is a terminal
   */
  FileMover(RunningMounts.Entry node, PrintWriter err) {
    this.node = node;
    this.err = err;
  }

  /**
   * Moves a file, or waits until others have moved.
   *
   * @param path for people
   * @param target the name of the host that gets it; empty: one with free memory
   */
  void move(String path, long inode, String target) {
    move(path, inode, target, 0);
  }

  /**
   * @param from the number of the host whose bytes move, which may be stripes or a copy; 0: the
   *     file's home
   */
  void move(String path, long inode, String target, long from) {
    moves.add(new Move(path, inode, target, from));
    while (moves.size() >= TOGETHER) {
      step();
    }
  }

  /** Returns when all files have moved or failed. */
  void finish() {
    while (!moves.isEmpty()) {
      step();
    }
    if (shows) {
      err.print("\r\033[K");
      err.flush();
    }
  }

  long files() {
    return files;
  }

  long bytes() {
    return bytes;
  }

  /** How many copies stay, because no other host can take them. */
  long copiesLeft() {
    return copiesLeft;
  }

  long failed() {
    return failures.size();
  }

  /** A line for each file that did not move: its path and the cause. */
  List<String> failures() {
    return failures;
  }

  void printFailures() {
    failures.forEach(err::println);
    err.flush();
  }

  private void step() {
    List<List<Object>> asked = moves.stream().map(Move::request).toList();
    Map<String, ?> answer =
        ControlClient.ask(node, Map.of("command", "move", "files", asked), DEADLINE);
    Iterator<Move> left = moves.iterator();
    int finished = 0;
    for (Object one : StatusText.list(answer, "files")) {
      Move move = left.next();
      if (one instanceof Map<?, ?> report) {
        move.target = String.valueOf(report.get("to"));
        move.begun = StatusText.number(report, "from");
        move.copied = StatusText.number(report, "copied");
        move.size = StatusText.number(report, "size");
        if (Boolean.TRUE.equals(report.get("finished"))) {
          finish(move, report);
          left.remove();
          finished++;
        }
      }
    }
    if (finished == 0) {
      pause();
    } else {
      finishedAt = System.nanoTime();
    }
    show();
  }

  private void finish(Move move, Map<?, ?> report) {
    String error = String.valueOf(report.get("error"));
    if (report.get("skipped") instanceof String why) {
      copiesLeft += why.equals("copy") ? 1 : 0;
    } else if (error.isEmpty()) {
      files++;
      bytes += StatusText.number(report, "size");
    } else {
      failures.add(move.path + ": " + error);
    }
  }

  /** Each question takes processor time from the moves. So there are few until an end is near. */
  private void pause() {
    long waited = System.nanoTime() - finishedAt;
    long nanos =
        moves.stream()
            .filter(move -> move.copied > 0)
            .mapToLong(Move::nanosUntilNextLook)
            .min()
            .orElse(waited / 4);
    long millis = TimeUnit.NANOSECONDS.toMillis(Math.max(waited / 100, Math.min(nanos, waited)));
    try {
      Thread.sleep(Math.max(LEAST_PAUSE_MILLIS, Math.min(millis, LONGEST_PAUSE_MILLIS)));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void show() {
    if (shows && System.nanoTime() - shownAt > TimeUnit.MILLISECONDS.toNanos(SHOWN_MILLIS)) {
      shownAt = System.nanoTime();
      long copied = bytes + moves.stream().mapToLong(move -> move.copied).sum();
      err.print("\r\033[K" + files + " files moved, " + StatusText.bytes(copied));
      err.flush();
    }
  }
}
