package io.regionfs.delegation;

import io.regionfs.meta.CommandProgress;
import io.regionfs.meta.DelegatedDirectories.Client;
import io.regionfs.meta.Messages;
import io.regionfs.metaserver.state.DelegatedNamespace;
import io.regionfs.metaserver.state.NamedInodes;
import io.regionfs.model.Attributes;
import io.regionfs.model.FsException;
import io.regionfs.model.HeapLimit;
import io.regionfs.model.InodeId;
import io.regionfs.model.RequestProgress;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SnapshotInode;
import io.regionfs.threads.Environment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directories that are delegated to this node. Only {@link DelegationEvents} change this state.
 * An event makes no call and no transfer, and does not wait: it returns that as a {@link Step}.
 *
 * <p>A directory:
 *
 * <pre>
 * the service's → held           this node has made it, or {@link Acquisitions} has got it
 * held          → leaving        a recall; a command that only the service can decide; a full heap
 * leaving       → returning      the kernel has dropped what it has cached, and caches no more
 * returning     → the service's  the commands before the return are committed, and the return
 * any           → the service's  the service has closed the journal: see {@link RefusedJournal}
 * </pre>
 *
 * <p>The rules:
 *
 * <ul>
 *   <li>While the {@linkplain JournalState journal} is idle, the service may give the directories
 *       to others when the node's lease ends. So the first command after a rest waits until the
 *       journal is active, and queries need the lease.
 *   <li>Otherwise the directories wait for the node for minutes, so commands return at once.
 *   <li>Directories with replicated files are changed only while other hosts have the journal too:
 *       see {@link ReplicatedJournal}. Queries then need the lease.
 *   <li>While a directory is returning, this node sends no command of its own that could need it.
 *   <li>Opening a file for reading is no command. It becomes one before the file can lose a name,
 *       and before its directory is returned.
 *   <li>The bytes of a file may be at another host: see {@link DistantFiles}.
 * </ul>
 */
final class DelegationState {
  private static final Logger LOG = LoggerFactory.getLogger(DelegationState.class);

  private static final long MOST_INODES = 500_000;

  final JournalState journal;
  final LocalQuotas quotas;
  final Acquisitions acquisitions;

  private final Environment environment;
  private final Client client;
  private final int node;
  private final OwnRegions regions;
  private final HeapLimit heap;
  private final ServiceClock clock;
  private final PendingReturns returning = new PendingReturns();
  private final TreeWalks walks = new TreeWalks();
  private DelegatedNamespace names;

  /**
   * Directories that were recalled before this node heard that it has them, or that an earlier
   * process of the node had.
   */
  private final Set<Long> unknown = new HashSet<>();

  /** For how many returns the kernel is dropping inodes. */
  private int leaving;

  private volatile boolean any;

  DelegationState(
      Client client,
      int node,
      JournalState journal,
      Acquisitions acquisitions,
      OwnRegions regions,
      HeapLimit heap) {
    this.environment = client.environment();
    this.client = client;
    this.node = node;
    this.journal = journal;
    this.acquisitions = acquisitions;
    this.regions = regions;
    this.heap = heap;
    this.quotas = new LocalQuotas(journal);
    this.clock = new ServiceClock(environment::timeOfDay, environment::nanos);
    this.names = new DelegatedNamespace(node);
  }

  /** Whether any directory is held, leaving or returning. Any thread may ask at any time. */
  boolean holdsAny() {
    return any;
  }

  boolean holds(InodeId inode) {
    return names.holds(inode.value());
  }

  boolean mayCache(InodeId inode) {
    return leaving == 0 && !journal.isSuspended() && names.isLeased(inode.value());
  }

  boolean isLimited(InodeId file) {
    return quotas.isLimited(names, file.value());
  }

  // ---- getting directories

  private boolean takesMore() {
    return !journal.isClosed() && names.count() < MOST_INODES && !heap.isFull();
  }

  void askFor(Create.Builder directory) {
    if (!journal.isSuspended() && takesMore()) {
      directory
          .setReplicatesJournal(journal.replicated.isAvailable())
          .setDelegateTo(node)
          .setJournal(journal.id())
          .setTakesAllowances(true)
          .setKnowsSeals(true);
    }
  }

  void onCreated(Create asked, @Nullable SnapshotInode directory) {
    boolean current = asked.getJournal() == journal.id() && !journal.isClosed();
    if (directory == null) {
      boolean unused = !any && !journal.returnsAny() && !journal.ledger.isReserved();
      if (current && unused && !acquisitions.isInProgress()) {
        journal.renew();
      }
    } else if (unknown.remove(directory.getId()) || !current) {
      journal.returnUnused(directory.getId());
    } else {
      names.add(directory);
      any = true;
      clock.heard(directory.getCtime(), 0);
    }
  }

