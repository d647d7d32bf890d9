package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.StateMachineAdapter;
import com.alipay.sofa.jraft.entity.LeaderChangeContext;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import io.regionfs.metadata.server.log.MetaReplicaGroup.Verified;
import io.regionfs.metadata.server.raft.Appender.Applied;
import io.regionfs.metadata.server.raft.Appender.Entry;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.proto.Batch;
import io.regionfs.proto.Command;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the calls of one engine: entries to apply, snapshots to take and to load, changes of the
 * leader. All of them come from one thread of the engine.
 */
final class LogStateMachine extends StateMachineAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(LogStateMachine.class);

  private final MetaReplicaState replicaState;
  private final Snapshots snapshots;
  private final LeaderTracker leaders;
  private final Events events;

  /**
   * Held while the commands of one entry are applied, so that whoever takes it sees the state
   * between two entries.
   */
  private final ReentrantLock betweenEntries = new ReentrantLock();

  private long lastEntry;

  /** Events that concern more than the state. The methods do not wait. */
  interface Events {
    /** This replica leads, and has applied every entry of earlier terms. */
    void leads(long term);

    /** The engine has failed and accepts no more entries. */
    void broke(String reason);
  }

  LogStateMachine(
      MetaReplicaState replicaState, Snapshots snapshots, LeaderTracker leaders, Events events) {
    this.replicaState = replicaState;
    this.snapshots = snapshots;
    this.leaders = leaders;
    this.events = events;
  }

  @Override
  public void onApply(Iterator entries) {
    while (entries.hasNext()) {
      Closure done = entries.done();
      if (done instanceof Entry own) {
        own.complete(apply(entries.getIndex(), own));
      } else if (!apply(entries)) {
        return;
      }
      entries.next();
    }
  }

  private List<Applied> apply(long index, Entry entry) {
    List<Applied> outcomes = new ArrayList<>(entry.size());
    betweenEntries.lock();
    try {
      for (int i = 0; i < entry.size(); i++) {
        outcomes.add(apply(entry.command(i)));
      }
      lastEntry = index;
    } finally {
      betweenEntries.unlock();
    }
    return outcomes;
  }

  /** Applies an entry that another replica appended, or this one before a restart. */
  private boolean apply(Iterator entries) {
    Batch batch;
    try {
      batch = EntryFormat.parse(entries.getData());
    } catch (IOException e) {
      entries.setErrorAndRollback(
          1,
          new Status(RaftError.EIO, "stopped at entry %d: %s", entries.getIndex(), e.getMessage()));
      return false;
    }
    betweenEntries.lock();
    try {
      batch.getCommandsList().forEach(this::apply);
      lastEntry = entries.getIndex();
    } finally {
      betweenEntries.unlock();
    }
    return true;
  }

  /**
   * Applies a command. An exception is a bug of the namespace that occurs at every replica in the
   * same way, so the replicas continue.
   */
  private Applied apply(Command command) {
    try {
      return new Applied(replicaState.apply(command), null);
    } catch (RuntimeException e) {
      LOG.error("Could not apply {}", command.getOperation().getOperationCase(), e);
      return new Applied(null, e);
    }
  }

  /**
   * @param appliedIndex the engine's index, which also counts entries without commands
   */
  Verified verify(LongSupplier appliedIndex) {
    betweenEntries.lock();
    try {
      long index = Math.max(lastEntry, appliedIndex.getAsLong());
      return new Verified(index, replicaState.read(Namespace::fingerprint));
    } finally {
      betweenEntries.unlock();
    }
  }

  @Override
  public void onSnapshotSave(SnapshotWriter writer, Closure done) {
    snapshots.save(writer, done);
  }

  @Override
  public boolean onSnapshotLoad(SnapshotReader reader) {
    betweenEntries.lock();
    try {
      lastEntry = snapshots.load(reader);
      return true;
    } catch (IOException e) {
      LOG.error("Could not load the snapshot in {}", reader.getPath(), e);
      return false;
    } finally {
      betweenEntries.unlock();
    }
  }

  @Override
  public void onLeaderStart(long term) {
    events.leads(term);
  }

  @Override
  public void onLeaderStop(Status status) {
    leaders.nobody();
  }

  @Override
  public void onStartFollowing(LeaderChangeContext context) {
    PeerId leader = context.getLeaderId();
    leaders.follow(leader, context.getTerm());
  }

  @Override
  public void onStopFollowing(LeaderChangeContext context) {
    leaders.nobody();
  }

  @Override
  public void onShutdown() {
    leaders.nobody();
  }

  @Override
  public void onError(RaftException e) {
    leaders.nobody();
    events.broke(String.valueOf(e.getStatus().getErrorMsg()));
  }
}
