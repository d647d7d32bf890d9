package io.regionfs.simulation;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.server.log.LogFullException;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.server.log.ReplicatedLog.Leadership;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.StateView;
import io.regionfs.proto.Command;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Stands in for the Raft engine, and allows all that {@link ReplicatedLog} does. A leader that was
 * deposed believes for a while that it leads. What it has proposed last may be in the log or not.
 */
public final class Consensus {
  /** What is left of the disks of all replicas. */
  public enum Room {
    PLENTY,
    RESERVE,
    NONE
  }

  /** Hears of each command that changes a layout, as it is committed. It must not wait. */
  interface LayoutListener {
    void changed(InodeId file, Layout before);
  }

  private static final Duration TICK = Duration.ofMillis(100);
  private static final Duration ELECTION = Duration.ofSeconds(1);

  /** A deposed leader notices by then: after several leases, and before a checker gives up. */
  private static final Duration NOTICES_WITHIN = Duration.ofSeconds(45);

  private final Scheduler scheduler;
  private final Network network;
  private final List<Command> committed = new ArrayList<>();
  private final Map<String, Member> members = new TreeMap<>();

  /** In each tick, a deposed leader notices with this chance. */
  private final int noticesOneIn;

  private final MetaReplicaState observer = new MetaReplicaState();
  private final List<Runnable> commitListeners = new ArrayList<>();
  private Room room = Room.PLENTY;
  private LayoutListener layouts = (file, before) -> {};
  private int observed;
  private long term;

  /** The member that can commit, whatever the others believe. */
  private @Nullable Member leader;

  private long leaderSeenAt;
  private long ledSince;

  private record Proposal(Command command, CompletableFuture<Reply> outcome) {}

  Consensus(Scheduler scheduler, Network network) {
    this.scheduler = scheduler;
    this.network = network;
    this.noticesOneIn = scheduler.oneOf(List.of(1, 10, 100));
    scheduler.after(TICK.toNanos(), this::tick);
  }

  /** The log of a new process. It starts from another replica's snapshot, or from nothing. */
  Member join(SimulatedProcess process, String address) {
    Member member = new Member(process, address);
    if (!members.isEmpty() && scheduler.oneIn(2)) {
      member.restoreFrom(scheduler.oneOf(List.copyOf(members.values())));
    }
    members.put(process.host, member);
    return member;
  }

  /** How often the service has ended the membership of a node. */
  long expiries() {
    return committed.stream().filter(command -> command.getOperation().hasExpireNode()).count();
  }

  public void setRoom(Room left) {
    room = left;
  }

  void watchLayouts(LayoutListener listener) {
    layouts = listener;
  }

  /** The listener must not wait. */
  void afterEachCommit(Runnable listener) {
    commitListeners.add(listener);
  }

  StateView view() {
    return read(StateView::new);
  }

  boolean isLiving(NodeId node) {
    return read(state -> state.nodes().isLiving(node.value()));
  }

  boolean hasOpenJournal(NodeId node) {
    return read(state -> state.inodes().delegations().hasOpenJournal(node.value()));
  }

  /** Since when the present leader has had a majority without a break. */
  long ledSince() {
    return ledSince;
  }

  private void append(Command command) {
    if (!command.getOperation().hasChangeLayout()) {
      committed.add(command);
      return;
    }
    InodeId file = new InodeId(command.getOperation().getChangeLayout().getInode());
    Layout before = layoutOf(file);
    committed.add(command);
    layouts.changed(file, before);
  }

  /** Puts a command into the log before it has had a leader. */
  void inherit(Command command) {
    append(command);
  }

  /** The commands that are committed so far. */
  public List<Command> log() {
    return List.copyOf(committed);
  }

  /** Asks the state that those commands have made. It does not wait. */
  public <T> T read(Function<Namespace, T> question) {
    for (; observed < committed.size(); observed++) {
      var _ = observer.apply(committed.get(observed));
    }
    return observer.read(question);
  }

  public Reply answer(Query query) {
    return read(state -> state.query(query));
  }

  public Layout layoutOf(InodeId file) {
    return read(state -> state.layoutOf(file.value()));
  }

  /** The node to which an inode is delegated, or {@link NodeId#NONE}. */
  public NodeId holderOf(InodeId inode) {
    return new NodeId(read(state -> state.inodes().delegations().holder(inode.value())));
  }

  /** Whether the leader of the last term knows that it leads. */
  public boolean hasLeader() {
    return leader != null && leader.known.leads() && leader.known.term() == term;
  }

  /** Whether all replicas have applied all commands. */
  boolean isSettled() {
    return members.values().stream().allMatch(member -> member.applied == committed.size());
  }

  List<Long> fingerprints() {
    return members.values().stream()
        .map(member -> member.replica.<Long>read(Namespace::fingerprint))
        .toList();
  }

  private void tick() {
    scheduler.after(TICK.toNanos(), this::tick);
    if (leader == null || !leader.hasMajority()) {
      ledSince = scheduler.now();
    }
    if (leader != null && leader.hasMajority()) {
      leaderSeenAt = scheduler.now();
    } else if (scheduler.now() - leaderSeenAt > ELECTION.toNanos() && scheduler.oneIn(3)) {
      elect();
    }
    members.values().forEach(Member::onTick);
  }

