package io.regionfs.metadata.delegation;

import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.state.AcquisitionChoice;
import io.regionfs.metadata.state.DelegatedNamespace;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Acquired;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gets existing inodes that this node is changing, by one request at a time. One call acquires
 * them, and further calls fetch their records. A part of the {@link DelegationState}.
 *
 * <pre>
 * none   → asking  a command lacks an inode, and {@link DirectoryUse} says that it is time
 * asking → none    the records have arrived, or the service keeps the inodes
 * asking → none    the journal's epoch has ended meanwhile: the inodes are returned unused
 * asking → none    a call has failed; inodes are returned unused, at the latest when recalled
 * </pre>
 */
final class Acquisitions {
  private static final Logger LOG = LoggerFactory.getLogger(Acquisitions.class);

  /** How long calls that may concern a directory that is being acquired wait for that. */
  private static final long ACQUIRING_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** When to ask a service again that does not know the command, because it is older. */
  private static final long UNKNOWN_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** When to ask a service again whose disk is full. */
  private static final long FULL_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** As with read-ahead, each request that soon follows another one asks for more. */
  private static final int FIRST_INODES = 64;

  private static final int GROWTH = 8;
  private static final long SOON_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** Fetching so many names costs about as much as a few changes at the service. */
  private static final int NAMES_PER_CHANGE = 2_000;

  /** About a sixteenth of the heap. */
  private static final long MOST_NAMES =
      Math.min(1_000_000, Runtime.getRuntime().maxMemory() >> 12);

  final DirectoryUse use = new DirectoryUse();

  private final Environment environment;

  private final JournalState journal;
  private final KnownParents parents;

  /** Null if nothing is being acquired. */
  private volatile @Nullable AcquireInodes asking;

  private int mostInodes = FIRST_INODES;
  private long lastAcquired;

  /** No existing directory is asked for before this time, by {@link Environment#nanos}. */
  private long noneBefore;

  Acquisitions(Environment environment, JournalState journal, KnownParents parents) {

    this.environment = environment;
    this.noneBefore = environment.nanos();

    this.journal = journal;
    this.parents = parents;
    this.lastAcquired = noneBefore;
  }

  /** Any thread may ask at any time. */
  boolean isInProgress() {
    return asking != null;
  }

  /** This node lacks inodes for a command. Returns the directories in which it should ask. */
  Deque<Long> onMiss(DelegatedNamespace names, CommandDescription command) {
    // A file comes only with its own directory, and is of no use without that of its new name.
    List<Long> directories =
        command.operation().hasLink() && names.knows(command.operation().getLink().getParent())
            ? parents.parentOf(command.operation().getLink().getInode(), command)
            : parents.changedBy(command);
    boolean hasAll = names.knowsAll(directories);
    Deque<Long> due = new ArrayDeque<>();
    for (long directory : directories) {
      if ((hasAll || !names.knows(directory)) && use.onMiss(directory, environment.nanos())) {
        due.add(directory);
      }
    }
    return due;
  }

  boolean mayBegin() {
    return asking == null
        && !journal.returnsUnused()
        && !journal.isRefused()
        && environment.nanos() - noneBefore >= 0;
  }

  /** {@link #onAnswer} or {@link #onFailure} follows. */
  NextAction begin(long directory, List<Long> lacking) {
    long now = environment.nanos();
    int changes = use.missed(directory, now);
    mostInodes = now - lastAcquired < SOON_NANOS ? mostInodes : FIRST_INODES;
    AcquireInodes request =
        AcquireInodes.newBuilder()
            .setHolder(journal.epoch())
            .setDirectory(directory)
            .addAllInodes(lacking)
            .setMostInodes(use.isBorrowed(directory) ? lacking.size() + 1 : mostInodes)
            .setMostNames((int) Math.min(MOST_NAMES, (long) changes * NAMES_PER_CHANGE))
            .setReplicatesJournal(journal.replicated.isAvailable())
            .setTakesVital(changes >= DirectoryUse.WORTHWHILE && journal.replicated.isAvailable())
            .build();
    asking = request;
    return new NextAction.Acquire(request);
  }

  private AcquireInodes end() {
    AcquireInodes asked = Objects.requireNonNull(asking);
    asking = null;
    return asked;
  }

  /** Returns whether the node has the inodes now. */
  boolean onAnswer(Acquired answer) {
    AcquireInodes asked = end();
    long now = environment.nanos();
    if (answer.getInodesCount() == 0) {
      use.onRefused(
          asked.getDirectory(), TimeUnit.MILLISECONDS.toNanos(answer.getPauseMillis()), now);
      return false;
    }
    if (!journal.isIn(asked.getHolder())) {
      journal.returnUnused(answer.getInodesList());
      return false;
    }
    use.onAcquired(asked.getDirectory(), now);

    mostInodes = Math.min(AcquisitionChoice.MOST_INODES, GROWTH * mostInodes);
    lastAcquired = now;
    return true;
  }

  /** Throws the failure if the command that waits would fail in the same way. */
  void onFailure(RuntimeException failure, List<Long> got) {
    journal.returnUnused(got);
    long directory = end().getDirectory();
    LOG.debug("Directory {} was not acquired: {}", directory, failure.getMessage());
    if (!(failure instanceof FsException refusal)) {
      throw failure;
    }
    switch (refusal.errno()) {
      case ENOSPC -> use.onRefused(directory, FULL_PAUSE_NANOS, environment.nanos());
      case EINVAL -> noneBefore = environment.nanos() + UNKNOWN_PAUSE_NANOS;
      case EINTR, ETIMEDOUT, ENOTCONN -> throw failure;
      default -> use.onRefused(directory, 0, environment.nanos());
    }
  }

  /**
   * A call to the service waits a little for the directory that is being acquired. It could need
   * that directory, which would then be returned at once.
   */
  NextAction stepBeforeService(Caller caller) {
    long left = ACQUIRING_NANOS - (environment.nanos() - caller.start);
    return asking == null || left <= 0 || journal.isRefused()
        ? NextAction.NONE
        : new NextAction.Wait(left);
  }
}
