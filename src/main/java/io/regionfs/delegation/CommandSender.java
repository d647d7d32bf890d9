package io.regionfs.delegation;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.meta.DelegatedDirectories.Service;
import io.regionfs.meta.JournalBackups;
import io.regionfs.meta.Messages;
import io.regionfs.metaserver.MetadataOptions;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends to the metadata service what this node has done in its delegated directories. A thread
 * sends many commands in one log entry. Until the service has committed them, they are also in the
 * journal.
 *
 * <p>{@link LocalDirectories} uses the same lock. It is released during calls.
 */
final class CommandSender implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CommandSender.class);

  /** A command waits at least so long for others to share its batch, unless somebody waits. */
  private static final long GATHER_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** After this time without a command, the service is told that the node is idle. */
  private static final long REST_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** What the loss of the host can cost: no command returns while an older one waits longer. */
  private static final long MOST_WAITED_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A node that is cut off stops to answer well before the service may release its directories. */
  private static final long TRUSTED_NANOS =
      MetadataOptions.SHORTEST_RELEASE_AFTER.toNanos() * 2 / 3;

  private static final int MOST_COMMANDS = 10_000;
  private static final int NUMBERS = 20_000;
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long CLOSE_SECONDS = 10;

  /** How long the node does without backups of its journal when it has got none. */
  private static final Duration NO_BACKUPS = Duration.ofSeconds(5);

  /** The directories whose commands are sent. Its methods are called with the lock held. */
  interface Directories {
    boolean isEmpty();

    /** The service has committed everything. */
    void committed();

    /** The service has told its time, in a call that took so long. Both are nanoseconds. */
    void heard(long time, long callNanos);

    /** The service will never apply these commands. Called without the lock. */
    void refused(Delegated commands);

    /** Others may have used the directories, so this node has none any more. */
    void lost();
  }

  final Lock lock;

  private final Environment environment;
  private final Service service;
  private final int node;
  private final @Nullable Duration patience;
  private final Directories directories;
  private final CommandJournal journal;
  private final ReplicatedJournal replicated;
  private final AllowanceLedger ledger;

  /** Signalled when there is something to send. */
  private final Condition work;

  /** Signalled when something was committed, returned, reserved or acquired. */
  private final Condition progress;

  /** Never signalled: the sender waits here before it repeats a call. */
  private final Condition retry;

  private final Workers thread;

  /** Completes when the sender has ended. */
  private volatile CompletableFuture<Void> sending = CompletableFuture.completedFuture(null);

  @GuardedBy("lock")
  private CommandQueue queue;

  /** Identifies the journal at the service. Commands count from 1 in each. */
  @GuardedBy("lock")
  private long journalId;

  /** Inodes that the service has delegated to this node, but that the node does not use. */
  @GuardedBy("lock")
  private final Set<Long> unused = new LinkedHashSet<>();

  @GuardedBy("lock")
  private boolean returningUnused;

  @GuardedBy("lock")
  private long nextNumber;

  @GuardedBy("lock")
  private long endOfNumbers;

  /** Whether the service knows that this node is not idle. */
  @GuardedBy("lock")
  private boolean active;

  /** Whether a command waits until this node is not idle. */
  @GuardedBy("lock")
  private boolean activity;

  /** Why the service takes no commands now; null: it does, or does not answer. */
  @GuardedBy("lock")
  private @Nullable FsException refusal;

  /** The lease ended. It is not known yet whether the directories are still delegated. */
  @GuardedBy("lock")
  private boolean suspended;

  /** How many threads wait for the queue to become empty or shorter. */
  @GuardedBy("lock")
  private int waiting;

  @GuardedBy("lock")
  private long lastCommand;

  /** When the service last committed a batch. */
  @GuardedBy("lock")
  private long lastCommit;

  /** Nobody waits longer than this, by {@link Environment#nanos}; null: there is no such limit. */
  @GuardedBy("lock")
  private @Nullable Long lastWaits;

  @GuardedBy("lock")
  private boolean closed;

  /**
   * @param paths of the two files of the journal, in a tmpfs
   * @param patience how long a call waits for the service; null: without limit
   */
  CommandSender(
      Service service,
      int node,
      List<Path> paths,
      @Nullable Duration patience,
      Directories directories,
      JournalBackups backups)
      throws IOException {
    this.environment = service.environment();
    this.lock = environment.newLock();
    this.work = lock.newCondition();
    this.progress = lock.newCondition();
    this.retry = lock.newCondition();
    this.ledger = new AllowanceLedger(environment);
    this.queue = new CommandQueue(environment);
    this.journalId = newJournal();
    this.lastCommand = environment.nanos();
    this.lastCommit = lastCommand;
    this.service = service;
    this.node = node;
    this.patience = patience;
    this.directories = directories;
    this.journal = new CommandJournal(paths);
    this.replicated = new ReplicatedJournal(environment, backups, lock, NO_BACKUPS);
    this.thread = new Workers(environment, "delegated-commands", 1);
  }

  private long newJournal() {
    return environment.random().nextLong(1, Long.MAX_VALUE);
  }

  /** Starts to send commands. Call this once. */
  void start() {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    sending = ended;
    thread.execute(
        () -> {
          try {
            sendAll();
          } finally {
            ended.complete(null);
          }
        });
  }

  @GuardedBy("lock")
  boolean isClosed() {
    return closed;
  }

  // ---- commands

  @GuardedBy("lock")
  long journalId() {
    return journalId;
  }

  /** Whether the service knows that this node is not idle, and keeps the directories for it. */
  @GuardedBy("lock")
  boolean isActive() {
    return active && environment.nanos() - lastCommit < TRUSTED_NANOS;
  }

  /** A command waits until the service knows that this node is not idle. */
  @GuardedBy("lock")
  void activate() {
    activity = true;
  }

  /** Whether another command has to wait. */
  @GuardedBy("lock")
  boolean isFull(boolean needsNumber) {
    return queue.commands() >= MOST_COMMANDS
        || queue.waitedNanos() > MOST_WAITED_NANOS
        || (needsNumber && nextNumber == endOfNumbers);
  }

  /** The allowances that the batches state and ask for. To be used with the lock held. */
  AllowanceLedger ledger() {
    return ledger;
  }

  /** The number that the next command gets. */
  @GuardedBy("lock")
  long nextCommand() {
    return queue.next();
  }

  @GuardedBy("lock")
  boolean isCommitted(long number) {
    return queue.committed() >= number;
  }

  /** The number for a new inode. */
  @GuardedBy("lock")
  long takeNumber() {
    return nextNumber++;
  }

  /**
   * Writes a command to the journal. {@link #add} must follow.
   *
   * @return false if that failed, so the command must be committed before it returns
   */
  @GuardedBy("lock")
  boolean keep(Command command) {
    try {
      journal.append(node, journalId, queue.next(), command, mayBeLost(command.getOperation()));
      return true;
    } catch (IOException e) {
      LOG.debug("A command is not in the journal", e);
      return false;
    }
  }

  /**
   * Whether the command means nothing once this process has ended, because it only ends an open or
   * begins one for reading. The node's next process joins the cluster, which ends all of them.
   */
  private static boolean mayBeLost(Operation operation) {
    return switch (operation.getOperationCase()) {
      case OPEN -> !operation.getOpen().getWrite();
      case CLOSE, CLOSE_FILES -> true;
      default -> false;
    };
  }

  /** Sends a command later. Returns its number. */
  @GuardedBy("lock")
  long add(Command command) {
    boolean first = queue.isEmpty();
    queue.add(command);
    lastCommand = environment.nanos();
    if (first || queue.fillsBatch()) {
      work.signal(); // otherwise the sender wakes in time by itself
    }
    return queue.next() - 1;
  }

  /** The backups of the journal. To be used with the lock held. */
  ReplicatedJournal replicated() {
    return replicated;
  }

  /** Gets backups for the journal, or finds out that there are none. Releases the lock. */
  @GuardedBy("lock")
  @SuppressWarnings("GuardedBy") // the number is asked for with the lock held
  void openBackups(int needed) {
    try {
      replicated.open(needed, () -> queue.next());
    } finally {
      progressed();
    }
  }

  /**
   * Gives the command that was just added to the backups of the journal, if it has any. Releases
   * the lock then.
   *
   * @param made as in {@link ReplicatedJournal#keep}
   * @return false if the command must be committed before it returns
   */
  @GuardedBy("lock")
  boolean replicate(Command command, @Nullable Attributes made) {
    long id = journalId;
    Operation operation = command.getOperation();
    boolean later = mayBeLost(operation) || operation.hasRequestAllowance();
    boolean kept = replicated.keep(node, id, queue.next() - 1, command, made, later);
    if (!kept && id != journalId) {
      throw new FsException(Errno.EIO, "the directory was given to others during a change");
    }
    return kept;
  }

  /** Returns when the service has committed the commands up to this number. */
  @GuardedBy("lock")
  void awaitCommit(long number, long start) {
    CommandQueue mine = queue;
    while (mine.committed() < number) {
      if (mine != queue) {
        throw new FsException(
            Errno.EIO,
            "the service has released this node's directories, and its last changes are lost: see the node's log");
      }
      await(start);
    }
  }

  /** Returns when the service has committed everything. */
  @GuardedBy("lock")
  void awaitAll(long start) {
    awaitCommit(queue.next() - 1, start);
  }

  // ---- returns

  /** Returns inodes to the service, after all commands up to now. */
  @GuardedBy("lock")
  void addReturned(List<Long> inodes) {
    queue.addReturned(inodes);
    work.signal();
  }

  /** Whether there are directories whose return is not committed yet. */
  @GuardedBy("lock")
  boolean returnsAny() {
    return queue.returnsAny();
  }

  /** Whether the service has no room for what this node sends. */
  @GuardedBy("lock")
  boolean isRefused() {
    return refusal != null;
  }

  /** Returns what this node does not have, but the service believes it has. */
  @GuardedBy("lock")
  void returnUnused(long inode) {
    unused.add(inode);
    work.signal();
  }

  @GuardedBy("lock")
  boolean returnsUnused() {
    return returningUnused || !unused.isEmpty();
  }

  // ---- the end of the lease

  @GuardedBy("lock")
  boolean isSuspended() {
    return suspended;
  }

  /** The lease ended. Finds out whether the directories are still delegated. */
  @GuardedBy("lock")
  void suspend() {
    ledger.giveUpAll();
    if (directories.isEmpty() && queue.isEmpty()) {
      renewJournal();
    } else {
      suspended = true;
    }
    work.signal();
  }

  /** The service may have closed the journal, and then delegates nothing under its number. */
  @GuardedBy("lock")
  void renewJournal() {
    try {
      journal.committed(Long.MAX_VALUE);
      queue = new CommandQueue(environment);
      journalId = newJournal();
      active = false;
      replicated.journalEnded();
      ledger.clear();
      progress.signalAll();
    } catch (IOException e) {
      LOG.error("The journal of delegated directories failed", e);
    }
  }

  // ---- sending

  private void sendAll() {
    try {
      lock.lockInterruptibly();
      try {
        while (!closed || !queue.isEmpty() || active) {
          sendNext();
        }
      } finally {
        replicated.journalEnded();
        lock.unlock();
      }
    } catch (InterruptedException e) {
      LOG.debug("Some commands stay in the journal", e);
    } catch (IOException e) {
      LOG.error("The journal of delegated directories failed", e);
    }
  }

  @GuardedBy("lock")
  @SuppressWarnings("WaitNotInLoop") // sendAll() loops
  private void sendNext() throws InterruptedException, IOException {
    if (!unused.isEmpty()) {
      sendUnused();
      return;
    }
    if (needsNumbers()) {
      reserveNumbers();
      return;
    }
    boolean asks = ledger.isDue();
    boolean idle = queue.isEmpty() && active && (closed || (!asks && restedNanos() >= REST_NANOS));
    boolean wakes = asks || (activity && !active && !directories.isEmpty());
    wakes |= replicated.awaitsBatch();
    if (!suspended && !idle && !wakes && !isDue()) {
      long unused = work.awaitNanos(pauseNanos());
      return;
    }
    Delegated.Builder batch =
        Delegated.newBuilder().setNode(node).setJournal(journalId).setIdle(idle);
    queue.batch(batch);
    replicated.describe(batch);
    ledger.state(batch);
    active &= !idle;
    activity = false;
    Reply reply = send(batch);
    if (reply.getErrno() != 0) {
      startAgain();
    } else {
      ledger.answered(reply.getHostAllowances());
      replicated.committed(batch, reply);
      queue.end();
      journal.committed(queue.committed());
      active = !idle;
      lastCommit = environment.nanos();
      lastCommand = wakes ? environment.nanos() : lastCommand;
      suspended = false;
      if (queue.isEmpty()) {
        directories.committed();
      }
    }
    progress.signalAll();
  }

  @GuardedBy("lock")
  private void sendUnused() throws InterruptedException {
    Delegated.Builder returned =
        Delegated.newBuilder().setNode(node).addAllReturned(unused).setUnused(true);
    unused.clear();
    returningUnused = true;
    try {
      var unused = send(returned);
    } finally {
      returningUnused = false;
      progress.signalAll();
    }
  }

  @GuardedBy("lock")
  private boolean isDue() {
    return !queue.isEmpty()
        && (waiting > 0
            || closed
            || queue.returnsAny()
            || queue.fillsBatch()
            || queue.waitedNanos() >= GATHER_NANOS);
  }

  @GuardedBy("lock")
  private long pauseNanos() {
    if (!queue.isEmpty()) {
      return GATHER_NANOS - queue.waitedNanos();
    }
    return active ? REST_NANOS - restedNanos() : Long.MAX_VALUE;
  }

  @GuardedBy("lock")
  private long restedNanos() {
    return environment.nanos() - lastCommand;
  }

  /**
   * The service has closed the journal, so others may have used the directories: the lease ended
   * while the node was idle, or the node was away for too long.
   */
  @GuardedBy("lock")
  private void startAgain() throws IOException, InterruptedException {
    if (queue.commands() > 0 && !hasSalvaged()) {
      return; // the batch is sent and refused again
    }
    LOG.info("Delegated directories were given to others");
    renewJournal();
    suspended = false;
    directories.lost();
  }

  /** Releases the lock for a while. */
  @GuardedBy("lock")
  @SuppressWarnings("WaitNotInLoop") // a pause, and sendAll() loops
  private boolean hasSalvaged() throws InterruptedException {
    suspended = true;
    Delegated commands = queue.uncommitted().setNode(node).setJournal(journalId).build();
    FsException failure;
    lock.unlock();
    try {
      directories.refused(commands);
      return true;
    } catch (FsException e) {
      failure = e;
    } finally {
      lock.lock();
    }
    refused(failure);
    long unused = retry.awaitNanos(RETRY_NANOS);
    return false;
  }

  @GuardedBy("lock")
  private void reserveNumbers() throws InterruptedException {
    Reply reply = call(Operation.newBuilder().setReserveInodes(NUMBERS));
    if (reply != null) {
      // The rest of the last range stays unused.
      nextNumber = reply.getAttributes().getInode();
      endOfNumbers = nextNumber + NUMBERS;
      progress.signalAll();
    }
  }

  /**
   * Sends a batch, again and again until the service has answered.
   *
   * @return ENOENT if the journal is closed
   */
  @GuardedBy("lock")
  private Reply send(Delegated.Builder batch) throws InterruptedException {
    Operation.Builder operation = Operation.newBuilder().setDelegated(batch);
    Reply reply;
    do {
      reply = call(operation);
    } while (reply == null);
    return reply;
  }

  /**
   * Makes one call, and releases the lock meanwhile. ENOENT is a reply.
   *
   * @return null if the service takes no commands now, after a pause
   */
  @GuardedBy("lock")
  @SuppressWarnings("WaitNotInLoop") // a pause, and all callers loop
  private @Nullable Reply call(Operation.Builder operation) throws InterruptedException {
    Reply reply = null;
    FsException failure = null;
    long start = environment.nanos();
    lock.unlock();
    try {
      reply = service.send(operation);
    } catch (FsException e) {
      failure = e;
    } finally {
      lock.lock();
    }
    if (failure != null && failure.errno() == Errno.ENOENT) {
      return Reply.newBuilder().setErrno(Errno.ENOENT.code()).build();
    }
    if (reply != null && reply.hasClock()) {
      directories.heard(Messages.nanos(reply.getClock()), environment.nanos() - start);
    }
    refused(failure);
    if (failure != null) {
      LOG.debug("Commands of delegated directories wait: {}", failure.getMessage());
      long unused = retry.awaitNanos(RETRY_NANOS);
    }
    return reply;
  }

  /** Tells waiting threads why the service takes no commands. Ends the sender if nobody waits. */
  @GuardedBy("lock")
  private void refused(@Nullable FsException failure) throws InterruptedException {
    refusal = failure != null && failure.errno() == Errno.ENOSPC ? failure : null;
    if (failure == null) {
      return;
    }
    progress.signalAll();
    switch (failure.errno()) {
      case ENOTCONN, EINTR -> throw new InterruptedException("the metadata client is closed");
      case ETIMEDOUT -> {
        if (closed) {
          throw new InterruptedException("the metadata service is away");
        }
      }
      default -> {}
    }
  }

  // ---- waiting

  /** No thread waits longer than this from now on. */
  @GuardedBy("lock")
  void giveUpAfter(Duration limit) {
    lastWaits = environment.nanos() + limit.toNanos();
    progress.signalAll();
  }

  /** Takes the lock. EINTR if the thread is interrupted. */
  void lock() {
    try {
      lock.lockInterruptibly();
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  /** The directories have changed: threads may {@link #await} this, and numbers may be needed. */
  @GuardedBy("lock")
  void progressed() {
    progress.signalAll();
    if (needsNumbers() || activity || replicated.awaitsBatch()) {
      work.signal();
    }
  }

  @GuardedBy("lock")
  private boolean needsNumbers() {
    return !directories.isEmpty() && endOfNumbers - nextNumber < NUMBERS / 4;
  }

  /**
   * Waits until something has changed.
   *
   * @param start when the call began, by {@link Environment#nanos}
   */
  @GuardedBy("lock")
  void await(long start) {
    await(start, Long.MAX_VALUE);
  }

  /**
   * Waits until something has changed.
   *
   * @param start when the call began, by {@link Environment#nanos}
   * @param mostNanos how long to wait at most
   */
  @GuardedBy("lock")
  @SuppressWarnings("WaitNotInLoop") // the callers loop
  void await(long start, long mostNanos) {
    if (closed) {
      throw new FsException(Errno.ENOTCONN, "this node ends");
    }
    if (refusal != null) {
      throw new FsException(refusal.errno(), refusal.detail(), refusal);
    }
    long waited = environment.nanos() - start;
    long left = patience == null ? Long.MAX_VALUE : patience.toNanos() - waited;
    if (lastWaits != null) {
      left = Math.min(left, lastWaits - environment.nanos());
    }
    if (left <= 0) {
      throw new FsException(
          Errno.ETIMEDOUT,
          "the metadata service did not answer for "
              + TimeUnit.NANOSECONDS.toSeconds(waited)
              + " s");
    }
    waiting++;
    work.signal(); // the sender need not gather more
    try {
      long unused = progress.awaitNanos(Math.min(left, mostNanos));
    } catch (InterruptedException e) {
      throw interrupted(e);
    } finally {
      waiting--;
    }
  }

  private static FsException interrupted(InterruptedException e) {
    return new FsException(Errno.EINTR, "interrupted at a delegated directory", e);
  }

  /** Sends the rest, and tells the service that this node is idle. */
  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      work.signal();
    } finally {
      lock.unlock();
    }
    try {
      boolean unused = environment.await(sending, Duration.ofSeconds(CLOSE_SECONDS));
      thread.close();
      environment.await(thread.ended());
      journal.close();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      LOG.debug("The journal was not closed", e);
    }
  }
}
