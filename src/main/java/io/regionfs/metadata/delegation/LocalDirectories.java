package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.AllowanceService.Allowance;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.DelegatedDirectories;
import io.regionfs.metadata.DelegatedQuotas;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.metadata.delegation.JournalState.Position;
import io.regionfs.metadata.state.HeapNeeds;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.QuotaScope;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.DelegatedPartQuery;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Forwarded;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SnapshotInode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The blocking shell around {@link DelegationState}, which has the rules. A thread brings an event,
 * does the {@link NextAction} that it gets, and brings the outcome as another event. All calls and
 * transfers are made here, between events, so none of them stops another thread.
 */
public final class LocalDirectories implements DelegatedDirectories, AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(LocalDirectories.class);

  private final Environment environment;
  private final Service service;
  private final int node;
  private final JournalBackups backups;
  private final RefusedJournal refused;
  private final OwnRegions regions;
  private final HeapLimit heap;
  private final KnownParents parents = new KnownParents();
  private final DelegatedQuotas quotas = new Quotas();
  private final DelegationEvents events;

  // These two need no event, so a node without delegated directories takes no lock.
  private final BooleanSupplier holdsAny;
  private final BooleanSupplier acquiring;

  /**
   * @param journal the paths of two files in a tmpfs
   * @param patience how long a call waits for the service; null: without limit
   */
  public LocalDirectories(
      Service service,
      NodeId node,
      List<Path> journal,
      @Nullable Duration patience,
      OwnRegions regions,
      JournalBackups backups)
      throws IOException {
    this(service, node, journal, patience, regions, backups, HeapLimit.ofProcess());
  }

  LocalDirectories(
      Service service,
      NodeId node,
      List<Path> paths,
      @Nullable Duration patience,
      OwnRegions regions,
      JournalBackups backups,
      HeapLimit heap)
      throws IOException {
    this.environment = service.environment();
    this.service = service;
    this.node = node.value();
    this.backups = backups;
    this.refused = new RefusedJournal(service, this.node, regions);
    this.regions = regions;
    this.heap = heap;
    var replicated = new ReplicatedJournal(environment, !backups.equals(JournalBackups.NONE));
    var journal = new JournalState(environment, this.node, new CommandJournal(paths), replicated);
    var acquisitions = new Acquisitions(environment, journal, parents);
    var state = new DelegationState(service, this.node, journal, acquisitions, regions, heap);
    this.holdsAny = state::holdsAny;
    this.acquiring = acquisitions::isInProgress;
    this.events = new DelegationEvents(environment, state, patience, this::sendJournal);
  }

  private Caller caller() {
    return new Caller(environment.nanos(), false);
  }

  @Override
  public void askFor(Create.Builder directory) {
    events.run(state -> state.askFor(directory));
  }

  @Override
  public void onCreated(Create asked, @Nullable SnapshotInode directory) {
    events.run(state -> state.onCreated(asked, directory));
  }

  @Override
  public void onFound(InodeId directory, InodeId inode) {
    parents.found(directory.value(), inode.value());
  }

  @Override
  public boolean holds(InodeId inode) {
    return holdsAny.getAsBoolean() && events.test(DelegationState::holds, inode);
  }

  @Override
  public boolean mayCache(InodeId inode) {
    return holdsAny.getAsBoolean() && events.test(DelegationState::mayCache, inode);
  }

  private boolean isUnused() {
    return !acquiring.getAsBoolean() && !holdsAny.getAsBoolean();
  }

  @Override
  public @Nullable Reply answer(Query.Builder builder) {
    if (isUnused()) {
      return null;
    }
    Query query = builder.build();
    Caller caller = caller();
    NextAction last = takeSteps(caller, state -> state.onQuery(query, caller));
    return last instanceof NextAction.Answered answered ? answered.reply() : null;
  }

  @Override
  public @Nullable Reply execute(Operation.Builder builder) {
    CommandDescription command = CommandDescription.of(builder.build());
    makeRoom(command);
    if (isUnused() && parents.changedBy(command).isEmpty()) {
      return null;
    }
    Caller caller = caller();
    NextAction last = takeSteps(caller, state -> state.onCommand(command, caller));
    while (last instanceof NextAction.Applied applied) {
      try {
        if (secure(applied, caller)) {
          return applied.reply();
        }
      } catch (FsException e) {
        if (command.operation().getCreate().getOpenBy() != 0) {
          service.onUnclaimedOpen(applied.reply());
        }
        throw e;
      }
      command.progress().undone();
      last = takeSteps(caller, state -> state.onCommand(command, caller));
    }
    if (last instanceof NextAction.Forward forward) {
      try {
        awaitCommit(forward.position(), caller);
      } catch (RuntimeException e) {
        onForwarded(forward.command(), FixedReplies.refusal(Errno.EAGAIN, "not sent"));
        throw e;
      }
      builder.setForwarded(forward.command());
    }
    return null;
  }

  @Override
  public void onForwarded(Forwarded command, @Nullable Reply reply) {
    giveBack(events.call(state -> state.onForwarded(command, reply)));
  }

  @Override
  public long onLook(List<Long> inodes) {
    giveBack(events.call(state -> state.onLook(inodes)));
    // The kernel hears of a change after the journal. It must not show less than other hosts have
    // seen.
    service.forgetInKernel(
        inodes.stream().distinct().map(InodeId::new).filter(this::holds).toList());
    long journal = events.call(state -> state.journal.id());
    Position all = events.call(state -> state.journal.position());
    events.await(
        new Caller(environment.nanos(), true),
        state -> state.journal.isCommitted(all) && !state.journal.returnsAny());
    return journal;
  }

  @Override
  public void doubtAlone() {
    events.run(DelegationState::doubtAlone);
  }

  @Override
  public void onRenewed(boolean alone) {
    events.run(state -> state.onRenewed(alone));
  }

  /** Returns all directories if the heap is full. The service then decides about the operation. */
  private void makeRoom(CommandDescription command) {
    long bytes = holdsAny.getAsBoolean() || heap.isFull() ? HeapNeeds.of(command) : 0;
    if (bytes != 0 && !heap.admits(bytes) && holdsAny.getAsBoolean()) {
      giveBack(events.call(DelegationState::beginReturnOfAll));
    }
  }

  @Override
  public void onRecall(List<Long> inodes, boolean forOthers) {
    giveBack(events.call(state -> state.onRecall(inodes, forOthers)));
  }

  @Override
  public void onLeaseLost() {
    events.run(DelegationState::onLeaseLost);
    // Once the node has joined, others read its bytes. These should have their last modes by then.
    try {
      events.await(new Caller(environment.nanos(), true), state -> !state.journal.mayNeedSalvage());
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.warn("Joining before the service has this host's last changes: {}", e.getMessage());
    }
  }

  /** The service has closed the files that this node has open, also those in these directories. */
  @Override
  public void onRejoined() {
    if (holdsAny.getAsBoolean()) {
      Caller caller = caller();
      events.await(caller, state -> !state.journal.isSuspended());
      giveBack(events.call(DelegationState::beginReturnOfAll));
      events.await(caller, state -> !state.journal.returnsAny());
    }
  }

  @Override
  public void sync() {
    if (holdsAny.getAsBoolean()) {
      awaitCommit(events.call(state -> state.journal.position()), caller());
    }
  }

  @Override
  public void giveUpAfter(Duration limit) {
    events.giveUpAfter(limit);
  }

  /** Sends the rest, and tells the service that this node is idle. */
  @Override
  public void close() {
    events.close();
  }

  // ---- steps

  /** Returns the step that ends the call. */
  private NextAction takeSteps(Caller caller, Function<DelegationState, NextAction> event) {
    while (true) {
      NextAction action = events.nextStep(caller, event);
      switch (action) {
        case NextAction.Acquire acquire -> acquire(acquire.request());
        case NextAction.Return _ -> giveBack(action);
        case NextAction.OpenBackups open -> openBackups(open.hosts());
        case NextAction.AwaitRoom room -> awaitRoom(room, caller);
        default -> {
          return action;
        }
      }
    }
  }

  private void acquire(AcquireInodes request) {
    long start = environment.nanos();
    List<Long> got = new ArrayList<>();
    Acquired answer;
    DelegatedPart part;
    try {
      answer = service.send(Operation.newBuilder().setAcquireInodes(request)).getAcquired();
      got.addAll(answer.getInodesList());
      part = recordsOf(got);
    } catch (RuntimeException e) {
      events.run(state -> state.acquisitions.onFailure(e, got));
      return;
    }
    events.run(state -> state.onAcquired(request, answer, part, environment.nanos() - start));
    for (SnapshotInode inode : part.getInodesList()) {
      if (inode.getType() == FileType.FILE_TYPE_DIRECTORY) {
        service.onAcquired(new InodeId(inode.getId()));
      }
    }
  }

  private DelegatedPart recordsOf(List<Long> inodes) {
    DelegatedPart.Builder all = DelegatedPart.newBuilder();
    DelegatedPartQuery.Builder query = DelegatedPartQuery.newBuilder().setNode(node);
    for (int done = 0; done < inodes.size(); ) {
      query.clearInodes().addAllInodes(inodes.subList(done, inodes.size()));
      DelegatedPart part = service.ask(Query.newBuilder().setDelegatedPart(query)).getPart();
      all.mergeFrom(part);
      done += part.getComplete();
      query.setAfterCookie(part.getAfterCookie());
    }
    return all.build();
  }

  private void giveBack(NextAction action) {
    if (action instanceof NextAction.Return begun) {
      service.forget(begun.leaving());
      events.run(state -> state.onDropped(begun));
    }
  }

  private void openBackups(int hosts) {
    JournalBackups.Session opened = null;
    try {
      opened = backups.open(hosts);
    } finally {
      JournalBackups.Session session = opened;
      events.run(
          state -> state.journal.replicated.onOpened(session, hosts, state.journal.nextCommand()));
    }
  }

  private void awaitRoom(NextAction.AwaitRoom room, Caller caller) {
    try {
      events.await(caller, state -> state.journal.ledger.isAnswered(room.batch()));
    } finally {
      caller.refusedRoom = !events.call(state -> room.account().onWaitEnded(room.amount()));
    }
  }

  /**
   * Waits until the command is where {@link Durability} wants it.
   *
   * @return false if the lease has ended first, and the command has no effect
   */
  private boolean secure(NextAction.Applied applied, Caller caller) {
    boolean safe = applied.safe();
    NextAction.Transfer transfer = applied.transfer();
    if (transfer != null && !transfer.session().sendAdded()) {
      safe &= transfer.optional();
      if (transfer.made() != null) {
        transfer.session().doubt(transfer.made().inode());
      }
    }
    Position position = applied.position();
    if (safe
        && (transfer == null
            || transfer.optional()
            || events.call(state -> state.journal.acknowledge(position)))) {
      return true;
    }
    awaitCommit(position, caller);
    return !events.call(state -> state.journal.isVoid(position));
  }

  private void awaitCommit(Position position, Caller caller) {
    events.await(caller, state -> state.journal.isCommitted(position));
  }

  // ---- the sender

  private void sendJournal() {
    Operation call = events.beginCall();
    try {
      if (call != null) {
        send(call);
      }
    } catch (FsException e) {
      events.run(state -> state.journal.onFailure(e));
    } catch (RuntimeException e) {
      events.run(state -> state.journal.end(e));
    }
  }

  private void send(Operation call) {
    long start = environment.nanos();
    try {
      Reply reply = service.send(call.toBuilder());
      events.run(state -> state.onAnswer(call, reply, environment.nanos() - start));
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      Delegated commands = events.call(state -> state.journal.onRefused(call));
      if (commands != null) {
        OptionalLong last =
            events.call(state -> state.journal.hasCommands())
                ? refused.salvage(List.of(commands))
                : OptionalLong.empty();
        last.ifPresent(this::dropVoidFiles);
        events.run(state -> state.onSalvaged(last));
      }
    }
  }

  /** The threads that made these files cannot do that: their programs may have been killed. */
  private void dropVoidFiles(long lastApplied) {
    events.call(state -> state.journal.voidInodes(lastApplied)).forEach(regions::drop);
  }

  // ---- quotas

  @Override
  public DelegatedQuotas quotas() {
    return quotas;
  }

  private final class Quotas implements DelegatedQuotas {
    @Override
    public void changed(long version, Set<Integer> users) {
      events.run(state -> state.quotas.onChanged(version, users));
    }

    @Override
    public boolean isLimited(InodeId file) {
      return holdsAny.getAsBoolean() && events.test(DelegationState::isLimited, file);
    }

    @Override
    public @Nullable Allowance allow(RequestAllowance request) {
      Caller caller = new Caller(environment.nanos(), true);
      NextAction last = takeSteps(caller, state -> state.onAllowanceRequest(request, caller));
      if (last instanceof NextAction.Allowed allowed) {
        return allowed.charge() == null || secure(allowed.charge(), caller())
            ? allowed.allowance()
            : null;
      }
      if (last instanceof NextAction.BehindJournal behind) {
        events.await(caller, state -> !state.journal.isPending(behind.position()));
      }
      return null;
    }

    @Override
    public void returnAllowances(List<HostAllowance> allowances) {
      Caller caller = new Caller(environment.nanos(), true);
      Position all =
          events.call(state -> {
            allowances.forEach(one -> state.journal.ledger.recalled(QuotaScope.of(one)));
            return state.journal.position();
          });
      events.await(caller, state -> !state.journal.isPending(all));
      if (!allowances.isEmpty()) {
        long batch = events.call(state -> state.journal.ledger.demandIfReserved());
        events.await(caller, state -> state.journal.ledger.isAnswered(batch));
      }
    }
  }
}
