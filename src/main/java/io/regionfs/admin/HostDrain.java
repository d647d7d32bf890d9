package io.regionfs.admin;

import java.io.PrintWriter;
import java.util.HashSet;
import java.util.Set;

/**
 * Moves all files away from a host, which takes no new ones meanwhile.
 *
 * @param tree the whole filesystem, at any node of the cluster
 * @param host its name
 */
public record HostDrain(TreeWalk tree, String host) {
  /** Files that are made or closed meanwhile are found the next time. */
  private static final int ROUNDS = 5;

  /** What is moving already, or could not be reached, is tried again after this time. */
  private static final long PAUSE_MILLIS = 3000;

  /** Of how many files that did not move the host is asked whether its programs use them. */
  private static final int EXAMINED = 100;

  /** Lets the host take new files again. */
  public void undo() {
    var unused = tree.node().ask(ControlCommand.DRAIN, new MoveMessages.Drain(host, false));
  }

  /**
   * Returns when the host has no files any more.
   *
   * @param out where the result is printed
   * @param err where failures are printed, and the progress if it is a terminal
   * @throws CommandException if files are left
   */
  public void run(PrintWriter out, PrintWriter err) {
    long files = 0;
    long bytes = 0;
    FileMover mover;
    int round = 0;
    do {
      mover = new FileMover(tree.node(), err);
      moveAll(mover);
      files += mover.files();
      bytes += mover.bytes();
    } while (++round < ROUNDS && (mover.files() > 0 || mayMoveLater(mover)));
    mover.printFailures();
    out.println(
        FileMover.summary(files, bytes) + (files == 1 ? " has left " : " have left ") + host);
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
              + (openness(mover).contains(true)
                  ? "close them on " + host + ", then run this again"
                  : "run this again"));
    }
  }

  private void moveAll(FileMover mover) {
    MoveMessages.Draining draining =
        tree.node().ask(ControlCommand.DRAIN, new MoveMessages.Drain(host, true));
    long id = draining.id();
    Set<Long> remaining = new HashSet<>(draining.remaining());
    Set<Long> seen = new HashSet<>(); // a file may have several names
    tree.forEach(
        found -> {
          long inode = found.entry().inode();
          // Only the host knows of a copy that is still being made there.
          if ((found.entry().hasBytesAt(id) || remaining.contains(inode)) && seen.add(inode)) {
            mover.move(found, "", id);
          }
        });
    for (long inode : remaining) {
      if (seen.add(inode)) {
        mover.move("an open file without a name (inode " + inode + ")", inode, "", id);
      }
    }
    mover.finish();
  }

  /**
   * Tells for files that did not move whether the kernel of their home uses them itself
   * (passthrough). Such a file stays until it is closed.
   */
  private Set<Boolean> openness(FileMover mover) {
    Set<Boolean> found = new HashSet<>();
    try {
      for (FileMover.Failure file : mover.failures().stream().limit(EXAMINED).toList()) {
        FileMessages.Description now =
            tree.node().ask(ControlCommand.REGION, new FileMessages.Describe(file.inode()));
        found.add(Boolean.TRUE.equals(now.passedThrough()));
      }
    } catch (CommandException e) {
      found.add(false); // the file is gone, or its home is silent and would be so for the others
    }
    return found;
  }

  /** Waits a little if there is a file for which that may help. */
  private boolean mayMoveLater(FileMover mover) {
    if (!openness(mover).contains(false)) {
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
