package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.Region;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writes and truncations meet earlier attempts that are still in progress. */
class RepeatedWritesTest extends WorstMoments {
  /** One of these writes is the one with which the host takes a write lease. */
  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 5, 6, 7})
  void aWriteToStripesWithCopiesSurvivesAnEarlierTruncationByAnotherHost(int writesBefore) {
    List<NodeHost.Node> nodes = start(4);
    InodeId file =
        makeFile(nodes.get(0), directory(nodes.get(0), "replicas", "2", "stripe", "2x64K"));
    Program writer = new Program(nodes.get(3));
    try (OpenFile open = open(writer.node, file)) {
      for (int i = 0; i < writesBefore; i++) {
        writer.write(open, 0, 8, 1, false);
      }
      var _ =
          nodes
              .get(0)
              .files()
              .setAttributes(file, new AttributeChange(null, null, null, 0L, null, null));
      writer.write(open, 0, 8, 2, false);
      assertThat(writer.read(open, 0, 8)).containsExactly(2);
    }
  }

  /** Else the first attempt can be carried out after the second, and after other hosts' writes. */
  @Test
  void aWriteIsNotRepeatedWhileTheHomeStillWorksOnItsFirstAttempt() {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    NodeHost home = cluster.nodes.get(0);
    InodeId file = makeFile(home.node(), directory(home.node(), "replicas", "2"));
    Program writer = new Program(cluster.add(AMPLE_BYTES, "dirsync").node());
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, false);
      List<Network.Call> attempts =
          cluster.network.record(call ->
              call.request().getHome().hasStore() && call.request().getHome().getCopy() == 0);
      Runnable release = cluster.network.hold(call -> call.request().getHome().getCopy() != 0);
      var write = cluster.runInBackground(() -> writer.write(open, 512 << 10, 8, 2, false));
      cluster.pass(Duration.ofMillis(2700)); // the writer waits for 2 s, and the home for 3 s

      assertThat(attempts).hasSize(1);
      release.run();
      var _ = cluster.join(write);
      assertThat(attempts).hasSize(2);
      assertThat(writer.read(open, 512 << 10, 8)).containsExactly(2);
    }
  }

  @Test
  void anAppendIsNotMadeTwiceIfTheQuestionAboutItWaitsForARestartedHome() {
    NodeHost.Node first = start(2).get(0);
    InodeId file = makeFile(first, directory(first, "replicas", "2"));
    NodeHost second = cluster.nodes.get(1);
    Program writer = new Program(start(1).get(0));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      var _ = cluster.network.cut(cluster.nodes.get(0).name, cluster.nodes.get(2).name);
      Predicate<Network.Call> question =
          call -> call.to().equals(second.name) && call.request().getHome().hasFindAppend();
      List<Network.Call> asked = cluster.network.record(question);
      // A new backup would keep the append's id over the restart.
      Runnable deliver =
          cluster.network.drop(question.or(call -> call.request().getHome().hasMakeCopy()));
      CompletableFuture<FsException> failure =
          cluster.inBackground(() ->
              catchThrowableOfType(FsException.class, () -> writer.write(open, 0, 8, 2, true)));
      cluster.eventually(() -> assertThat(first.files().attributes(file).size()).isEqualTo(16));
      cluster.nodes.get(0).kill();
      cluster.await(() -> !asked.isEmpty(), () -> "the new home is not asked");
      second.kill();
      cluster.startAgain(second);
      cluster.pass(Duration.ofSeconds(30));
      deliver.run();
      cluster.await(failure::isDone, () -> "the append hangs");
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
      assertThat(cluster.join(failure)).hasMessageContaining("not known whether");
    }
  }

  @Test
  void aTruncationIsHeldBackWhileTheHomeWorksOnAWriteOfTheNodesKilledProcess() {
    NodeHost.Node home = start(2).get(0);
    InodeId file = makeFile(home, directory(home, "replicas", "2"));
    NodeHost writer = cluster.add(AMPLE_BYTES, "dirsync");
    Program killed = new Program(writer.node());
    OpenFile open = open(killed.node, file);
    killed.write(open, 0, 8, 1, false);
    Runnable release = cluster.network.hold(call -> call.request().getHome().getCopy() != 0);
    writer.process().execute(() -> killed.write(open, 512 << 10, 8, 2, false));
    cluster.pass(Duration.ofMillis(100));
    writer.kill();
    writer.start();
    cluster.await(writer::isUp, () -> "the node does not start");
    List<Network.Call> attempts =
        cluster.network.record(call -> call.request().getHome().hasTruncate());
    try (Region region =
        writer.node().core().home().regions().open(file, cluster.consensus.layoutOf(file), false)) {
      var cut = cluster.runInBackground(() -> region.truncate(8));
      cluster.pass(Duration.ofMillis(500));
      assertThat(attempts).as("refused, and not queued beside the write").hasSizeGreaterThan(1);
      release.run();
      var _ = cluster.join(cut);
      assertThat(region.stat().size()).isEqualTo(8);
    }
  }

  @Test
  @SuppressWarnings("MustBeClosedChecker") // the killed process never closes
  void aChangeIsDroppedIfItsConnectionEndsWhileItWaitsForAnother() {
    Program home = new Program(start(2).get(0));
    InodeId file = makeFile(home.node, directory(home.node, "replicas", "2"));
    NodeHost killed = cluster.add(AMPLE_BYTES, "dirsync");
    Region far =
        killed.node().core().home().regions().open(file, cluster.consensus.layoutOf(file), false);
    try (OpenFile own = open(home.node, file)) {
      home.write(own, 0, 8, 1, false);
      Runnable release = cluster.network.hold(call -> call.request().getHome().getCopy() != 0);
      home.node.process().execute(() -> home.write(own, 8 << 20, 8, 2, false));
      cluster.pass(Duration.ofMillis(100));
      killed.process().execute(() -> far.truncate(0));
      cluster.pass(Duration.ofMillis(100));
      killed.kill();
      cluster.pass(Duration.ofMillis(100));
      release.run();
      cluster.pass(Duration.ofSeconds(1));

      assertThat(home.read(own, 0, 8)).containsExactly(1);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {8, 32 << 10})
  @SuppressWarnings("MustBeClosedChecker") // the killed process never closes
  void aRestartedBackupDoesNotMakeAnAppendAgain(int length) {
    Program home = new Program(start(2).get(0));
    NodeHost primary = cluster.nodes.get(0);
    NodeHost backup = cluster.nodes.get(1);
    InodeId file = makeFile(home.node, directory(home.node, "replicas", "2"));
    OpenFile own = open(home.node, file);
    Predicate<Network.Call> append =
        call -> call.request().getHome().hasAppend() || call.request().getHome().hasStore();
    Runnable release = cluster.network.hold(append);
    primary.process().execute(() -> home.write(own, 0, length, 1, true));
    cluster.pass(Duration.ofMillis(50));
    Runnable answer = cluster.network.cut(backup.name, primary.name);
    release.run();
    cluster.pass(Duration.ofMillis(50));
    backup.kill();
    cluster.startAgain(backup);
    // The service never hears that the backup is given up.
    var _ =
        cluster.network.drop(
            call -> call.from().equals(primary.name) && call.request().hasOperation());
    List<Network.Call> repeated = cluster.network.record(append);
    answer.run();
    cluster.await(() -> !repeated.isEmpty(), () -> "the append is not repeated");
    cluster.pass(Duration.ofMillis(50));
    primary.kill();
    cluster.pass(Duration.ofSeconds(20));
    assertThat(backup.node().files().attributes(file).size()).isEqualTo(length);
  }
}