  /** Begins the next term, whose leader knows nothing but the log. */
  public void elect() {
    List<Member> candidates = members.values().stream().filter(Member::hasMajority).toList();
    if (candidates.isEmpty()) {
      return;
    }
    if (leader != null) {
      leader.commit(scheduler.random.nextInt(leader.proposals.size() + 1));
    }
    leader = scheduler.oneOf(candidates);
    ledSince = scheduler.now();
    leaderSeenAt = scheduler.now();
    scheduler.story.tell("", leader.process.host + " is elected in term " + ++term);
  }

  final class Member implements ReplicatedLog {
    final MetaReplicaState replica = new MetaReplicaState();

    private final SimulatedProcess process;
    private final String address;
    private final Queue<Proposal> proposals = new ArrayDeque<>();

    /** By their place in the log. */
    private final Map<Integer, CompletableFuture<Reply>> outcomes = new TreeMap<>();

    private final List<CompletableFuture<Void>> barriers = new ArrayList<>();
    private Leadership known = new Leadership(false, 0, "");
    private Consumer<Leadership> listener = leadership -> {};
    private int applied;
    private boolean mayNotice;
    private long confirmedAt;

    private Member(SimulatedProcess process, String address) {
      this.process = process;
      this.address = address;
    }

    private void restoreFrom(Member other) {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      try (MetaReplicaState.Snapshot snapshot = other.replica.snapshot()) {
        snapshot.writeTo(bytes);
        replica.restore(new ByteArrayInputStream(bytes.toByteArray()));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      applied = other.applied;
    }

    private boolean reaches(Member other) {
      return other.process.isRunning() && network.connects(process.host, other.process.host);
    }

    private boolean hasMajority() {
      return process.isRunning()
          && members.values().stream().filter(this::reaches).count() > members.size() / 2;
    }

    private void onTick() {
      boolean overdue = known.leads() && scheduler.now() - confirmedAt > NOTICES_WITHIN.toNanos();
      mayNotice = scheduler.oneIn(noticesOneIn) || overdue;
      stepSoon();
    }

    private void stepSoon() {
      if (process.isRunning()) {
        process.after(network.delayNanos(process.host, process.host), this::step);
      }
    }

    private void step() {
      Member present = leader;
      if (equals(present) && hasMajority()) {
        lead();
      } else if (present != null && !equals(present) && reaches(present)) {
        // News of a later term takes some time to arrive.
        if (!known.leads() || mayNotice) {
          become(new Leadership(false, term, present.address));
          applyAll();
        }
      } else if (scheduler.now() - confirmedAt > ELECTION.toNanos() && mayNotice) {
        leader = equals(present) ? null : present;
        become(new Leadership(false, known.term(), ""));
      }
    }

    private void lead() {
      confirmedAt = scheduler.now();
      if (!known.leads() || known.term() != term) {
        become(new Leadership(false, term, ""));
        applyAll();
        become(new Leadership(true, term, address));
      }
      commit(proposals.size());
      long delay = network.delayNanos(process.host, process.host);
      for (CompletableFuture<Void> barrier : barriers) {
        process.after(delay, () -> barrier.complete(null));
      }
      barriers.clear();
      long committedIn = term;
      int end = committed.size();
      process.after(delay, () -> applyUpTo(known.term() == committedIn ? end : 0));
    }

    private void commit(int count) {
      for (int i = 0; i < count && known.term() == term; i++) {
        Proposal next = proposals.remove();
        outcomes.put(committed.size(), next.outcome);
        append(next.command);
        commitListeners.forEach(Runnable::run);
        if (scheduler.checksInvariants) {
          read(state -> state).checkInvariants();
          assert !read(state -> state).hasMetOldEntries() : "a command of today took an old way";
        }
      }
    }

    private void applyAll() {
      applyUpTo(committed.size());
    }

    private void applyUpTo(int end) {
      while (applied < end) {
        CompletableFuture<Reply> outcome = outcomes.remove(applied);
        Reply reply = replica.apply(committed.get(applied++));
        if (outcome != null) {
          outcome.complete(reply);
        }
      }
    }

    private void become(Leadership next) {
      if (next.equals(known)) {
        return;
      }
      List<CompletableFuture<?>> lost = new ArrayList<>(barriers);
      proposals.forEach(proposal -> lost.add(proposal.outcome));
      lost.addAll(outcomes.values());
      barriers.clear();
      proposals.clear();
      outcomes.clear();
      known = next;
      lost.forEach(one -> one.completeExceptionally(new IllegalStateException("outcome unknown")));
      listener.accept(next);
    }

    @Override
    public CompletableFuture<Reply> propose(Command command, long stampedIn) {
      if (!known.leads() || known.term() != stampedIn) {
        return CompletableFuture.failedFuture(new NotLeading("term " + stampedIn + " is over"));
      }
      if (room == Room.NONE) {
        return CompletableFuture.failedFuture(new LogFullException(shortage()));
      }
      CompletableFuture<Reply> outcome = new CompletableFuture<>();
      proposals.add(new Proposal(command, outcome));
      stepSoon();
      return outcome;
    }

    @Override
    public String shortage() {
      return room == Room.PLENTY ? "" : "the disk is full";
    }

    @Override
    public CompletableFuture<Void> barrier() {
      if (!known.leads()) {
        return CompletableFuture.failedFuture(new NotLeading("does not lead"));
      }
      CompletableFuture<Void> passed = new CompletableFuture<>();
      barriers.add(passed);
      stepSoon();
      return passed;
    }

    @Override
    public Leadership leadership() {
      return known;
    }

    @Override
    public void listen(Consumer<Leadership> newListener) {
      listener = newListener;
    }

    @Override
    public void close() {} // it ends with its process
  }
}
