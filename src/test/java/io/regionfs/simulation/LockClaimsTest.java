package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Locks that only the leader's memory and their nodes know. */
class LockClaimsTest extends LockCases {
  @ParameterizedTest
  @ValueSource(ints = {2, 8})
  void aThousandContendedTurnsCostTwoCallsEachAndACommitForEachHost(int hosts) {
    cluster.scheduler.checksInvariants = false;
    var _ = start(Math.max(0, hosts - 3));
    List<OpenFile> opens =
        cluster.nodes.stream().limit(hosts).map(host -> open(host.node(), file)).toList();
    cluster.awaitRenewals();
    int before = cluster.consensus.log().size();
    // Renewals depend on time, not on turns: that of membership, and that of the open files.
    var calls =
        cluster.network.record(
            call -> !call.request().hasMembership() && !call.request().getHome().hasBorrow());
    Set<OpenFile> inside = new HashSet<>();

    cluster.inParallel(
        opens.stream()
            .<Runnable>map(open ->
                () -> {
                  for (int i = 0; i < 1_000 / hosts; i++) {
                    open.lock(exclusive(1), true);
                    inside.add(open);
                    cluster.pass(Duration.ofNanos(100_000));
                    assertThat(inside).hasSize(1);
                    inside.remove(open);
                    open.flush(1);
                  }
                })
            .toList());
    cluster.pass(Duration.ofSeconds(30));

    assertThat(cluster.consensus.log().size() - before).isBetween(hosts, hosts + 4);
    assertThat(calls.size()).isBetween(1_500, 2_050);
    assertThat(isMarked()).isFalse();
  }

  private boolean isMarked() {
    return !cluster.consensus.<Boolean>read(names -> names.inodes().lockMarks().isEmpty());
  }

  @Test
  void waitersKeepTheirOrderOverTwoFailOvers() {
    OpenFile held = locked(a, file);
    var waiters = new ArrayDeque<>(List.of(waiting(c, file, 2), waiting(b, file, 3)));
    failOver();
    waiters.addAll(List.of(waiting(a, file, 4), waiting(c, file, 5)));
    failOver();

    while (!waiters.isEmpty()) {
      assertThat(waiters).noneMatch(CompletableFuture::isDone);
      held.close();
      cluster.pass(MOMENT);
      assertThat(waiters.peek()).isCompleted();
      held = cluster.join(waiters.remove());
    }
  }

  @Test
  void onlyTheFilesOfASilentHostWaitForItsExpiry() {
    OpenFile other = open(b.node(), secondFile());
    OpenFile lost = locked(c, file);
    var heir = waiting(b, file, 1);
    Runnable reconnect = cluster.network.isolate(c.name);
    failOver();

    other.lock(exclusive(1), false);
    failOver();
    assertThat(cluster.consensus.isLiving(c.id())).isTrue();
    assertThat(heir).isNotDone();
    cluster.join(heir).close();
    assertThat(cluster.consensus.isLiving(c.id())).isFalse();

    reconnect.run();
    failOver();
    cluster.eventually(
        () -> assertThatThrownBy(() -> lost.fsync(false)).hasMessageContaining("was lost"));
    locked(a, file).close();
  }

  @Test
  void aGrantOfTheFormerLeaderIsVoidAfterTheClaim() {
    locked(b, file).close();
    Runnable deliver =
        cluster.network.holdReplies(
            call -> call.from().equals(a.name) && call.request().hasLocks());
    Runnable tell = cluster.network.hold(call -> call.request().getRecall().hasLockAnswer());
    var first = waiting(a, file, 1);
    var second = waiting(b, file, 1);
    failOver();
    deliver.run();
    tell.run();
    cluster.pass(Duration.ofSeconds(2));

    assertThat(first).isNotDone();
    cluster.join(second).close();
    cluster.join(first).close();
  }

  @Test
  void aLateGrantStillExcludesOthers() {
    Runnable deliver =
        cluster.network.holdReplies(
            call -> call.from().equals(a.name) && call.request().hasLocks());
    var first = waiting(a, file, 1);
    cluster.pass(Duration.ofSeconds(3));
    assertRefused(b);
    deliver.run();
    cluster.join(first).close();
    locked(b, file).close();
  }

