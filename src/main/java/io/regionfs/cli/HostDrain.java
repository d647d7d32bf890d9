package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.daemon.ControlClient;
import io.regionfs.daemon.state.RunningMounts;
import java.io.PrintWriter;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Moves all files away from a host, which takes no new ones meanwhile.
 *
 * @param node any node of the cluster
 * @param host its name
 */
record HostDrain(RunningMounts.Entry node, String host) {
  /** Files that are made or closed meanwhile are found the next time. */
  private static final int ROUNDS = 5;

  /** What is moving already, or could not be reached, is tried again after this time. */
  private static final long PAUSE_MILLIS = 3000;

  private static final String OPEN = "have the file open";

  /**
   * Lets the host take new files, or no more.
   *
   * @return the host's {@code id}, and the inodes of some files that are {@code remaining}
   */
  Map<String, ?> takeNoFiles(boolean drains) {
    return ControlClient.ask(
        node, Map.of("command", "drain", "host", host, "drains", drains), StatusCommand.DEADLINE);
  }

  /**
   * Returns when the host has no files any more.
   *
   * @param out where the result is printed
   * @param err where failures are printed, and the progress if it is a terminal
   * @throws CommandException if files are left
   */
  void run(PrintWriter out, PrintWriter err) {
    long files = 0;
    long bytes = 0;
    FileMover mover;
    int round = 0;
    do {
      mover = new FileMover(node, err);
      moveAll(mover);
      files += mover.files();
      bytes += mover.bytes();
    } while (++round < ROUNDS && (mover.files() > 0 || mayMoveLater(mover)));
    mover.printFailures();
    out.println(
        MoveCommand.summary(files, bytes) + (files == 1 ? " has left " : " have left ") + host);
    out.flush();
    if (mover.copiesLeft() > 0) {
      err.println(
          mover.copiesLeft()
              + (mover.copiesLeft() == 1 ? " copy stays" : " copies stay")
              + ", because no other host can take another one: while "
              + host
              + " is away, these files have one copy fewer");
      err.flush();
    }
    if (mover.failed() > 0) {
      throw new CommandException(
          mover.failed()
              + (mover.failed() == 1 ? " file is" : " files are")
              + " still there: "
              + (mover.failures().stream().anyMatch(why -> why.contains(OPEN))
                  ? "close them on " + host + ", then run this again"
                  : "run this again"));
    }
  }

  private void moveAll(FileMover mover) {
    Map<String, ?> answer = takeNoFiles(true);
    long id = StatusText.number(answer, "id");
    Set<Object> remaining = new HashSet<>(StatusText.list(answer, "remaining"));
    Set<Long> seen = new HashSet<>(); // a file may have several names
    TreeWalk.below(
        MountedPath.ofDirectory(node.mountPoint()),
        found -> {
          // Only the host knows of a copy that is still being made there.
          boolean isThere = found.hasBytesAt(id) || remaining.contains(found.inode());
          if (isThere && seen.add(found.inode())) {
            MoveCommand.move(mover, found, "", id);
          }
        });
    for (Object other : remaining) {
      if (other instanceof Long inode && seen.add(inode)) {
        mover.move("an open file without a name (inode " + inode + ")", inode, "", id);
      }
    }
    mover.finish();
  }

  /** Waits a little if there is a file for which that may help. */
  private static boolean mayMoveLater(FileMover mover) {
    if (mover.failures().stream().allMatch(why -> why.contains(OPEN))) {
      return false;
    }
    try {
      Thread.sleep(PAUSE_MILLIS);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
