package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.proto.Resumption;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** A node's successor needs longer than a lease. */
class SlowRestartTest extends LockCases {
  private static final Duration THREE_LEASES = Duration.ofSeconds(30);
  private static final Duration LEASE_AND_MORE = Duration.ofSeconds(13);

  private CompletableFuture<OpenFile> waiterBehindKilledHolder() {
    var _ = locked(b, file);
    CompletableFuture<OpenFile> waiter = waiting(c, file, 2);
    b.kill();
    return waiter;
  }

  @Test
  void locksAreKeptForAMinuteAtMost() {
    CompletableFuture<OpenFile> waiter = waiterBehindKilledHolder();
    var _ = b.announceSuccessor();
    cluster.pass(Duration.ofSeconds(55));
    assertThat(waiter).isNotDone();
    cluster.pass(Duration.ofSeconds(8));
    assertThat(waiter).isDone();
    cluster.pass(LEASE_AND_MORE);
    assertThat(cluster.consensus.isLiving(b.id())).isFalse();
  }

  @Test
  void theNextLeaderWaitsUntilTheNoticesEnd() {
    CompletableFuture<OpenFile> waiter = waiterBehindKilledHolder();
    Runnable silence = b.announceSuccessor();
    failOver();
    cluster.pass(THREE_LEASES);
    assertThat(waiter).isNotDone();
    silence.run();
    cluster.pass(LEASE_AND_MORE);
    assertThat(waiter).isDone();
  }

  @Test
  void otherHostsWaitInsteadOfFailing() {
    new Program(a.node()).write(open(a.node(), file), 0, 8, 1, false);
    OpenFile far = open(b.node(), file);
    a.kill();
    var _ = a.announceSuccessor();
    var append = cluster.runInBackground(() -> new Program(b.node()).write(far, 0, 8, 2, true));
    cluster.pass(Duration.ofSeconds(50));
    assertThat(append).isNotDone();
    cluster.startAgain(a);
    cluster.join(append);
    assertThat(b.files().attributes(file).size()).isEqualTo(16);
  }

  @Test
  void aSuccessorThatHasJoinedKeepsTheLeaseItself() {
    MetadataClient metadata = cluster.addOutsider("slow").metadata(cluster.service());
    InetSocketAddress address = new InetSocketAddress(a.address.getAddress(), 9000);
    try (Membership joined =
        Membership.join(
            metadata,
            new Membership.Identity("slow", 7, address, address, false, false),
            Resumption.getDefaultInstance())) {
      cluster.pass(THREE_LEASES);
      assertThat(cluster.consensus.isLiving(joined.node())).isTrue();
    }
  }
}
