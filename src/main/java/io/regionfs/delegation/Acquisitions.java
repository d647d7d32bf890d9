package io.regionfs.delegation;

import io.regionfs.metaserver.state.DelegatedNamespace;
import io.regionfs.model.FsException;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Operation;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gets existing directories that this node is changing, one at a time. A directory is acquired by
 * one call, and its contents are fetched by another. A part of the {@link DelegationState}.
 *
 * <pre>
 * none    → asking   a command changes a directory, and {@link AskingTimes} says that it is time
 * asking  → none     the contents have arrived, or the service keeps the directory
 * asking  → spoiled  the lease ends; or an unknown inode is recalled, which may be in the directory
 * spoiled → none     the answer has arrived, and the directory is returned unused
 * either  → none     a call has failed; if the node may have the directory, it is returned unused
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

  private final Environment environment;
  private final int node;
  private final JournalState journal;
  private final KnownParents parents;
  private final AskingTimes times;

  /** Null if no directory is being acquired. */
  private volatile @Nullable Acquire asking;

  private boolean spoiled;

  /** No existing directory is asked for before this time, by {@link Environment#nanos}. */
  private long noneBefore;

  /**
   * @param pause as in {@link AskingTimes}
   */
  Acquisitions(
      Environment environment,
      int node,
      JournalState journal,
      KnownParents parents,
      Duration pause) {
    this.environment = environment;
    this.noneBefore = environment.nanos();
    this.node = node;
    this.journal = journal;
    this.parents = parents;
    this.times = new AskingTimes(pause);
  }

  /** Any thread may ask at any time. */
  boolean isInProgress() {
    return asking != null;
  }

  /** Has the directory that is being acquired returned unused. Returns false if there is none. */
  boolean spoil() {
    spoiled = isInProgress();
    return spoiled;
  }

  /** This node has returned directories for a command of its own. */
  void onReturned(Set<Long> directories) {
    times.returned(directories, environment.nanos());
  }

  /** This node changes directories of the service. Returns those that it should ask for. */
  Deque<Long> onChange(DelegatedNamespace names, Operation operation) {
    long now = environment.nanos();
    Deque<Long> due = new ArrayDeque<>();
    for (long directory : parents.changedBy(operation)) {
      if (!names.knows(directory) && times.onChange(directory, now)) {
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
  Step begin(long directory) {
    Acquire request =
        Acquire.newBuilder()
            .setNode(node)
            .setJournal(journal.id())
            .setDirectory(directory)
            .setReplicatesJournal(journal.replicated.isAvailable())
            .setTakesAllowances(true)
            .setKnowsSeals(true)
            .build();
    asking = request;
    spoiled = false;
    return new Step.AcquireDirectory(request);
  }

  private Acquire end() {
    Acquire asked = Objects.requireNonNull(asking);
    asking = null;
    return asked;
  }

  /** Returns whether the node has the directory now. */
  boolean onAnswer(Acquired answer) {
    Acquire asked = end();
    if (answer.getDirectory() == 0) {
      long pause = TimeUnit.MILLISECONDS.toNanos(answer.getPauseMillis());
      times.refused(asked.getDirectory(), pause, environment.nanos());
    } else if (spoiled || asked.getJournal() != journal.id() || journal.isClosed()) {
      journal.returnUnused(asked.getDirectory());
    } else {
      return true;
    }
    return false;
  }

  /** Throws the failure if the command that waits would fail in the same way. */
  void onFailure(RuntimeException failure) {
    long directory = end().getDirectory();
    LOG.debug("Directory {} was not acquired: {}", directory, failure.getMessage());
    if (!(failure instanceof FsException refusal)) {
      throw failure;
    }
    switch (refusal.errno()) {
      case ENOSPC -> times.refused(directory, FULL_PAUSE_NANOS, environment.nanos());
      case EINVAL -> noneBefore = environment.nanos() + UNKNOWN_PAUSE_NANOS;
      case EINTR, ETIMEDOUT, ENOTCONN -> {
        journal.returnUnused(directory);
        throw failure;
      }
      default -> journal.returnUnused(directory);
    }
  }

  /**
   * A call to the service waits a little for the directory that is being acquired. It could need
   * that directory, which would then be returned at once.
   */
  Step stepBeforeService(Caller caller) {
    long left = ACQUIRING_NANOS - (environment.nanos() - caller.start);
    return asking == null || left <= 0 || journal.isRefused() ? Step.NONE : new Step.Wait(left);
  }
}
