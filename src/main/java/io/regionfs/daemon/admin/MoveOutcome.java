package io.regionfs.daemon.admin;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import java.io.PrintWriter;
import java.util.List;
import java.util.stream.Stream;

/**
 * What {@code move}, {@code drain} or {@code balance} has done. This is their {@code --json}.
 *
 * @param partlyMoved how many of the {@code files} have several parts, of which one has moved
 * @param copiesLeft how many copies stay because no other host can take them
 */
public record MoveOutcome(
    long files,
    long bytes,
    long partlyMoved,
    long copiesLeft,
    List<Failure> failures,
    List<UnavailablePath> blocked)
    implements UnavailablePath.Report {
  public static final MoveOutcome NONE = new MoveOutcome(0, 0, 0, 0, List.of(), List.of());

  /** A file that did not move. */
  public record Failure(String path, long inode, String reason) {}

  public MoveOutcome plus(MoveOutcome other) {
    return new MoveOutcome(
        files + other.files,
        bytes + other.bytes,
        partlyMoved + other.partlyMoved,
        copiesLeft + other.copiesLeft,
        Stream.concat(failures.stream(), other.failures.stream()).toList(),
        Stream.concat(blocked.stream(), other.blocked.stream()).toList());
  }

  /** Adds paths that were left out. */
  public MoveOutcome plusBlocked(List<UnavailablePath> paths) {
    return plus(new MoveOutcome(0, 0, 0, 0, List.of(), paths));
  }

  /** Only what has moved, before the rest is tried again. */
  MoveOutcome moved() {
    return new MoveOutcome(files, bytes, partlyMoved, 0, List.of(), List.of());
  }

  /** "3 files with 1.5 GiB". */
  public String summary() {
    return CountFormat.files(files) + " with " + SizeFormat.format(bytes);
  }

  /**
   * Names the files that did not move and the blocked paths, if there are any.
   *
   * @param cure follows their number in the message
   * @throws CommandException if there are any
   */
  public void requireSuccess(PrintWriter err, String cure) {
    failures.forEach(failure -> err.println(failure.path + ": " + failure.reason));
    UnavailablePath.print(blocked, err);
    if (!failures.isEmpty()) {
      throw new CommandException(CountFormat.files(failures.size()) + " did not move: " + cure);
    }
    UnavailablePath.requireNone(blocked);
  }
}
