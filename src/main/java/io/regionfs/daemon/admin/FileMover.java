package io.regionfs.daemon.admin;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.daemon.admin.MoveOutcome.Failure;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** Moves files to other hosts, many at a time, and shows on a terminal how far it is. */
public final class FileMover {
  /** How many files are on their way at a time. */
  private static final int TOGETHER = 64;

  private static final long LEAST_PAUSE_MILLIS = 2;
  private static final long LONGEST_PAUSE_MILLIS = 200;

  private final ControlClient node;
  private final ProgressLine progressLine;
  private final List<Move> moves = new ArrayList<>();
  private final List<Failure> failures = new ArrayList<>();
  private long finishedAt = System.nanoTime();
  private long files;
  private long bytes;
  private long copiesLeft;
  private long partlyMoved;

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
    private boolean onePart;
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

    private MoveMessages.Move request() {
      return new MoveMessages.Move(inode, ticket, target, from, begun);
    }
  }

  /**
   * @param err shows the progress, if it is a terminal
   */
  public FileMover(ControlClient node, PrintWriter err) {
    this.node = node;
    this.progressLine = new ProgressLine(err);
  }

  /**
   * Moves a file, or waits until others have moved.
   *
   * @param path for people
   * @param target the name of the host that gets it; empty: one with free memory
   */
  public void move(String path, long inode, String target) {
    move(path, inode, target, 0);
  }

  /**
   * @param from the number of the host whose bytes move, which may be stripes or a copy; 0: the
   *     file's home
   */
  public void move(String path, long inode, String target, long from) {
    moves.add(new Move(path, inode, target, from));
    while (moves.size() >= TOGETHER) {
      step();
    }
  }

  /** Moves what a walk has found, if it is a file with a home. */
  public void move(TreeWalk.Found found, String target, long from) {
    if (found.entry().hasHome()) {
      move(found.shownPath(), found.entry().inode(), target, from);
    }
  }

  /** Returns when all files have moved or failed. */
  public MoveOutcome finish() {
    while (!moves.isEmpty()) {
      step();
    }
    progressLine.close();
    return new MoveOutcome(files, bytes, partlyMoved, copiesLeft, List.copyOf(failures), List.of());
  }

  private void step() {
    Iterator<Move> left = moves.iterator();
    int finished = 0;
    for (MoveMessages.Report report : askForReports()) {
      Move move = left.next();
      move.target = report.to();
      move.begun = report.from();
      move.copied = report.copied();
      move.size = report.size();
      move.onePart |= Boolean.TRUE.equals(report.onePart());
      if (report.finished()) {
        finish(move, report);
        left.remove();
        finished++;
      }
    }
    if (finished == 0) {
      pause();
    } else {
      finishedAt = System.nanoTime();
    }
    show();
  }

  /** The targets do the work, so they go on after this process has given up. */
  private List<MoveMessages.Report> askForReports() {
    MoveMessages.Moves asked = new MoveMessages.Moves(moves.stream().map(Move::request).toList());
    try {
      return node.ask(ControlCommand.MOVE, asked).files();
    } catch (CommandException e) {
      if (files == 0 && moves.stream().allMatch(move -> move.begun == 0)) {
        throw e;
      }
      progressLine.close();
      throw new CommandException(
          "%s; %s moved, and %s may still move in the background: run this again"
              .formatted(e.getMessage(), CountFormat.files(files), CountFormat.files(moves.size())),
          e);
    }
  }

  private void finish(Move move, MoveMessages.Report report) {
    if (report.skipped() != null) {
      copiesLeft += report.skipped() == MoveMessages.Skipped.BACKUP_STAYS ? 1 : 0;
    } else if (report.error().isEmpty()) {
      files++;
      partlyMoved += move.onePart ? 1 : 0;
      bytes += report.size();
    } else {
      failures.add(new Failure(move.path, move.inode, report.error()));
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
    progressLine.show(() -> {
      long copied = bytes + moves.stream().mapToLong(move -> move.copied).sum();
      return CountFormat.files(files) + " moved, " + SizeFormat.format(copied);
    });
  }
}
