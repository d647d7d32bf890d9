package io.regionfs.delegation;

import io.regionfs.meta.JournalBackups;
import io.regionfs.meta.JournalBackups.Session;
import io.regionfs.meta.Messages;
import io.regionfs.model.Attributes;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.ReplicaSet;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.JournalBackupHosts;
import io.regionfs.proto.LayoutRecord;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the journal at other hosts too, while the node works in directories with replicated files.
 *
 * <p>Each batch tells the service which backups the journal has. When the node's lease has ended
 * and one of them has sent its commands, the service frees the node's directories. So there is one
 * rule: <em>while the service may count on backups, a command returns only when these hosts have it
 * or when it is committed.</em>
 *
 * <pre>
 * no session --open--&gt; opened --the service confirms it--&gt; confirmed
 *      ^-- the node is idle, a backup fails, the service refuses, the journal is closed --'
 * </pre>
 *
 * <p>All methods need the lock of the {@link CommandSender}.
 */
final class ReplicatedJournal {
  private final Environment environment;
  private final JournalBackups backups;
  private final Lock lock;
  private final long pauseNanos;

  private @Nullable Session session;

  /** How many hosts the session should have. It may have fewer. */
  private int asked;

  /** The number of the first command that the session gets. */
  private long first;

  private boolean confirmed;

  /** Whether the service may count on any session, also on an earlier one. */
  private boolean countedOn;

  private boolean opening;

  /** No session is opened before this time, by {@link Environment#nanos}. */
  private long pausedUntil;

  /**
   * @param pause how long the node does without backups when it has got none
   */
  ReplicatedJournal(Environment environment, JournalBackups backups, Lock lock, Duration pause) {
    this.environment = environment;
    this.pausedUntil = environment.nanos();
    this.backups = backups;
    this.lock = lock;
    this.pauseNanos = pause.toNanos();
  }

  /** Whether it is worth a try to get backups. */
  boolean isAvailable() {
    return !backups.equals(JournalBackups.NONE) && environment.nanos() - pausedUntil >= 0;
  }

  /** Whether commands that need so many backups can be applied now. */
  boolean suffices(int needed) {
    return needed == 0 || (confirmed && asked >= needed && session != null && !session.isBroken());
  }

  /** Whether a session is on its way. The sender signals when that has changed. */
  boolean isPending() {
    return opening || awaitsBatch();
  }

  /** Whether the service has to be told of a session. */
  boolean awaitsBatch() {
    return session != null && !confirmed;
  }

  /** Whether the service may free the node's directories as soon as its lease ends. */
  boolean isCountedOn() {
    return countedOn;
  }

  /** Begins another session, or a pause. Releases the lock during the calls. */
  void open(int needed, LongSupplier nextCommand) {
    Session opened;
    opening = true;
    lock.unlock();
    try {
      opened = backups.open(needed);
    } finally {
      lock.lock();
      opening = false;
    }
    end(false);
    if (opened == null) {
      pause();
    } else {
      session = opened;
      asked = needed;
      first = nextCommand.getAsLong();
    }
  }

  private void pause() {
    pausedUntil = environment.nanos() + pauseNanos;
  }

  private void end(boolean needless) {
    if (session != null) {
      session.close(needless);
    }
    session = null;
    confirmed = false;
  }

  /** The service has closed the journal, or the node holds nothing under it. */
  void journalEnded() {
    end(false);
    countedOn = false;
  }

  // ---- batches

  /** Names the backups in a batch, if they have all commands after it. */
  void describe(Delegated.Builder batch) {
    if (session != null && session.isBroken()) {
      end(false);
    }
    if (session != null
        && !batch.getIdle()
        && batch.getFirst() + batch.getCommandsCount() >= first) {
      List<Integer> hosts = session.hosts().stream().map(NodeId::value).toList();
      batch.setBackups(JournalBackupHosts.newBuilder().setId(session.id()).addAllHosts(hosts));
      countedOn = true;
    }
  }

  /** The service has committed a batch. */
  void committed(Delegated.Builder batch, Reply reply) {
    countedOn = reply.hasJournalBackups();
    Session now = session;
    if (now == null) {
      return;
    }
    now.committed(batch.getFirst() + batch.getCommandsCount() - 1);
    if (batch.getBackups().getId() != now.id()) {
      if (batch.getIdle() && confirmed) {
        end(true);
      }
    } else if (countedOn) {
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
    LayoutRecord layout = Messages.layout(new Layout(0, 0, List.of(part)));
    return operation.toBuilder().setCreate(create.toBuilder().setLayout(layout)).build();
  }

  /** As {@link Session#makeRegion}. */
  void makeRegion(Attributes file) {
    if (session != null) {
      session.makeRegion(file);
    }
  }

  /**
   * Gives a command to the backups. Releases the lock while it waits for them.
   *
   * @param number of the command in the node's journal
   * @param made the file that was passed to {@link #makeRegion}, if any
   * @param later whether the command may be lost with this host
   * @return false if the command must be committed before it returns
   */
  boolean keep(
      int node,
      long journal,
      long number,
      Command command,
      @Nullable Attributes made,
      boolean later) {
    Session now = session;
    if (now == null) {
      return later || !countedOn;
    }
    Delegated.Builder one =
        Delegated.newBuilder().setNode(node).setJournal(journal).setFirst(number);
    boolean due = now.add(one.addCommands(command).build(), made);
    if (later && !due) {
      return true;
    }
    boolean counts = confirmed;
    lock.unlock();
    try {
      boolean flushed = now.flush();
      if (!flushed && made != null) {
        now.doubt(made.inode());
      }
      return later || (flushed && counts);
    } finally {
      lock.lock();
    }
  }
}
