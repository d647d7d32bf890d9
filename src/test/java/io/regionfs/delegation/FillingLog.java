package io.regionfs.delegation;

import io.regionfs.metaserver.LocalLog;
import io.regionfs.metaserver.LogFullException;
import io.regionfs.metaserver.ReplicatedLog;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** A log in memory, with a disk that the test fills and a term that it ends. */
final class FillingLog implements ReplicatedLog {
  enum Room {
    PLENTY,
    RESERVE,
    NONE
  }

  volatile Room room = Room.PLENTY;

  /** The commands that were proposed, except those that follow renewals at any time. */
  final AtomicInteger proposals = new AtomicInteger();

  private final LocalLog log;
  private volatile Leadership leadership = new Leadership(true, 1, "");
  private Consumer<Leadership> listener = leadership -> {};

  FillingLog(Replica replica) {
    log = new LocalLog(replica);
  }

  /** Begins the next term, in which the service knows nothing but the log. */
  void elect() {
    synchronized (this) {
      leadership = new Leadership(false, leadership.term(), "");
    }
    listener.accept(leadership);
    leadership = new Leadership(true, leadership.term() + 1, "");
    listener.accept(leadership);
  }

  @Override
  public synchronized CompletableFuture<Reply> propose(Command command, long term) {
    if (!leadership.leads() || term != leadership.term()) {
      return CompletableFuture.failedFuture(new NotLeading("term " + term + " is over"));
    }
    proposals.addAndGet(command.getOperation().hasDropped() ? 0 : 1);
    return room == Room.NONE
        ? CompletableFuture.failedFuture(new LogFullException(shortage()))
        : log.propose(command, term);
  }

  @Override
  public String shortage() {
    return room == Room.PLENTY ? "" : "the disk is full";
  }

  @Override
  public CompletableFuture<Void> barrier() {
    return log.barrier();
  }

  @Override
  public Leadership leadership() {
    return leadership;
  }

  @Override
  public void listen(Consumer<Leadership> listener) {
    this.listener = listener;
  }

  @Override
  public void close() {}
}
