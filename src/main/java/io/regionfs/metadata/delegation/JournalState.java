package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What this node has done in its delegated directories and the service has not committed, and which
 * call tells the service next. A batch has many commands, and is one entry of the service's log.
 * Only {@link DelegationEvents} change this state.
 *
 * <pre>
 * idle      → active     a batch is committed; a command that waits asks for an empty one
 * active    → idle       a second without a command; the next batch says so
 * any       → suspended  the lease has ended, or the service has closed the journal
 * suspended → active     a batch that began later is committed
 * suspended → idle       the refused commands are salvaged, and a new journal begins
 * any       → ended      the node is closed and has sent the rest; or no call can succeed any more
 * </pre>
 *
 * One call is under way at a time:
 *
 * <pre>
 * quiet   → calling  {@link #nanosUntilDue} has passed
 * calling → quiet    the service has answered
 * calling → pausing  it has not, or it has no room
 * pausing → calling  after 100 ms, with the same batch
 * </pre>
 */
final class JournalState {
  private static final Logger LOG = LoggerFactory.getLogger(JournalState.class);

  static final long NEVER = Long.MAX_VALUE;

  /** A command waits at least so long for others to share its batch, unless somebody waits. */
  private static final long GATHER_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** After this time without a command, the service is told that the node is idle. */
  private static final long REST_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * What the loss of the host can cost. No command is taken while an older one has waited longer,
   * or if it would itself wait longer behind full batches.
   */
  private static final long MOST_WAITED_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A node that is cut off stops to answer well before the service may release its directories. */
  private static final long TRUSTED_NANOS =
      MetadataOptions.SHORTEST_RELEASE_AFTER.toNanos() * 2 / 3;

  private static final int MOST_COMMANDS = 10_000;
  private static final int NUMBERS = 20_000;
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  final ReplicatedJournal replicated;
  final ReservedTrees reserved = new ReservedTrees();

  /** The allowances that the batches state and ask for. */
  final AllowanceLedger ledger;

  private final Environment environment;
  private final int node;
  private final CommandJournal files;
  private CommandQueue queue = new CommandQueue();

  /** Identifies the journal at the service. Commands count from 1 in each. */
  private long id;

  /** As in {@link JournalEpoch}. */
  private long epoch = 1;

  /** The last command that could not be written to the files. */
  private long unwritten;

  /** Inodes that the service has delegated to this node, but that the node does not use. */
  private final Set<Long> unused = new LinkedHashSet<>();

  /** The numbers for new inodes. */
  private long nextNumber;

  private long endOfNumbers;

  private boolean active;
  private boolean activationAsked;
  private boolean suspended;
  private boolean closing;

  /** Why nothing is sent any more; null: the journal has not ended. */
  private @Nullable FsException end;

  /** The call that is under way, or is to be repeated. */
  private @Nullable Operation call;

  private boolean calling;
  private boolean callEndsSuspension;

  /** Whether the batch is sent for a command that is to come. */
  private boolean callWakes;

  /** Why the service takes no commands now; null: it does, or does not answer. */
  private @Nullable FsException refusal;

  /** Whether the last answer was that the journal is open, and the node has to join again. */
  private boolean awaitsJoin;

  /** How many threads wait for the service. */
  private int waiters;

  // By Environment.nanos:
  private long lastCommand;
  private long pausedUntil;
  private long callBegan;

  /** When the last committed batch was sent. Its answer may have been on its way for any time. */
  private long lastCommit;

  /** How long the call with that batch took. */
  private long commitNanos;

  /** The commands of a journal up to a number. */
  record Position(CommandQueue queue, long number) {}

  JournalState(
      Environment environment, int node, CommandJournal files, ReplicatedJournal replicated) {
    this.environment = environment;
    this.node = node;
    this.files = files;
    this.replicated = replicated;
    this.ledger = new AllowanceLedger(environment);
    this.id = newId();
    this.lastCommand = environment.nanos();
    this.pausedUntil = lastCommand;
  }

  private long newId() {
    return environment.random().nextLong(1, Long.MAX_VALUE);
  }

  long id() {
    return id;
  }

  JournalEpoch epoch() {
    return JournalEpoch.newBuilder().setNode(node).setJournal(id).setEpoch(epoch).build();
  }

  /** Whether the node may use what it has asked for in this epoch. */
  boolean isIn(JournalEpoch asked) {
    return asked.getJournal() == id && asked.getEpoch() == epoch && !isClosed();
  }

  /** The node gives up inodes that a call in progress may bring or change. */
  void endEpoch() {
    epoch++;
  }

  /** Whether the service knows that this node is not idle, and keeps the reserved trees for it. */
  boolean isActive() {
    return active && end == null && environment.nanos() - lastCommit < TRUSTED_NANOS;
  }

  /** Whether it is not known if the directories are still delegated. */
  boolean isSuspended() {
    return suspended;
  }

  /** Whether changes that have returned may turn out to be refused. */
  boolean mayNeedSalvage() {
    return !awaitsJoin && queue.acknowledged() > queue.committed();
  }

  /** Whether the service has no room for what this node sends. */
  boolean isRefused() {
    return refusal != null;
  }

  boolean isClosed() {
    return closing || hasEnded();
  }

  boolean hasEnded() {
    return end != null;
  }

  // ---- commands

  /** A command waits until the service knows that this node is not idle. */
  void askToActivate() {
    activationAsked = true;
  }

  /** Whether another command has to wait. */
  boolean isFull(boolean needsNumber) {
    return queue.commands() >= MOST_COMMANDS
        || queue.waitedNanos(environment.nanos()) > MOST_WAITED_NANOS
        || (queue.fillsBatch() && queue.commitsAhead() * commitNanos > MOST_WAITED_NANOS)
        || (needsNumber && nextNumber == endOfNumbers);
  }

  /** The number that the next command gets. */
  long nextCommand() {
    return queue.next();
  }

  /** The number for a new inode. */
  long takeNumber() {
    return nextNumber++;
  }

  /**
   * Returns whether the command outlives this process. The next process cannot send what follows a
   * gap in the files, so no command does until the missing one is committed.
   */
  boolean add(Command command) {
    try {
      files.append(
          node,
          id,
          queue.next(),
          command,
          mayBeLost(CommandDescription.of(command.getOperation())));
    } catch (IOException e) {
      LOG.debug("A command is not in the journal", e);
      unwritten = queue.next();
    }
    lastCommand = environment.nanos();
    queue.add(command, lastCommand);
    return queue.committed() >= unwritten;
  }

  /**
   * Whether the command means nothing once this process has ended, because it only ends an open or
   * begins one for reading. The node's next process joins the cluster, which ends all of them.
   */
  static boolean mayBeLost(CommandDescription command) {
    return command.is(Trait.LEASE_BOUND) && !command.is(Trait.LOCKS);
  }

  /** All commands up to now. */
  Position position() {
    return new Position(queue, queue.next() - 1);
  }

  /** Whether the service may still commit some of these commands. */
  boolean isPending(Position position) {
    return position.queue == queue && queue.committed() < position.number;
  }

  /** Whether later changes may return, because the last of these commands has. */
  boolean isSecured(Position position) {
    return !isPending(position) || position.number <= queue.acknowledged();
  }

  /**
   * A change is about to return without its commit. Returns false if it has to wait for it after
   * all.
   */
  boolean acknowledge(Position position) {
    boolean open = position.queue == queue && !suspended;
    if (open) {
      queue.onAcknowledged(position.number);
    }
    return open;
  }

  /** As {@link CommandQueue#sendsAtOnce}. */
  boolean sendsAtOnce(long newInode) {
    return queue.sendsAtOnce(newInode);
  }

  /** Whether the last of these commands was refused, and no program has heard of it. */
  boolean isVoid(Position position) {
    CommandQueue its = position.queue;
    return its.isRestRefused()
        && its.acknowledged() <= its.committed()
        && its.committed() < position.number;
  }

  /**
   * Whether each of these commands is committed or {@linkplain #isVoid void}. EIO if some are lost.
   */
  boolean isCommitted(Position position) {
    if (position.queue != queue
        && position.queue.committed() < position.number
        && !isVoid(position)) {
      throw new FsException(
          Errno.EIO,
          "the service has released this host's directories, and its last changes are lost: see the daemon's log");
    }
    return !isPending(position);
  }

  /** A thread is going to wait for the service. Throws if that would be in vain. */
  void onWait() {
    FsException failure = end != null ? end : refusal;
    if (failure != null) {
      throw new FsException(failure.errno(), failure.detail(), failure);
    }
    waiters++;
  }

  void onWaitEnded() {
    waiters--;
  }

  // ---- returns

  /** Returns inodes to the service, after all commands up to now. */
  void addReturned(List<Long> inodes) {
    queue.addReturned(inodes, environment.nanos());
  }

  /** Whether there are directories whose return is not committed yet. */
  boolean returnsAny() {
    return queue.returnsAny();
  }

  /** Returns what this node does not have, but the service believes it has. */
  void returnUnused(List<Long> inodes) {
    unused.addAll(inodes);
  }

  boolean returnsUnused() {
    return !unused.isEmpty() || (call != null && call.getDelegated().getUnused());
  }

  // ---- calls

  /**
   * How long until {@link #beginCall} has a call, or {@link #NEVER}.
   *
   * @param any whether any directory is delegated
   */
  long nanosUntilDue(boolean any, long now) {
    return calling || end != null ? NEVER : Math.max(pausedUntil - now, nanosUntilNeeded(any, now));
  }

  private long nanosUntilNeeded(boolean any, long now) {
    if (call != null || !unused.isEmpty() || needsNumbers(any) || suspended || wakes(any)) {
      return 0;
    }
    if (!queue.isEmpty()) {
      boolean urgent = waiters > 0 || closing || queue.returnsAny() || queue.fillsBatch();
      return urgent ? 0 : Math.max(0, GATHER_NANOS - queue.waitedNanos(now));
    }
    return !active ? NEVER : closing ? 0 : Math.max(0, REST_NANOS - (now - lastCommand));
  }

  private boolean needsNumbers(boolean any) {
    return any && endOfNumbers - nextNumber < NUMBERS / 4;
  }

  private boolean wakes(boolean any) {
    return ledger.isDue()
        || replicated.awaitsBatch()
        || reserved.awaitsBatch()
        || (activationAsked && any && !isActive());
  }

  /** Null if none is due. {@link #onAnswer}, {@link #onFailure} or {@link #onRefused} follows. */
  @Nullable Operation beginCall(boolean any) {
    long now = environment.nanos();
    if (nanosUntilDue(any, now) > 0) {
      return null;
    }
    call = call != null ? call : nextCall(any, now).build();
    calling = true;
    callBegan = now;
    return call;
  }

  private Operation.Builder nextCall(boolean any, long now) {
    Delegated.Builder batch = Delegated.newBuilder().setNode(node);
    if (!unused.isEmpty()) {
      batch.addAllReturnedInodes(unused).setUnused(true);
      unused.clear();
    } else if (needsNumbers(any)) {
      return Operation.newBuilder().setReserveInodes(NUMBERS);
    } else {
      boolean rested = !ledger.isDue() && now - lastCommand >= REST_NANOS;
      batch.setJournal(id).setIdle(queue.isEmpty() && active && (closing || rested));
      callWakes = wakes(any);
      callEndsSuspension = suspended;
      queue.batch(batch);
      replicated.describe(batch);
      reserved.describe(batch, now);
      ledger.state(batch);
      active &= !batch.getIdle();
      activationAsked = false;
    }
    return Operation.newBuilder().setDelegated(batch);
  }

  /** Returns whether the answer is to a batch, and the service has committed everything now. */
  boolean onAnswer(Operation sent, Reply reply) {
    Delegated batch = sent.getDelegated();
    if (sent.hasReserveInodes()) { // the rest of the last range stays unused
      nextNumber = reply.getAttributes().getInode();
      endOfNumbers = nextNumber + NUMBERS;
    } else if (!batch.getUnused()) {
      ledger.answered(reply.getHostAllowances());
    }
    if (batch.getJournal() == id) {
      replicated.committed(batch, reply);
      reserved.onCommitted();
      queue.end();
      active = !batch.getIdle();
      suspended &= !callEndsSuspension;
      lastCommit = callBegan;
      commitNanos = environment.nanos() - callBegan;
      lastCommand = callWakes ? environment.nanos() : lastCommand;
      dropFromFiles(queue.committed());
    }
    endCall();
    return batch.getJournal() == id && queue.isEmpty();
  }

  private void endCall() {
    call = null;
    calling = false;
    awaitsJoin = false;
    refusal = null;
    endIfAllIsSent();
  }

  void onFailure(FsException failure) {
    LOG.debug("Commands of delegated directories wait: {}", failure.getMessage());
    Errno errno = failure.errno();
    if (errno == Errno.ENOTCONN || errno == Errno.EINTR || (errno == Errno.ETIMEDOUT && closing)) {
      end();
    }
    call = call != null && call.hasDelegated() ? call : null;
    calling = false;
    refusal = errno == Errno.ENOSPC ? failure : null;
    awaitsJoin = errno == Errno.ESTALE;
    pausedUntil = environment.nanos() + RETRY_NANOS;
    endIfAllIsSent();
  }

  /**
   * The service has closed the journal of a call, so others may have used the directories: the
   * lease has ended, and nothing waits for the node any more.
   *
   * @return the commands to salvage, before {@link #onSalvaged} or {@link #onFailure}; null if the
   *     call was not about the present journal
   */
  @Nullable Delegated onRefused(Operation sent) {
    if (sent.getDelegated().getJournal() != id) {
      endCall();
      return null;
    }
    suspended = true;
    return queue.uncommitted().setNode(node).setJournal(id).build();
  }

  /** Whether the service has to be asked what has become of commands. */
  boolean hasCommands() {
    return queue.commands() > 0;
  }

  /**
   * The new inodes that are neither committed nor salvaged.
   *
   * @param last the last command that the service has applied
   */
  List<InodeId> voidInodes(long last) {
    return queue.unacknowledgedInodesAfter(last);
  }

  /**
   * @param last the last command that the service has applied, if that is known
   */
  void onSalvaged(OptionalLong last) {
    last.ifPresent(queue::onRefusedAfter);
    LOG.info("Delegated directories were given to others");
    renew();
    suspended = false;
    endCall();
  }

  // ---- the end of a journal

  void onLeaseLost(boolean any) {
    endEpoch();
    ledger.giveUpAll();
    if (!any && queue.isEmpty()) {
      renew();
    } else {
      suspended = true;
      callEndsSuspension = false;
    }
  }

  /** The service may have closed the journal, and then delegates nothing under its number. */
  void renew() {
    dropFromFiles(Long.MAX_VALUE);
    queue = new CommandQueue();
    id = newId();
    unwritten = 0;
    active = false;
    replicated.journalEnded();
    reserved.clear();
    ledger.clear();
  }

  private void dropFromFiles(long committed) {
    try {
      if (end == null) {
        files.committed(committed);
      }
    } catch (IOException e) {
      end(e);
    }
  }

  /** The rest is sent, and then the service is told that this node is idle. */
  void onClose() {
    closing = true;
    endIfAllIsSent();
  }

  private void endIfAllIsSent() {
    if (closing && call == null && queue.isEmpty() && !active) {
      end();
    }
  }

  /** What the service has not committed stays in the files. */
  void end() {
    endWith(new FsException(Errno.ENOTCONN, "this daemon is stopping"));
  }

  void end(Exception cause) {
    LOG.error("The journal of delegated directories failed", cause);
    endWith(
        new FsException(
            Errno.EIO, "the journal of delegated directories failed: restart the daemon", cause));
  }

  private void endWith(FsException reason) {
    end = end != null ? end : reason;
    replicated.journalEnded();
    try {
      files.close();
    } catch (IOException e) {
      LOG.debug("The journal was not closed", e);
    }
  }
}
