package io.regionfs.delegation;

import io.regionfs.metaserver.LocalLog;
import io.regionfs.metaserver.LogFullException;
import io.regionfs.metaserver.ReplicatedLog;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** A log in memory, with a disk that the test fills. */
final class FillingLog implements ReplicatedLog {
  enum Room {
    PLENTY,
    RESERVE,
    NONE
  }

  volatile Room room = Room.PLENTY;
  private final LocalLog log;

  FillingLog(Replica replica) {
    log = new LocalLog(replica);
  }

  @Override
  public CompletableFuture<Reply> propose(Command command, long term) {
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
    return log.leadership();
  }

  @Override
  public void listen(Consumer<Leadership> listener) {}

  @Override
  public void close() {}
}
