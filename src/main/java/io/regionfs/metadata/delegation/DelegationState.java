package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.DelegatedDirectories.Client;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.delegation.Durability.Place;
import io.regionfs.metadata.state.DelegatedNamespace;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.Forwarded;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SnapshotInode;
import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The inodes that are delegated to this node. Only {@link DelegationEvents} change this state. An
 * event makes no call and no transfer, and does not wait: it returns that as a {@link NextAction}.
 *
 * <p>An inode:
 *
 * <pre>
 * the service's → held           this node has made it, or {@link Acquisitions} has got it
 * held          → frozen         a directory whose names a forwarded command changes
 * frozen        → held           the reply has arrived
 * either        → leaving        a recall; looks of others; a command for the service; a full heap
 * leaving       → returning      the kernel has dropped what it has cached, and caches no more
 * returning     → the service's  the commands before the return are committed, and the return
 * any           → the service's  the service has closed the journal: see {@link RefusedJournal}
 * </pre>
 *
 * <p>The rules:
 *
 * <ul>
 *   <li>The node applies a command if it holds its whole {@link Footprint}. Otherwise it forwards
 *       the command behind its journal. It keeps the directories of the changed names, and returns
 *       the rest of the footprint.
 *   <li>A directory leaves with the files in it.
 *   <li>When the node's lease ends, the service frees all but its {@link ReservedTrees}. So outside
 *       of these, calls need the lease, and changes a second place: see {@link Durability}.
 *   <li>The first command after a rest waits until the {@linkplain JournalState journal} is active.
 *   <li>After the loss of its lease, the node returns everything before it answers a call. The
 *       service has closed its files, and may have freed them.
 *   <li>While an inode is returning, this node sends no command of its own that could need it.
 *   <li>Opening a file for reading is no command. It becomes one before the file can lose a name,
 *       and before it is returned.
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
  private final FrozenDirectories frozen;
  private final DirectoryUse use;
  private final Durability durability;
  private DelegatedNamespace names;

  /** For how many returns the kernel is dropping inodes. */
  private int leaving;

  /** Whether {@link #names} may have inodes, opens and locks that have ended with a lease. */
  private boolean outdated;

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
    this.frozen = new FrozenDirectories(journal);
    this.use = acquisitions.use;
    this.durability = new Durability(journal);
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
    return leaving == 0
        && !outdated
        && !frozen.contains(inode.value())
        && !journal.isSuspended()
        && names.isLeased(inode.value());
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
          .setHolder(journal.epoch())
          .setTakesAllowances(true)
          .setKnowsSeals(true);
    }
  }

  void onCreated(Create asked, @Nullable SnapshotInode directory) {
    boolean current = journal.isIn(asked.getHolder());
    if (directory == null) {
      boolean unused = !any && !journal.returnsAny() && !journal.ledger.isReserved();
      if (current && unused && !acquisitions.isInProgress()) {
        journal.renew();
      }
    } else if (!current) {
      journal.returnUnused(List.of(directory.getId()));
    } else {
      names.add(directory);
      any = true;
      clock.heard(directory.getCtime(), 0);
    }
  }

  void onAcquired(AcquireInodes request, Acquired answer, DelegatedPart part, long callNanos) {
    if (acquisitions.onAnswer(answer)) {
      names.add(part);
      names.onFilesAdded(request.getDirectory());
      if (names.evicts(request.getDirectory())) {
        journal.ledger.onRoomMade();
      }
      any = true;
      clock.heard(answer.getTime(), callNanos);
    }
  }

  // ---- queries and commands

  NextAction onQuery(Query query, Caller caller) {
    if (journal.isSuspended() || frozen.contains(Footprint.of(query))) {
      return NextAction.WAIT;
    }
    boolean covered = names.covers(query);
    if (covered && outdated && names.count() > 0) {
      return beginReturnOfAll();
    }
    if (covered && (client.isLeaseHeld() || durability.isReserved(names, Footprint.of(query)))) {
      return new NextAction.Answered(names.query(query));
    }
    // The service would deny an inode that is only in the journal.
    if ((covered && journal.isPending(journal.position()))
        || awaitsReturn(List.of(Footprint.of(query)))) {
      return NextAction.WAIT;
    }
    return covered ? NextAction.NONE : acquisitions.stepBeforeService(caller);
  }

  NextAction onCommand(CommandDescription command, Caller caller) {
    List<Long> footprint = names.footprint(command);
    if (journal.isSuspended() || frozen.containsAny(footprint)) {
      return NextAction.WAIT;
    }
    if (outdated) {
      return beginReturnOfAll();
    }
    if (caller.refusedRoom
        || footprint.isEmpty()
        || !names.knowsAll(footprint)
        || needsService(command)) {
      return stepBeforeService(command, footprint, caller);
    }
    if (!quotas.hasRoomFor(names, command.operation())) {
      NextAction ask = quotas.askRoomFor(names, command.operation());
      return ask != null ? ask : stepBeforeService(command, footprint, caller);
    }
    return stepToApply(command, footprint, caller);
  }

  /** For a command that this node can decide. */
  private NextAction stepToApply(CommandDescription command, List<Long> footprint, Caller caller) {
    List<Long> trees = durability.treesOf(names, command, footprint);
    NextAction first = command.is(Trait.LEASE_BOUND) ? null : stepBeforeChange(command, trees);
    if (first != null) {
      return first;
    }
    if (!journal.isActive()) {
      journal.askToActivate();
      return NextAction.WAIT;
    }
    if (journal.isFull(command.makesInode())) {
      return NextAction.WAIT;
    }
    if (!durability.areReserved(trees) && !client.isLeaseHeld()) {
      return stepBeforeService(command, footprint, caller);
    }
    openForReaders(names.endangeredBy(command));
    noteUse(command, footprint);
    return apply(command, footprint, trees);
  }

  /** Null if the journal has the reservations and backups that suit the change. */
  private @Nullable NextAction stepBeforeChange(
      CommandDescription command, @Nullable List<Long> trees) {
    // A forwarded command may put anything into a frozen directory.
    boolean shares =
        (trees == null && names.privateInodes().addsShared(command))
            || (!frozen.isEmpty() && names.movesDirectory(command));
    if (shares && !durability.giveUpTreesAround(names, command)) {
      return NextAction.WAIT;
    }
    if (trees != null && !frozen.isAnyWithin(names, trees) && !shares) {
      journal.reserved.want(trees, environment.nanos());
    }
    int forFiles =
        Math.max(
            names.backups().ofNewFile(command.operation()),
            trees == null ? names.backups().most() : 0);
    boolean faster = !durability.areReserved(trees) && journal.replicated.isWorthwhile();
    int backups = Math.max(forFiles, faster ? 1 : 0);
    if (journal.replicated.suffices(backups)) {
      return null;
    }
    // If no other host takes the journal, files with copies go back. Other changes wait for
    // commits.
    NextAction open = journal.replicated.stepToOpen(backups);
    return open != null || forFiles == 0 ? open : beginReturn(names.backups().count());
  }

  private void noteUse(CommandDescription command, List<Long> footprint) {
    if (JournalState.mayBeLost(command)) {
      return;
    }
    long now = environment.nanos();
    long directory = names.directoryOf(footprint.get(0));
    long target = command.crossesDirectories() ? command.directories().get(1) : directory;
    use.onApplied(directory, directory == footprint.get(0), now);
    if (target != directory) {
      use.onApplied(target, true, now);
    }
  }

  /** Whether the service has to decide although this node has all that the operation names. */
  private boolean needsService(CommandDescription command) {
    return !names.isLocal(command)
        || (command.operation().getCreate().getReplicas() > 1 && !journal.replicated.isAvailable())
        || quotas.needsService(names, command.operation());
  }

  /** For an operation that this node cannot decide. An acquisition may change that. */
  private NextAction stepBeforeService(
      CommandDescription command, List<Long> footprint, Caller caller) {
    List<Long> lacking = footprint.stream().filter(inode -> !names.knows(inode)).toList();
    if (caller.toAcquire == null) {
      boolean helps = !lacking.isEmpty() && !needsService(command);
      caller.toAcquire = helps ? acquisitions.onMiss(names, command) : new ArrayDeque<>(0);
    }
    if (awaitsReturn(footprint)) {
      return NextAction.WAIT;
    }
    if (!caller.toAcquire.isEmpty() && acquisitions.mayBegin() && takesMore()) {
      return acquisitions.begin(caller.toAcquire.remove(), lacking);
    }
    List<Long> kept = command.directories().stream().filter(names::holds).toList();
    List<Long> others =
        footprint.stream().filter(inode -> names.holds(inode) && !kept.contains(inode)).toList();
    if (!others.isEmpty()) {
      return beginReturn(others);
    }
    NextAction action =
        footprint.isEmpty() ? NextAction.NONE : acquisitions.stepBeforeService(caller);
    if (kept.isEmpty() || action instanceof NextAction.Wait) {
      return action;
    }
    return durability.giveUpTreesAround(names, command) ? frozen.freeze(kept) : NextAction.WAIT;
  }

  /**
   * @param reply null: the outcome is not known
   */
  NextAction onForwarded(Forwarded command, @Nullable Reply reply) {
    List<Long> unknown = frozen.onOutcome(names, command, reply);
    if (reply != null && reply.getForwarded().getInodesCount() > 0) {
      clock.heard(reply.getForwarded().getInodes(0).getMtime(), 0);
    }
    return unknown.isEmpty() ? NextAction.NONE : beginReturn(unknown);
  }

  /**
   * Whether a call to the service has to wait until returns are committed. If the service has no
   * room for them, only calls about the returned inodes do, and fail.
   */
  private boolean awaitsReturn(List<Long> named) {
    return journal.returnsAny() && (!journal.isRefused() || returning.containsAny(named));
  }

  NextAction onAllowanceRequest(RequestAllowance request, Caller caller) {
    if (names.knows(request.getInode())) {
      CommandDescription charge =
          CommandDescription.of(Operation.newBuilder().setRequestAllowance(request).build());
      return quotas.onRequest(names, request, caller, () -> apply(charge, List.of(), null));
    }
    boolean returns = returning.containsAny(List.of(request.getInode()));
    return returns ? new NextAction.BehindJournal(journal.position()) : NextAction.NONE;
  }

  /**
   * Opens those of the files by commands that programs have opened without one. Nobody waits for
   * these commands: what needs them follows them in the journal.
   */
  private void openForReaders(List<Long> files) {
    for (long file : files.isEmpty() ? files : client.reportOpen(files)) {
      if (names.isClosed(file)) {
        Open.Builder open = Open.newBuilder().setInode(file).setNode(node);
        var _ =
            apply(
                CommandDescription.of(Operation.newBuilder().setOpen(open).build()),
                List.of(),
                null);
      }
    }
  }

  private NextAction.Applied apply(
      CommandDescription asked, List<Long> footprint, @Nullable List<Long> trees) {
    ReplicatedJournal replicated = journal.replicated;
    int backups = names.backups().ofNewFile(asked.operation());
    Operation operation = replicated.withBackups(asked.operation(), backups, node);
    Command command =
        Command.newBuilder()
            .setOperation(operation)
            .setStamp(ProtoConversions.time(clock.nextStamp()))
            .setNewInode(asked.makesInode() ? journal.takeNumber() : 0)
            .build();
    Reply reply = names.apply(command);
    boolean done = reply.getErrno() == 0;
    if (done) {
      quotas.charge(names, operation);
      reply =
          names.isEvictable(asked)
              ? reply.toBuilder().setEvictable(client.evictable()).build()
              : reply;
    } else { // it has changed nothing, and may be too large to be sent
      command = command.toBuilder().clearOperation().build();
    }
    Attributes made =
        done && operation.getCreate().getOpenForWrite() ? makeRegion(command, reply) : null;
    long number = journal.nextCommand();
    // Within the event, because the journal drops a command that is committed.
    RequestProgress progress = done ? asked.progress() : RequestProgress.NONE;
    progress.journaling(journal.id(), number, command.getNewInode());
    boolean safe = journal.add(command);
    if (safe) {
      progress.done(command.getNewInode());
    } else {
      progress.untraceable();
    }
    Place place = durability.onApplied(names, asked, reply, footprint, trees);
    boolean optional = place == Place.THIS_HOST;
    NextAction.Transfer transfer =
        replicated.add(node, journal.id(), number, command, made, optional);
    safe &= place != Place.LOG;
    if (safe && optional && done && Durability.isChange(asked)) {
      safe = journal.acknowledge(journal.position());
    }
    return new NextAction.Applied(
        DistantFiles.withoutRemovals(reply, node),
        journal.position(),
        safe,
        transfer,
        command.getNewInode());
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
            ? ProtoConversions.attributes(reply.getAttributes())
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

  // ---- returning inodes

  NextAction onRecall(List<Long> inodes, boolean forOthers) {
    returnUnknown(inodes);
    List<Long> held = inodes.stream().filter(names::holds).toList();
    if (!forOthers) {
      held.stream().filter(names::evicts).forEach(use::onBorrowed);
    }
    return held.isEmpty() ? NextAction.NONE : beginReturn(forOthers ? withTreeWalk(held) : held);
  }

  /** Others ask about these inodes. Every path begins in the root, so it goes back at once. */
  NextAction onLook(List<Long> inodes) {
    if (!acquisitions.isInProgress()) {
      returnUnknown(inodes);
    }
    Set<Long> unwanted = new LinkedHashSet<>();
    for (long inode : inodes) {
      long directory = names.directoryOf(inode);
      if (names.holds(inode)
          && (directory == InodeId.ROOT.value() || !use.onLook(directory, environment.nanos()))) {
        unwanted.add(names.holds(directory) ? directory : inode);
      }
    }
    return unwanted.isEmpty() ? NextAction.NONE : beginReturn(withTreeWalk(List.copyOf(unwanted)));
  }

  /**
   * Returns what this node has not heard of, or an earlier process had. During a return, the inodes
   * are probably among those that are on their way.
   */
  private void returnUnknown(List<Long> inodes) {
    List<Long> unknown = inodes.stream().filter(inode -> !names.knows(inode)).toList();
    if (!unknown.isEmpty() && !journal.returnsAny()) {
      journal.endEpoch();
      journal.returnUnused(unknown);
    }
  }

  private List<Long> withTreeWalk(List<Long> needed) {
    long now = environment.nanos();
    Stream<Long> next =
        walks.alsoNeeded(names, needed.getLast(), now).stream()
            .filter(directory -> !use.isBusy(directory, now));
    return Stream.concat(needed.stream(), next).toList();
  }

  NextAction beginReturnOfAll() {
    return names.count() == 0 ? NextAction.NONE : beginReturn(names.all());
  }

  /** {@link #onDropped} follows. Commands go on until then. */
  private NextAction beginReturn(List<Long> inodes) {
    leaving++;
    return new NextAction.Return(
        inodes, names.withFiles(inodes).stream().map(InodeId::new).toList());
  }

  /** The kernel has dropped the inodes. */
  void onDropped(NextAction.Return action) {
    leaving--;
    List<Long> left = names.withFiles(action.wanted());

    openForReaders(left);
    names.remove(left);
    outdated &= names.count() > 0;
    frozen.onReturned(left);
    action.wanted().forEach(use::onReturned);
    if (!journal.returnsAny()) {
      returning.clear();
    }
    returning.add(left);
    journal.addReturned(left);
    durability.giveUpShared(names);
    heap.freed();
  }

  // ---- the journal and the lease

  /** The service has answered a call of the journal. */
  void onAnswer(Operation sent, Reply reply, long callNanos) {
    if (reply.hasClock()) {
      clock.heard(ProtoConversions.nanos(reply.getClock()), callNanos);
    }
    if (journal.onAnswer(sent, reply)) {
      names.committed();
      returning.clear();
      any = names.count() > 0;
    }
  }

  /** Others may have used the directories, so this node has none any more. */
  void onSalvaged(OptionalLong last) {
    journal.onSalvaged(last);
    names = new DelegatedNamespace(node);
    frozen.clear();
    outdated = false;
    any = false;
  }

  void onRenewed(boolean alone) {
    durability.onRenewed(names, alone);
  }

  void doubtAlone() {
    durability.doubtAlone();
  }

  void onLeaseLost() {

    journal.onLeaseLost(any);
    outdated = names.count() > 0;
  }

  void checkInvariants() {
    assert any || names.count() == 0 : "calls would bypass the delegated inodes";
    assert leaving >= 0 : "a return has ended twice";
    frozen.checkInvariants(names);
    journal.position().queue().checkInvariants();
    journal.ledger.checkInvariants();
    journal.reserved.checkInvariants(journal.position().queue().committed());
  }
}