  @Test
  void aDeadlockIsFoundAfterAFailOver() {
    InodeId second = secondFile();
    var _ = locked(a, file);
    OpenFile held = locked(b, second);
    OpenFile wanted = open(b.node(), file);
    var first = waiting(a, second, 1);
    cluster.consensus.elect();

    assertThatThrownBy(() -> wanted.lock(exclusive(1), true)).hasMessageContaining("EDEADLK");
    held.close();
    cluster.join(first).close();
  }

  @Test
  void aLockThatACloseIsEndingRefusesNobody() {
    OpenFile closed = locked(a, file);
    assertRefused(b);
    a.files().beforeLockRefusals(inode -> closed.close());

    locked(b, file).close();
  }

  @Test
  void aDelegatedFileIsLockedWithoutACallAndClaimedLikeAnother() {
    NodeHost holder = cluster.add(AMPLE_BYTES);
    file = makeFile(holder.node(), directory(holder.node()));
    var calls = cluster.network.record(call -> call.request().hasLocks());
    for (int i = 0; i < 100; i++) {
      locked(holder, file).close();
    }
    OpenFile held = locked(holder, file);
    assertThat(calls).isEmpty();
    failOver();

    assertRefused(b);
    held.close();
    locked(b, file).close();
  }

  @Test
  void aHostStaysAloneWhileItLocksAndThenLosesItsMark() {
    locked(b, file).close();
    var calls = cluster.network.record(call -> call.request().hasLocks());
    for (int i = 0; i < 10; i++) {
      cluster.pass(Duration.ofSeconds(4));
      locked(b, file).close();
    }
    assertThat(calls).isEmpty();

    cluster.pass(Duration.ofSeconds(23));
    assertThat(isMarked()).isFalse();
  }

  @Test
  void aFullDiskRefusesOnlyTheFirstLockOfAHost() {
    OpenFile marked = locked(a, file);
    OpenFile other = open(b.node(), file);
    cluster.consensus.setRoom(Consensus.Room.NONE);

    assertThatThrownBy(() -> other.lock(exclusive(1), true)).hasMessageContaining("ENOSPC");
    assertThat(other.conflicting(exclusive(1))).isNotNull();
    marked.flush(1);
    marked.lock(exclusive(2), false);
  }

  /** Programs take turns while leaders change, and messages are late or lost. */
  @Test
  void noTwoHostsEverHoldTheLock() {
    cluster.network.delayOneIn(10);
    cluster.network.loseOneIn(100);
    Map<Long, NodeHost> inside = new HashMap<>();
    List<Runnable> programs = new ArrayList<>();
    for (long owner = 0; owner < 6; owner++) {
      NodeHost host = cluster.nodes.get((int) owner % 3);
      LockRequest lock = exclusive(owner);
      OpenFile open = open(host.node(), file);
      programs.add(() -> IntStream.range(0, 2).forEach(turn -> takeTurn(host, open, lock, inside)));
    }
    for (int round = 0; round < 30; round++) {
      cluster.inParallel(programs);
    }

    cluster.eventually(() -> assertThat(isMarked()).isFalse());
  }

  private void takeTurn(
      NodeHost host, OpenFile open, LockRequest lock, Map<Long, NodeHost> inside) {
    cluster.pass(
        Duration.ofNanos(
            cluster.scheduler.someNanos(Duration.ofMillis(1), Duration.ofSeconds(12))));
    if (cluster.scheduler.oneIn(12)) {
      cluster.consensus.elect();
    }
    boolean waits = !cluster.scheduler.oneIn(3);
    try {
      open.lock(lock, waits);
    } catch (FsException e) {
      assertThat(!waits && e.errno() == Errno.EAGAIN).as(e.getMessage()).isTrue();
      return;
    }
    inside.put(lock.owner(), host);
    assertThat(inside).hasSize(1);
    cluster.pass(
        Duration.ofNanos(cluster.scheduler.someNanos(Duration.ofMillis(1), Duration.ofSeconds(2))));
    inside.remove(lock.owner());
    open.flush(lock.owner());
  }

  @Test
  void aHostThatWasRefusedLosesItsMark() {
    var _ = locked(a, file);
    assertRefused(b);
    cluster.pass(Duration.ofSeconds(5));

    assertThat(cluster.consensus.<Long>read(names -> names.inodes().lockMarks().all().count()))
        .isEqualTo(1);
  }
}
