package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.JournalBackups.Session;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.JournalBackupHosts;
import io.regionfs.proto.LayoutRecord;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the journal at other hosts too, while the node keeps making changes that need a second
 * place (see {@link Durability}).
 *
 * <p>Each batch tells the service which backups the journal has. When the node's lease has ended,
 * the service frees nothing before one of them has sent its commands.
 *
 * <pre>
 * none      → opening    a command needs more backups than the journal has
 * opening   → opened     the hosts have prepared memory
 * opened    → confirmed  the service has committed a batch that names them
 * opening   → paused     no host takes the journal
 * opened    → paused     the service or a node is too old
 * paused    → none       after 5 s
 * confirmed → none       the node is idle or needs none, a backup fails, or the journal ends
 * </pre>
 *
 * <p>A part of the {@link JournalState}.
 */
final class ReplicatedJournal {
  private static final long PAUSE_NANOS = Duration.ofSeconds(5).toNanos();

  /** A session costs about as much as so many commits. */
  private static final int COMMITS_PER_SESSION = 3;

  private static final long UNUSED_NANOS = Duration.ofSeconds(1).toNanos();

  private final Environment environment;
  private final boolean possible;

  private @Nullable Session session;

  /** How many hosts the session should have. It may have fewer. */
  private int asked;

  /** The number of the first command that the session gets. */
  private long first;

  private boolean confirmed;

  /** The backups that the last batch has named, maybe of an ended session; null: none. */
  private @Nullable JournalBackupHosts named;

  /** The last command that may have returned because they have it. */
  private long lastProtected;

  /** How many changes have needed a second place, each soon after the one before. */
  private int uses;

  private long lastUse;

  private boolean opening;

  /** No session is opened before this time, by {@link Environment#nanos}. */
  private long pausedUntil;

  /**
   * @param possible whether this node can have backups at all
   */
  ReplicatedJournal(Environment environment, boolean possible) {
    this.environment = environment;
    this.pausedUntil = environment.nanos();
    this.lastUse = pausedUntil;
    this.possible = possible;
  }

  /** Whether it is worth a try to get backups. */
  boolean isAvailable() {
    return possible && environment.nanos() - pausedUntil >= 0;
  }

  /** Whether commands that need so many backups can be applied now. */
  boolean suffices(int needed) {
    return needed == 0 || (confirmed && asked >= needed && session != null && !session.isBroken());
  }

  /** Whether the service has to be told of a session. */
  boolean awaitsBatch() {
    return session != null && !confirmed;
  }

  List<NodeId> hosts() {
    return session == null ? List.of() : session.hosts();
  }

  /** A change has needed a second place. */
  void onUse() {
    uses = isUnused() ? 1 : Math.min(uses + 1, COMMITS_PER_SESSION);
    lastUse = environment.nanos();
  }

  private boolean isUnused() {
    return environment.nanos() - lastUse > UNUSED_NANOS;
  }

  /** Whether a session is cheaper than a commit for each such change. */
  boolean isWorthwhile() {
    return uses >= COMMITS_PER_SESSION && !isUnused();
  }

  /** Whether a command may return without its commit, once the session has transferred it. */
  boolean protectsCommands() {
    return confirmed;
  }

  /** The next step towards a session with so many hosts; null if there can be none now. */
  @Nullable NextAction stepToOpen(int hosts) {
    if (opening || awaitsBatch()) {
      return NextAction.WAIT;
    }
    opening = isAvailable();
    return opening ? new NextAction.OpenBackups(hosts) : null;
  }

  /**
   * @param opened null: no host takes the journal
   */
  void onOpened(@Nullable Session opened, int needed, long nextCommand) {
    opening = false;
    end(false);
    if (opened == null) {
      pause();
    } else {
      session = opened;
      asked = needed;
      first = nextCommand;
    }
  }

  private void pause() {
    pausedUntil = environment.nanos() + PAUSE_NANOS;
  }

  private void end(boolean needless) {
    if (session != null) {
      session.close(needless);
    }
    session = null;
    confirmed = false;
  }

  /** The node goes on in reserved trees, where a session only costs time. */
  void endIfUnused() {
    if (confirmed && isUnused()) {
      end(false);
    }
  }

  /** The service has closed the journal, or the node holds nothing under it. */
  void journalEnded() {
    end(false);
    named = null;
    lastProtected = 0;
  }

  // ---- batches

  /** Names the backups that have the commands after a batch. */
  void describe(Delegated.Builder batch) {
    if (session != null && session.isBroken()) {
      end(false);
    }
    long next = batch.getFirst() + batch.getCommandsCount();
    if (session != null && !batch.getIdle() && next >= first) {
      List<Integer> hosts = session.hosts().stream().map(NodeId::value).toList();
      named = JournalBackupHosts.newBuilder().setId(session.id()).addAllHosts(hosts).build();
    } else if (next > lastProtected) {
      named = null;
    }
    if (named != null) {
      batch.setBackups(named);
    }
  }

  /** The service has committed a batch. */
  void committed(Delegated batch, Reply reply) {

    Session now = session;
    if (now == null) {
      return;
    }
    now.committed(batch.getFirst() + batch.getCommandsCount() - 1);
    if (batch.getBackups().getId() != now.id()) {
      if (batch.getIdle() && confirmed) {
        end(true);
      }
    } else if (reply.hasJournalBackups()) {
      lastUse = confirmed ? lastUse : environment.nanos();
      confirmed = true;
    } else { // the service or a node is too old
      end(false);
      pause();
    }
  }

  // ---- commands

  /**
   * Gives the file that an operation makes its backups, if this host writes it first. An empty file
   * is in sync wherever its command is. The session must {@linkplain #suffices suffice}.
   */
  Operation withBackups(Operation operation, int count, int self) {
    Create create = operation.getCreate();
    if (count == 0 || session == null || !create.getOpenForWrite() || create.getHome() != self) {
      return operation;
    }
    List<NodeId> hosts = session.hosts().subList(0, Math.min(count, session.hosts().size()));
    ReplicaSet part = new ReplicaSet(new NodeId(self), hosts, List.of(), count + 1);
    LayoutRecord layout = ProtoConversions.layout(new Layout(0, 0, List.of(part)));
    return operation.toBuilder().setCreate(create.toBuilder().setLayout(layout)).build();
  }

  /** As {@link Session#makeRegion}. */
  void makeRegion(Attributes file) {
    if (session != null) {
      session.makeRegion(file);
    }
  }

  /**
   * Adds a command to the session, if there is one.
   *
   * @param number of the command in the node's journal
   * @param made the file that was passed to {@link #makeRegion}, if any
   * @param optional whether the command may be lost with this host
   * @return null if nothing has to be transferred now
   */
  NextAction.@Nullable Transfer add(
      int node,
      long journal,
      long number,
      Command command,
      @Nullable Attributes made,
      boolean optional) {
    if (session == null) {
      return null;
    }
    Delegated.Builder one =
        Delegated.newBuilder().setNode(node).setJournal(journal).setFirst(number);
    lastProtected = optional || !confirmed ? lastProtected : number;
    boolean due = session.add(one.addCommands(command).build(), made);
    return optional && !due ? null : new NextAction.Transfer(session, made, optional);
  }
}
