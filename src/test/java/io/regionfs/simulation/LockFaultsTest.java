package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.Region;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class LockFaultsTest extends WorstMoments {
  private static final LockRequest WHOLE_FILE =
      new LockRequest(1, true, LockRequest.Kind.EXCLUSIVE, 0, Long.MAX_VALUE, 1);

  private static void lock(OpenFile file) {
    file.lock(WHOLE_FILE, false);
  }

  /** The service has closed the file with the lease, so it would refuse a lock from the journal. */
  @Test
  void aLockOfADelegatedFileRightAfterALostLeaseExcludesOthers() {
    NodeHost holder = cluster.add(AMPLE_BYTES);
    NodeHost other = cluster.add(AMPLE_BYTES);
    // The thread that would return the directories at once is busy with a removed file.
    Runnable deliver = cluster.network.hold(call -> call.request().getOperation().hasDropped());
    open(holder.node(), makeFile(holder.node(), InodeId.ROOT)).close();
    other.files().unlink(InodeId.ROOT, NAME);
    cluster.awaitRenewals();
    InodeId file = makeFile(holder.node(), directory(holder.node()));
    try (OpenFile own = open(holder.node(), file)) {
      holder.files().sync();
      cutOffFromService(holder).run();
      cluster.await(
          () -> holder.node().membership().lostBeforeJoin() > 0, () -> "it has not joined");

      lock(own);

      deliver.run();
      try (OpenFile second = open(other.node(), file)) {
        assertThatThrownBy(() -> lock(second)).hasMessageContaining("EAGAIN");
      }
    }
  }

  /** The node takes the lock while it is cut off, and sends it after it has joined again. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @SuppressWarnings("MustBeClosedChecker") // closing is the subject
  void aLostLockThatTheJournalHasBroughtBackIsReleased(boolean byClosing) {
    NodeHost holder = cluster.add(AMPLE_BYTES);
    NodeHost other = cluster.add(AMPLE_BYTES);
    InodeId file = makeFile(holder.node(), directory(holder.node()));
    holder.files().sync();
    Runnable reconnect = cluster.network.drop(call -> call.from().equals(holder.name));
    OpenFile own = open(holder.node(), file);
    lock(own);
    try (OpenFile keepsItOpen = open(holder.node(), file)) {
      cluster.pass(Duration.ofSeconds(12));
      reconnect.run();
      cluster.pass(Duration.ofSeconds(10));
      assertThatThrownBy(() -> lock(own)).hasMessageContaining("was lost");

      if (byClosing) {
        own.close();
      } else {
        own.lock(new LockRequest(1, true, LockRequest.Kind.UNLOCK, 0, Long.MAX_VALUE, 1), false);
      }

      lock(open(other.node(), file));
      assertThatThrownBy(() -> lock(keepsItOpen)).hasMessageContaining("EAGAIN");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWriteThatWaitsForAQuotaAtItsOwnHostEndsWithItsLock(boolean append) {
    Program next = new Program(start(2).get(1));
    NodeHost home = cluster.nodes.get(0);
    var _ = cluster.operator().limitBytes(InodeId.ROOT, 1 << 20);
    InodeId file = makeFile(home.node(), InodeId.ROOT);
    try (OpenFile own = open(home.node(), file);
        OpenFile other = open(next.node, file)) {
      lock(own);
      Runnable reconnect = cluster.network.drop(call -> call.from().equals(home.name));
      Program writer = new Program(home.node());
      var failure =
          cluster.inBackground(() ->
              catchThrowableOfType(FsException.class, () -> writer.write(own, 0, 8, 1, append)));
      cluster.pass(Duration.ofSeconds(15));
      lock(other);

      reconnect.run();

      cluster.pass(Duration.ofSeconds(5));
      assertThat(next.read(other, 0, 8)).isEmpty();
      assertThat(cluster.join(failure)).hasMessageContaining("EIO");
    }
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  @SuppressWarnings("MustBeClosedChecker") // the lost host never closes
  void aChangeThatOutlastsItsCallersLeaseDoesNotAppearUnderTheNextLock(
      boolean killed, boolean nextIsHome) {
    NodeHost.Node home = start(3).get(0);
    InodeId file = makeFile(home, directory(home, "replicas", "3"));
    NodeHost lost = cluster.add(AMPLE_BYTES, "dirsync");
    Program next = new Program(nextIsHome ? home : start(1).get(0));
    try (OpenFile own = open(next.node, file)) {
      next.write(own, 0, 8, 1, true);
      assertThat(next.read(own, 0, 8)).containsExactly(1);
      lock(open(lost.node(), file));
      Region far =
          lost.node().core().home().regions().open(file, cluster.consensus.layoutOf(file), false);
      Runnable release = holdCallsToBackups();
      lost.process().execute(() -> far.truncate(0));
      cluster.pass(Duration.ofMillis(100));
      if (killed) {
        lost.kill();
      } else {
        var _ = cluster.network.isolate(lost.name);
      }

      own.lock(WHOLE_FILE, true);

      long[] first = next.read(own, 0, 8);
      release.run();
      cluster.pass(Duration.ofSeconds(3));
      assertThat(next.read(own, 0, 8)).isEmpty();
      assertThat(first).isEmpty();
    }
  }

  @Test
  void aChangeThatOutlastsTheLeaseOfItsOwnHostDoesNotAppearUnderTheNextLock() {
    Program next = new Program(start(3).get(1));
    NodeHost home = cluster.nodes.get(0);
    InodeId file = makeFile(home.node(), directory(home.node(), "replicas", "3"));
    try (OpenFile own = open(home.node(), file);
        OpenFile other = open(next.node, file)) {
      next.write(other, 0, 8, 1, true);
      lock(own);
      Runnable release = holdCallsToBackups();
      Runnable allowFailOver =
          cluster.network.drop(call -> call.request().getOperation().hasChangeLayout());
      var failure =
          cluster.inBackground(() ->
              catchThrowableOfType(
                  FsException.class, () -> new Program(home.node()).write(own, 0, 8, 2, true)));
      cluster.pass(Duration.ofMillis(100));
      cutOffFromService(home).run();
      cluster.pass(Duration.ofSeconds(3));
      cluster.scheduler.after(Duration.ofSeconds(3).toNanos(), allowFailOver);
      release.run();

      lock(other);

      long[] first = next.read(other, 0, 16);
      assertThat(cluster.join(failure)).hasMessageContaining("EIO");
      assertThat(next.read(other, 0, 16)).isEqualTo(first);
    }
  }

  private Runnable holdCallsToBackups() {
    return cluster.network.hold(call -> call.request().getHome().getCopy() != 0);
  }

  @Test
  @SuppressWarnings("MustBeClosedChecker") // the killed process never closes
  void theLockOfAKilledNodePassesOnOnlyAfterItsChangeHasEnded() {
    Program home = new Program(start(2).get(0));
    InodeId file = makeFile(home.node, directory(home.node, "replicas", "2"));
    NodeHost killed = cluster.add(AMPLE_BYTES, "dirsync");
    try (OpenFile own = open(home.node, file)) {
      home.write(own, 0, 8, 1, false);
      lock(open(killed.node(), file));
      Region far =
          killed.node().core().home().regions().open(file, cluster.consensus.layoutOf(file), false);
      Runnable release = holdCallsToBackups();
      killed.process().execute(() -> far.truncate(0));
      cluster.pass(Duration.ofMillis(100));
      killed.kill();
      cluster.startAgain(killed);

      lock(own);

      long[] first = home.read(own, 0, 8);
      release.run();
      cluster.pass(Duration.ofSeconds(1));
      assertThat(home.read(own, 0, 8)).isEqualTo(first);
    }
  }
}
