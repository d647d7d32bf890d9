package io.regionfs.delegation;

import io.regionfs.meta.DelegatedDirectories.Service;
import io.regionfs.metaserver.state.DelegatedNamespace;
import io.regionfs.model.FsException;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.DelegatedPartQuery;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the service for existing directories that this node is changing. A directory is acquired by
 * one call, and its contents are fetched by another. If the service recalls something unknown to
 * this node meanwhile, it may be in that directory. Then the node returns the directory unused.
 *
 * <p>Callers hold the lock of the {@link CommandSender}, except for {@link #found}, {@link
 * #changedBy} and {@link #isInProgress}.
 */
@SuppressWarnings("GuardedBy") // see above
final class Acquisitions {
  private static final Logger LOG = LoggerFactory.getLogger(Acquisitions.class);

  /** How long calls that may concern a directory that is being acquired wait for that. */
  private static final long ACQUIRING_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** When to ask a service again that does not know the command, because it is older. */
  private static final long UNKNOWN_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** When to ask a service again whose disk is full. */
  private static final long FULL_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Environment environment;
  private final Service service;
  private final int node;
  private final CommandSender sender;
  private final Host host;
  private final AskingTimes asking;
  private final KnownParents parents = new KnownParents();

  /** Null if no directory is being acquired. */
  private volatile @Nullable Acquisition acquisition;

  /** No existing directory is asked for before this time, by {@link Environment#nanos}. */
  private long noneBefore;

  /** The delegated directories. */
  interface Host {
    boolean knows(long directory);

    /** Whether this node can take more directories. */
    boolean hasRoom();

    /**
     * @param time of the service when it delegated the directory
     * @param callNanos how long the calls took
     */
    void add(DelegatedPart part, long time, long callNanos);
  }

  /** The acquisition of an existing directory, which is in progress. */
  private static final class Acquisition {
    private final long directory;
    private final long journal;
    private final boolean replicated;

    /** Whether the directory must be returned unused. */
    private boolean spoiled;

    private Acquisition(long directory, long journal, boolean replicated) {
      this.replicated = replicated;
      this.directory = directory;
      this.journal = journal;
    }
  }

  /**
   * @param pause as in {@link AskingTimes}
   */
  Acquisitions(Service service, int node, CommandSender sender, Duration pause, Host host) {
    this.environment = service.environment();
    this.noneBefore = environment.nanos();
    this.service = service;
    this.node = node;
    this.sender = sender;
    this.asking = new AskingTimes(pause);
    this.host = host;
  }

  boolean isInProgress() {
    return acquisition != null;
  }

  /** Has the directory that is being acquired returned unused. Returns false if there is none. */
  boolean spoil() {
    Acquisition now = acquisition;
    if (now != null) {
      now.spoiled = true;
    }
    return now != null;
  }

  void found(long directory, long inode) {
    parents.found(directory, inode);
  }

  /** This node has returned directories for a command of its own. */
  void returned(Set<Long> directories) {
    asking.returned(directories, environment.nanos());
  }

  /** The directories in which an operation changes something, as far as they are known. */
  List<Long> changedBy(Operation operation) {
    long inode =
        switch (operation.getOperationCase()) {
          case SET_ATTRIBUTES -> operation.getSetAttributes().getInode();
          case SET_XATTR -> operation.getSetXattr().getInode();
          case REMOVE_XATTR -> operation.getRemoveXattr().getInode();
          case OPEN -> operation.getOpen().getWrite() ? operation.getOpen().getInode() : 0;
          default -> 0;
        };
    long parent = inode == 0 ? 0 : parents.parentOf(inode);
    return parent == 0 ? DelegatedNamespace.directoriesIn(operation) : List.of(parent);
  }

  /** The directories that this node should ask for, because it is changing them. */
  Deque<Long> dueFor(Operation operation) {
    long now = environment.nanos();
    Deque<Long> due = new ArrayDeque<>();

    for (long directory : changedBy(operation)) {
      if (!host.knows(directory) && asking.isDue(directory, now)) {
        due.add(directory);
      }
    }
    return due;
  }

  boolean mayAcquire() {
    return acquisition == null
        && !sender.isClosed()
        && !sender.returnsUnused()
        && host.hasRoom()
        && !sender.isRefused()
        && environment.nanos() - noneBefore >= 0;
  }

  /** Asks for a directory. Releases the lock during the calls. */
  void acquire(long directory) {
    long start = environment.nanos();
    Acquisition mine =
        new Acquisition(directory, sender.journalId(), sender.replicated().isAvailable());
    acquisition = mine;
    Acquired acquired = Acquired.getDefaultInstance();
    DelegatedPart part = null;
    FsException failure = null;
    sender.lock.unlock();
    try {
      acquired = ask(mine);
      part = acquired.getDirectory() == 0 ? null : contentsOf(acquired.getDirectory());
    } catch (FsException e) {
      failure = e;
    } finally {
      sender.lock.lock();
      acquisition = null;
      sender.progressed();
    }
    long now = environment.nanos();
    if (failure != null) {
      failed(mine, failure);
    } else if (part == null) {
      asking.refused(directory, TimeUnit.MILLISECONDS.toNanos(acquired.getPauseMillis()), now);
    } else if (mine.spoiled || mine.journal != sender.journalId() || sender.isClosed()) {
      sender.returnUnused(directory);
    } else {
      host.add(part, acquired.getTime(), now - start);
      sender.progressed();
    }
  }

  private Acquired ask(Acquisition asked) {
    Acquire.Builder acquire =
        Acquire.newBuilder()
            .setNode(node)
            .setJournal(asked.journal)
            .setDirectory(asked.directory)
            .setReplicatesJournal(asked.replicated)
            .setTakesAllowances(true)
            .setKnowsSeals(true);
    return service.send(Operation.newBuilder().setAcquire(acquire)).getAcquired();
  }

  private DelegatedPart contentsOf(long directory) {
    DelegatedPartQuery.Builder query =
        DelegatedPartQuery.newBuilder().setNode(node).setDirectory(directory);
    return service.ask(Query.newBuilder().setDelegatedPart(query)).getPart();
  }

  /** It is not known whether the service has delegated the directory. */
  private void failed(Acquisition asked, FsException failure) {
    LOG.debug("Directory {} was not acquired: {}", asked.directory, failure.getMessage());
    switch (failure.errno()) {
      case ENOSPC -> asking.refused(asked.directory, FULL_PAUSE_NANOS, environment.nanos());
      case EINVAL -> noneBefore = environment.nanos() + UNKNOWN_PAUSE_NANOS;
      case EINTR, ETIMEDOUT, ENOTCONN -> {
        sender.returnUnused(asked.directory);
        throw failure; // the call to the service would fail, too
      }
      default -> sender.returnUnused(asked.directory);
    }
  }

  /**
   * Whether the caller has waited for a directory that is being acquired. A call to the service
   * could need that directory, and it would be returned at once.
   */
  boolean hasAwaited(long start) {
    long left = ACQUIRING_NANOS - (environment.nanos() - start);
    if (acquisition == null || left <= 0 || sender.isRefused()) {
      return false;
    }
    sender.await(start, left);
    return true;
  }
}