  /**
   * @param part null: the service keeps the directory
   */
  void onAcquired(Acquired answer, @Nullable DelegatedPart part, long callNanos) {
    if (acquisitions.onAnswer(answer) && part != null) {
      names.add(part);
      any = true;
      clock.heard(answer.getTime(), callNanos);
    }
  }

  // ---- queries and commands

  Step onQuery(Query query, Caller caller) {
    if (journal.isSuspended()) {
      return Step.WAIT;
    }
    boolean covered = names.covers(query);
    if (covered
        && ((journal.isActive() && !journal.replicated.isCountedOn()) || client.isLeaseHeld())) {
      return new Step.Answered(names.query(query));
    }
    if (awaitsReturn(List.of(NamedInodes.of(query)))) {
      return Step.WAIT;
    }
    return covered ? Step.NONE : acquisitions.stepBeforeService(caller);
  }

  Step onCommand(Operation operation, Caller caller) {
    if (journal.isSuspended()) {
      return Step.WAIT;
    }
    if (caller.refusedRoom || !names.covers(operation) || needsService(operation)) {
      return stepBeforeService(operation, caller);
    }
    if (!quotas.hasRoomFor(names, operation)) {
      Step ask = quotas.askRoomFor(names, operation);
      return ask != null ? ask : stepBeforeService(operation, caller);
    }
    int backups = Math.max(names.backups().ofNewFile(operation), names.backups().most());
    if (!journal.replicated.suffices(backups)) {
      // If no other host takes the journal, directories with replicated files go back.
      Step open = journal.replicated.stepToOpen(backups);
      return open != null ? open : beginReturn(names.backups().count(), true);
    }
    if (!journal.isActive()) {
      journal.askToActivate();
      return Step.WAIT;
    }
    if (journal.isFull(operation.hasCreate())) {
      return Step.WAIT;
    }
    openForReaders(names.endangeredBy(operation));
    return apply(operation);
  }

  /** Whether the service has to decide although this node has all that the operation names. */
  private boolean needsService(Operation operation) {
    return (operation.getCreate().getReplicas() > 1 && !journal.replicated.isAvailable())
        || quotas.needsService(names, operation);
  }

  /** For an operation that this node cannot decide. An acquisition may change that. */
  private Step stepBeforeService(Operation operation, Caller caller) {
    if (caller.toAcquire == null) {
      boolean helps = !names.covers(operation) && !needsService(operation);
      caller.toAcquire = helps ? acquisitions.onChange(names, operation) : new ArrayDeque<>(0);
    }
    if (awaitsReturn(NamedInodes.of(operation))) {
      return Step.WAIT;
    }
    if (!caller.toAcquire.isEmpty() && acquisitions.mayBegin() && takesMore()) {
      return acquisitions.begin(caller.toAcquire.remove());
    }
    List<Long> named = names.namedBy(operation);
    return named.isEmpty() ? acquisitions.stepBeforeService(caller) : beginReturn(named, true);
  }

  /**
   * Whether a call to the service has to wait until returns are committed. If the service has no
   * room for them, only calls about the returned inodes do, and fail.
   */
  private boolean awaitsReturn(List<Long> named) {
    return journal.returnsAny() && (!journal.isRefused() || returning.containsAny(named));
  }

  Step onAllowanceRequest(RequestAllowance request, Caller caller) {
    if (names.knows(request.getInode())) {
      Operation.Builder charge = Operation.newBuilder().setRequestAllowance(request);
      return quotas.onRequest(names, request, caller, () -> apply(charge.build()));
    }
    boolean returns = returning.containsAny(List.of(request.getInode()));
    return returns ? new Step.BehindJournal(journal.position()) : Step.NONE;
  }

  /**
   * Opens those of the files by commands that programs have opened without one. Nobody waits for
   * these commands: what needs them follows them in the journal.
   */
  private void openForReaders(List<Long> files) {
    for (long file : files.isEmpty() ? files : client.reportOpen(files)) {
      if (names.isClosed(file)) {
        Open.Builder open = Open.newBuilder().setInode(file).setNode(node);
        Step unused = apply(Operation.newBuilder().setOpen(open).build());
      }
    }
  }

