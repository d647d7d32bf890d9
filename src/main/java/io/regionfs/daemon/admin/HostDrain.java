package io.regionfs.daemon.admin;

import io.regionfs.base.model.CountFormat;
import io.regionfs.metadata.Metadata;
import java.io.PrintWriter;
import java.util.HashSet;
import java.util.List;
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
    var _ = tree.node().ask(ControlCommand.DRAIN, new MoveMessages.Drain(host, false));
  }

  /**
   * Returns when the host has no files any more, or when trying again does not help.
   *
   * @param err shows the progress, if it is a terminal
   */
  public MoveOutcome run(PrintWriter err) {
    var _ = tree.node().ask(ControlCommand.DRAIN, new MoveMessages.Drain(host, true));
    // In delegated directories, nodes choose from their own lists of hosts without the service.
    if (!pause(Metadata.RECENT_NODES.toMillis())) {
      throw new CommandException("interrupted: run this again");
    }
    MoveOutcome all = MoveOutcome.NONE;
    MoveOutcome last;
    int round = 0;
    do {
      last = moveAll(new FileMover(tree.node(), err));
      all = all.moved().plus(last);
    } while (++round < ROUNDS && (last.files() > 0 || mayMoveLater(last)));
    return all;
  }

  /** What has moved, for people. */
  public String summary(MoveOutcome outcome) {
    return outcome.summary() + (outcome.files() == 1 ? " has left " : " have left ") + host;
  }

  /**
   * Tells the user what is still on the host.
   *
   * @throws CommandException if files are left
   */
  public void requireEmpty(MoveOutcome outcome, PrintWriter err) {
    if (outcome.copiesLeft() > 0) {
      err.println(
          CountFormat.of(outcome.copiesLeft(), "replica stays", "replicas stay")
              + ", because no other host can take another one: while "
              + host
              + " is away, these files have one replica fewer");
    }
    outcome.requireSuccess(
        err,
        openness(outcome).contains(true)
            ? "close them on " + host + ", then run this again"
            : "run this again");
  }

  private MoveOutcome moveAll(FileMover mover) {
    MoveMessages.Draining draining =
        tree.node().ask(ControlCommand.DRAIN, new MoveMessages.Drain(host, true));
    long id = draining.id();
    Set<Long> remaining = new HashSet<>(draining.remaining());
    Set<Long> seen = new HashSet<>(); // a file may have several names
    List<UnavailablePath> unavailable =
        tree.forEach(found -> {
          long inode = found.entry().inode();
          // Only the host knows of a copy that is still being made there.
          if ((found.entry().hasBytesAt(id) || remaining.contains(inode)) && seen.add(inode)) {
            mover.move(found, "", id);
          }
        });
    String unseen =
        unavailable.isEmpty()
            ? "an open file without a name"
            : "a file without a name or in a blocked path";
    for (long inode : remaining) {
      if (seen.add(inode)) {
        mover.move(unseen + " (inode " + inode + ")", inode, "", id);
      }
    }
    return mover.finish().plusBlocked(unavailable);
  }

  /**
   * Tells for files that did not move whether the kernel of their home uses them itself
   * (passthrough). Such a file stays until it is closed.
   */
  private Set<Boolean> openness(MoveOutcome outcome) {
    Set<Boolean> found = new HashSet<>();
    try {
      for (MoveOutcome.Failure file : outcome.failures().stream().limit(EXAMINED).toList()) {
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
  private boolean mayMoveLater(MoveOutcome outcome) {
    return openness(outcome).contains(false) && pause(PAUSE_MILLIS);
  }

  /** False if the thread was interrupted. */
  private static boolean pause(long millis) {
    try {
      Thread.sleep(millis);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
