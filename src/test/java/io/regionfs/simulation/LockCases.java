package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.server.MetadataOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;

/** Three replicas, three hosts, and a file that they lock. Open files end with the cluster. */
abstract class LockCases extends WorstMoments {
  static final Duration MOMENT = Duration.ofMillis(300);

  NodeHost a;
  NodeHost b;
  NodeHost c;
  InodeId file;

  @Override
  @BeforeEach
  void makeCluster() throws IOException {
    cluster =
        new SimulatedCluster(
            new Scheduler(SimulatedCluster.SEED), 3, MetadataOptions.DEFAULT_SHARED_PAUSE);
    cluster.scheduler.checksInvariants = true;
    a = cluster.add(AMPLE_BYTES, "dirsync");
    b = cluster.add(AMPLE_BYTES, "dirsync");
    c = cluster.add(AMPLE_BYTES, "dirsync");
    file = makeFile(a.node(), InodeId.ROOT);
  }

  InodeId secondFile() {
    return makeFile(a.node(), directory(a.node()));
  }

  static LockRequest request(long owner, LockRequest.Kind kind) {
    return new LockRequest(owner, false, kind, 0, 9, 1);
  }

  static LockRequest exclusive(long owner) {
    return request(owner, LockRequest.Kind.EXCLUSIVE);
  }

  /** For owner 1. */
  static OpenFile locked(NodeHost host, InodeId inode) {
    OpenFile open = open(host.node(), inode);
    open.lock(exclusive(1), false);
    return open;
  }

  CompletableFuture<OpenFile> waiting(NodeHost host, InodeId inode, long owner) {
    OpenFile open = open(host.node(), inode);
    CompletableFuture<OpenFile> granted =
        cluster.inBackground(() -> {
          open.lock(exclusive(owner), true);
          return open;
        });
    cluster.pass(MOMENT);
    return granted;
  }

  void assertRefused(NodeHost host) {
    assertThatThrownBy(() -> open(host.node(), file).lock(exclusive(99), false))
        .hasMessageContaining("EAGAIN");
  }

  void failOver() {
    cluster.consensus.elect();
    cluster.pass(Duration.ofSeconds(3));
  }
}
