package io.regionfs.metadata.server;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.server.log.ReplicatedLog.Leadership;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A log for a single replica that stores nothing. It applies a command at once, and the namespace
 * is lost when the process ends. For tests and measurements.
 */
public final class LocalLog implements ReplicatedLog {
  private static final CompletableFuture<Void> PASSED = CompletableFuture.completedFuture(null);
  private static final Leadership LEADS = new Leadership(true, 1, "");

  private final MetaReplicaState replicaState;

  public LocalLog(MetaReplicaState replicaState) {
    this.replicaState = replicaState;
  }

  /** A service on such a log. It cannot call nodes, and so grants no cache leases. */
  public static MetadataService service(
      Environment environment, MetadataOptions options, MetaReplicaState replicaState) {
    return new MetadataService(
        environment,
        options,
        replicaState,
        new LocalLog(replicaState),
        null,
        null,
        new SimpleMeterRegistry());
  }

  @Override
  public CompletableFuture<Reply> propose(Command command, long term) {
    try {
      return CompletableFuture.completedFuture(replicaState.apply(command));
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletableFuture<Void> barrier() {
    return PASSED;
  }

  @Override
  public Leadership leadership() {
    return LEADS;
  }

  @Override
  public void listen(Consumer<Leadership> listener) {
    // The leadership never changes.
  }

  @Override
  public void close() {
    // There is nothing to close.
  }
}
