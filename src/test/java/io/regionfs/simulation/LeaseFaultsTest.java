package io.regionfs.simulation;

import static io.regionfs.base.model.InodeId.ROOT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.Files;
import io.regionfs.fs.OpenFile;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Queries without a barrier, and closes that travel in other commands, when calls are late. */
class LeaseFaultsTest {
  private final SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED);
  private final NodeHost maker = cluster.add(64 << 20, "dirsync");
  private final NodeHost other = cluster.add(64 << 20, "dirsync");

  LeaseFaultsTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private InodeId make(String name) {
    return new Files(maker.files()).make(ROOT, name, "text");
  }

  private InodeId fileWhoseCloseWaits() {
    make("first");
    InodeId file = make("second");
    assertThat(maker.metadata().attributes(file).atHome()).isTrue();
    return file;
  }

  private static boolean carriesCloses(Network.Call call) {
    return call.request().getOperation().hasCloses();
  }

  @Test
  void anAnswerWithoutABarrierDoesNotCountAfterTheLease() {
    Runnable deliver =
        cluster.network.holdReplies(
            call -> call.request().hasQuery() && call.request().getLeaseTerm() != 0);
    List<Network.Call> asked =
        cluster.network.record(call -> call.request().getQuery().hasLookup());
    var lookup =
        cluster.inBackground(
            () -> catchThrowable(() -> other.files().lookup(ROOT, Name.of("late"))) == null);
    cluster.pass(Duration.ofMillis(10));
    cluster.consensus.elect();
    maker.files().makeFile(ROOT, Name.of("late"), 0644, Program.CALLER);

    deliver.run();

    assertThat(cluster.join(lookup)).isTrue();
    assertThat(asked.getLast().request().getLeaseTerm()).isZero();
  }

  @Test
  void aLateCloseDoesNotUndoATimeThatAnotherHostHasSet() {
    InodeId file = fileWhoseCloseWaits();
    Runnable deliver = cluster.network.hold(LeaseFaultsTest::carriesCloses);
    var next = cluster.inBackground(() -> make("third"));
    cluster.pass(Duration.ofMillis(10));
    Instant time = Instant.parse("2001-02-03T04:05:06Z");
    other
        .files()
        .setAttributes(
            file,
            new AttributeChange(
                null, null, null, null, null, new AttributeChange.TimeChange(time)));

    deliver.run();
    cluster.join(next);
    maker.files().sync();

    assertThat(other.metadata().attributes(file))
        .matches(one -> !one.atHome() && one.size() == 4 && one.mtime().equals(time));
  }

  @Test
  void theCloseInAKilledProgramsCommandDoesNotEndTheNextWriteSession() {
    InodeId file = fileWhoseCloseWaits();
    Runnable deliver = cluster.network.hold(LeaseFaultsTest::carriesCloses);
    try (Workers program = new Workers(maker.process(), "program", 1)) {
      program.execute(
          () -> assertThat(catchThrowable(() -> make("third"))).hasMessageContaining("EINTR"));
      cluster.pass(Duration.ofMillis(10));
    }

    try (OpenFile open = maker.files().open(file, Program.O_RDWR, Program.CALLER)) {
      deliver.run();
      cluster.pass(Duration.ofSeconds(1));
      new Program(maker.node()).write(open, 0, 16, 1, false);
      assertThat(other.files().attributes(file).size()).isEqualTo(16);
    }
  }

  @Test
  void aCreateWhoseFileWasRemovedAfterTheLeaseDoesNotReportAMissingDirectory() {
    Runnable deliver =
        cluster.network.holdReplies(call -> call.request().getOperation().hasCreate());
    var failure = cluster.inBackground(() -> catchThrowable(() -> make("late")));
    Runnable heal =
        cluster.network.drop(
            call -> call.from().equals(maker.name) && call.request().hasMembership());
    cluster.awaitLeaseEnd(maker);
    other.files().unlink(ROOT, Name.of("late"));
    heal.run();
    cluster.awaitRenewals();

    deliver.run();

    assertThat(cluster.join(failure)).hasMessageContaining("ESTALE");
  }
}
