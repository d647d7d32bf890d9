package io.regionfs.metadata.server;

import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A log whose leadership and failures the test decides; applies at once, or when told to. */
final class ElectedLog implements ReplicatedLog {
  private final MetaReplicaState replicaState;
  private final List<Consumer<Leadership>> listeners = new ArrayList<>();
  private final List<Runnable> waiting = new CopyOnWriteArrayList<>();
  private volatile Leadership leadership = new Leadership(false, 0, "");
  private volatile @Nullable RuntimeException failure;
  private volatile boolean applies = true;
  private volatile boolean appliesBeforeFailing;

  ElectedLog(MetaReplicaState replicaState) {
    this.replicaState = replicaState;
  }

  synchronized void elect(boolean leads, long term, String leader) {
    leadership = new Leadership(leads, term, leader);
    listeners.forEach(listener -> listener.accept(leadership));
  }

  /** From now on proposals fail; null: they don't. */
  void failWith(@Nullable RuntimeException with, boolean afterApplying) {
    failure = with;
    appliesBeforeFailing = afterApplying;
  }

  /** Whether a command is applied as it is proposed, else by {@link #applyAll}. */
  void applyAtOnce(boolean atOnce) {
    applies = atOnce;
  }

  void applyFirst() {
    waiting.remove(0).run();
  }

  void applyAll() {
    List<Runnable> now = List.copyOf(waiting);
    waiting.removeAll(now);
    now.forEach(Runnable::run);
  }

  @Override
  public synchronized CompletableFuture<Reply> propose(Command command, long term) {
    if (!leadership.leads() || leadership.term() != term) {
      return CompletableFuture.failedFuture(new NotLeading("term " + term + " is over"));
    }
    if (failure != null) {
      if (appliesBeforeFailing) {
        replicaState.apply(command);
      }
      return CompletableFuture.failedFuture(failure);
    }
    if (applies) {
      return CompletableFuture.completedFuture(replicaState.apply(command));
    }
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    waiting.add(() -> reply.complete(replicaState.apply(command)));
    return reply;
  }

  @Override
  public CompletableFuture<Void> barrier() {
    return leadership.leads()
        ? CompletableFuture.completedFuture(null)
        : CompletableFuture.failedFuture(new NotLeading("no leader here"));
  }

  @Override
  public Leadership leadership() {
    return leadership;
  }

  @Override
  public void listen(Consumer<Leadership> listener) {
    listeners.add(listener);
  }

  @Override
  public void close() {}
}