  private Step.Applied apply(Operation asked) {
    ReplicatedJournal replicated = journal.replicated;
    Operation operation = replicated.withBackups(asked, names.backups().ofNewFile(asked), node);
    Command command =
        Command.newBuilder()
            .setOperation(operation)
            .setStamp(Messages.time(clock.nextStamp()))
            .setNewInode(operation.hasCreate() ? journal.takeNumber() : 0)
            .build();
    Reply reply = names.apply(command);
    boolean done = reply.getErrno() == 0;
    if (done) {
      quotas.charge(names, operation);
    }
    Attributes made =
        done && operation.getCreate().getOpenForWrite() ? makeRegion(command, reply) : null;
    long number = journal.nextCommand();
    // Within the event, because the journal drops a command that is committed.
    RequestProgress progress = done ? CommandProgress.of(operation) : RequestProgress.NONE;
    progress.journaling(journal.id(), number, command.getNewInode());
    boolean safe = journal.add(command);
    if (safe) {
      progress.done(command.getNewInode());
    } else {
      progress.untraceable();
    }
    List<FileLock> granted = names.granted();
    if (!granted.isEmpty()) {
      client.granted(granted);
    }
    boolean optional = JournalState.mayBeLost(operation) || operation.hasRequestAllowance();
    Step.Transfer transfer = replicated.add(node, journal.id(), number, command, made, optional);
    safe &= optional || replicated.protectsCommands();
    // The end of this node's lease would free the file before a backup has sent its first name.
    safe &= !operation.hasLink() || reply.getAttributes().getReplicas() < 2;
    safe &= !DistantFiles.isMadeOrWritten(operation, reply, node);
    return new Step.Applied(
        DistantFiles.withoutRemovals(reply, node), journal.position(), safe, transfer);
  }

  /**
   * Makes a new file's region before the command is in the journal. So a file that outlives this
   * process has a region, and is empty rather than lost.
   *
   * @return the file, if it has backups; otherwise null
   */
  private @Nullable Attributes makeRegion(Command command, Reply reply) {
    Attributes replicated =
        reply.getAttributes().getCopiesCount() > 0
            ? Messages.attributes(reply.getAttributes())
            : null;
    try {
      if (replicated != null) {
        journal.replicated.makeRegion(replicated);
      } else if (command.getOperation().getCreate().getHome() == node) {
        regions.make(new InodeId(command.getNewInode()));
      }
    } catch (FsException e) {
      LOG.debug("The open that follows fails, too", e);
    }
    return replicated;
  }

  // ---- returning directories

  Step onRecall(List<Long> inodes, boolean forOthers) {
    List<Long> held = new ArrayList<>();
    boolean holdsOne = false;
    for (long inode : inodes) {
      if (names.holds(inode)) {
        holdsOne = true;
        held.addAll(names.directoriesOf(inode));
      } else if (!names.knows(inode) && !journal.returnsAny()) {
        if (!acquisitions.spoil()) {
          unknown.add(inode);
        }
        journal.returnUnused(inode);
      }
      // Otherwise a command that removes the inode, or its return, is on its way.
    }
    if (holdsOne && forOthers && inodes.size() == 1) {
      held.addAll(walks.alsoNeeded(names, inodes.get(0), environment.nanos()));
    }
    return holdsOne ? beginReturn(held, false) : Step.NONE;
  }

  Step beginReturnOfAll() {
    List<Long> directories = names.directories();
    return directories.isEmpty() ? Step.NONE : beginReturn(directories, false);
  }

  /** {@link #onDropped} follows. Commands go on in the directories until then. */
  private Step beginReturn(List<Long> directories, boolean forCommand) {
    List<Long> inodes = names.leavingWith(withAncestors(directories));
    leaving++;
    return new Step.Return(directories, inodes.stream().map(InodeId::new).toList(), forCommand);
  }

  /** The kernel has dropped the inodes. */
  void onDropped(Step.Return step) {
    leaving--;
    Set<Long> directories = withAncestors(step.directories());
    List<Long> left = names.leavingWith(directories);
    openForReaders(left);
    List<Long> returned = new ArrayList<>(directories);
    returned.addAll(names.nameless());
    names.remove(left);
    if (!journal.returnsAny()) {
      returning.clear();
    }
    returning.add(left);
    journal.addReturned(returned);
    heap.freed();
    if (step.forCommand()) {
      acquisitions.onReturned(directories);
    }
  }

  private Set<Long> withAncestors(List<Long> directories) {
    Set<Long> all = new LinkedHashSet<>();
    for (long directory : directories) {
      all.addAll(names.withAncestors(directory));
    }
    return all;
  }

  // ---- the journal and the lease

  /** The service has answered a call of the journal. */
  void onAnswer(Operation sent, Reply reply, long callNanos) {
    if (reply.hasClock()) {
      clock.heard(Messages.nanos(reply.getClock()), callNanos);
    }
    if (journal.onAnswer(sent, reply)) {
      names.committed();
      returning.clear();
      any = names.count() > 0;
    }
  }

  /** Others may have used the directories, so this node has none any more. */
  void onSalvaged() {
    journal.onSalvaged();
    names = new DelegatedNamespace(node);
    any = false;
  }

  void onLeaseLost() {
    boolean unused = acquisitions.spoil();
    journal.onLeaseLost(any);
  }
}
