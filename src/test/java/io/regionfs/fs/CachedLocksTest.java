package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Locks of another host's file, which one node grants by itself until others lock it too. */
class CachedLocksTest {
  private static final int O_RDONLY = 0;

  private final SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED);
  private final NodeHost home = cluster.add(64 << 20, "dirsync");
  private final NodeHost locker = cluster.add(64 << 20);
  private final InodeId file = new Files(home.files()).make("file", "text");

  CachedLocksTest() throws IOException {
    cluster.awaitRenewals();
  }

  @AfterEach
  void end() throws IOException {
    cluster.close();
  }

  private static OpenFile open(NodeHost node, InodeId inode) {
    var _ = node.files().attributes(inode);
    return new Files(node.files()).open(inode, O_RDONLY);
  }

  private static LockRequest lockOf(long owner) {
    return new LockRequest(owner, false, LockRequest.Kind.EXCLUSIVE, 0, 9, 42);
  }

  private static void assertDenied(OpenFile open, long owner) {
    assertThatThrownBy(() -> open.lock(lockOf(owner), false)).hasMessageContaining("EAGAIN");
  }

  @Test
  void onlyTheFirstLockCostsACall() {
    open(locker, file).close();
    List<Network.Call> calls =
        cluster.network.record(
            call -> call.from().equals(locker.name) && !call.request().hasMembership());
    for (int i = 0; i < 100; i++) {
      try (OpenFile open = open(locker, file)) {
        open.lock(lockOf(1), true);
        assertDenied(open, 2);
        assertThat(open.conflicting(lockOf(2))).isEqualTo(lockOf(1));
      }
    }

    assertThat(calls).hasSize(1);
  }

  @Test
  void anotherHostMeetsTheLockAndTheFileEndsWithItsLastClose() {
    try (OpenFile there = open(home, file)) {
      try (OpenFile here = open(locker, file)) {
        here.lock(lockOf(1), true);
        assertThat(there.conflicting(lockOf(1))).isNotNull();
        assertDenied(there, 1);
      }
      there.lock(lockOf(1), false);
    }

    assertThat(home.metadata().unlink(InodeId.ROOT, Name.of("file")).dead()).isEqualTo(file);
  }

  @Test
  void aLockHoldsWhileItsDirectoryIsAcquired() {
    InodeId directory =
        home.files().makeDirectory(InodeId.ROOT, Name.of("d"), 0777, Files.CALLER).inode();
    InodeId inner = new Files(home.files()).make(directory, "inner", "text");
    cluster.awaitRenewals();
    try (OpenFile open = open(locker, inner)) {
      open.lock(lockOf(1), true);
      List.of("a", "b", "c").forEach(name -> new Files(locker.files()).make(directory, name, ""));
      assertThat(cluster.consensus.holderOf(directory)).isEqualTo(locker.id());
      var second = cluster.runInBackground(() -> open.lock(lockOf(2), true));
      cluster.pass(Duration.ofSeconds(1));
      assertThat(second).isNotDone();
      open.flush(1);
      cluster.join(second);
    }
  }

  @Test
  void hostsThatTakeTurnsDoNotPassTheRightAround() {
    List<Network.Call> returns =
        cluster.network.record(call -> call.request().getRecall().hasLockClaim());
    for (int i = 0; i < 100; i++) {
      try (OpenFile open = open(i % 2 == 0 ? locker : home, file)) {
        open.lock(lockOf(1), false);
      }
      cluster.pass(Duration.ofMillis(100));
    }

    assertThat(returns).hasSize(1);
  }

  @Test
  void theLockOfALostHostEndsWithItsLease() {
    open(locker, file).lock(lockOf(1), true);
    locker.kill();
    try (OpenFile there = open(home, file)) {
      there.lock(lockOf(1), true);
      assertThat(
              cluster.consensus.<Boolean>read(names -> names.nodes().isLiving(locker.id().value())))
          .isFalse();
    }
  }

  /** Owner 2 waits for owner 1 on the same host, and that is a part of a cycle over both hosts. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aDeadlockAcrossHostsIsFound(boolean delegated) {
    InodeId directory =
        locker.files().makeDirectory(InodeId.ROOT, Name.of("d"), 0777, Files.CALLER).inode();
    InodeId second = new Files(home.files()).make("second", "");
    InodeId third = new Files(home.files()).make("third", "");
    try (OpenFile own =
            open(locker, delegated ? new Files(locker.files()).make(directory, "own", "") : file);
        OpenFile secondHere = open(locker, second);
        OpenFile secondThere = open(home, second);
        OpenFile thirdHere = open(locker, third);
        OpenFile thirdThere = open(home, third)) {
      own.lock(lockOf(1), true);
      secondHere.lock(lockOf(2), true);
      thirdThere.lock(lockOf(3), true);
      var one = cluster.runInBackground(() -> thirdHere.lock(lockOf(1), true));
      var three = cluster.runInBackground(() -> secondThere.lock(lockOf(3), true));
      cluster.pass(Duration.ofMillis(500));

      cluster.join(
          cluster.runInBackground(() ->
              assertThatThrownBy(() -> own.lock(lockOf(2), true)).hasMessageContaining("EDEADLK")));
      secondHere.flush(2);
      cluster.join(three);
      thirdThere.flush(3);
      cluster.join(one);
    }
  }

  @Test
  void aRequestThatWaitsForTheRightEndsWithItsProcess() {
    try (OpenFile open = open(locker, file)) {
      open.lock(lockOf(1), true);
    }
    Runnable deliver = cluster.network.hold(call -> call.request().getRecall().hasLockClaim());
    home.process().execute(() -> open(home, file).lock(lockOf(2), true));
    cluster.pass(Duration.ofMillis(100));
    home.kill();
    cluster.startAgain(home);

    try (OpenFile open = new Files(home.files()).open(file, Files.O_WRONLY)) {
      deliver.run();
      cluster.pass(Duration.ofSeconds(1));

      assertThat(open.conflicting(lockOf(3))).isNull();
    }
  }
}
