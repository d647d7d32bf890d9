package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.store.AppendLock;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A file gets another home during an append, or its home is busy. */
class AppendFaultsTest extends WorstMoments {
  @Test
  void anAppendToAStripedFileWaitsWhileTheFirstPartIsHandedOver() throws InterruptedException {
    NodeHost.Node first = start(2).get(0);
    InodeId file = makeFile(first, directory(first, "stripe", "2x64K"));
    Program writer = new Program(start(1).get(0));
    NodeHost target = cluster.add(AMPLE_BYTES, "dirsync");
    NodeId home = cluster.consensus.layoutOf(file).home();
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      Predicate<Network.Call> handOver = call -> promotes(call, target);
      List<Network.Call> sent = cluster.network.record(handOver);
      Runnable deliver = cluster.network.hold(handOver);
      var appended =
          cluster.runInBackground(() -> {
            cluster.eventually(() -> assertThat(sent).isNotEmpty());
            cluster.scheduler.after(Duration.ofSeconds(3).toNanos(), deliver);
            writer.write(open, 0, 8, 2, true);
          });

      var _ = cluster.operator().move(file, home, target.name);

      assertThat(cluster.join(appended)).isTrue();
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anAppendThatANewHomeHasPassedOnIsNotRepeatedAtTheNextHome(boolean idIsLost) {
    try (HalfReplicatedAppend append = new HalfReplicatedAppend()) {
      Runnable ask = cluster.network.drop(atHome(HomeCall::hasFindAppend));
      List<Network.Call> refills = cluster.network.record(atHome(HomeCall::hasTruncate));
      Runnable refill = cluster.network.drop(atHome(HomeCall::hasTruncate));
      if (idIsLost) {
        append.ahead.kill();
        cluster.startAgain(append.ahead);
      }
      append.awaitFailOver();
      cluster.await(() -> !refills.isEmpty(), () -> "the backup is not adopted");

      append.ahead.kill();
      refill.run();
      ask.run();

      assertThat(cluster.join(append.acknowledged)).isEqualTo(!idIsLost);
      assertThat(append.readFile()).containsExactly(1, 2);
    }
  }

  /** The home's process grows older meanwhile, and so seems to have seen the append begin. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anAppendIsNotRepeatedIfTheQuestionAboutItIsLate(boolean onItsWay) {
    try (HalfReplicatedAppend append = new HalfReplicatedAppend()) {
      Predicate<Network.Call> question =
          atHome(HomeCall::hasFindAppend).and(call -> call.to().equals(append.ahead.name));
      List<Network.Call> asked = cluster.network.record(question);
      Runnable ask = onItsWay ? cluster.network.hold(question) : refuseAsBusy(question);
      append.ahead.kill();
      cluster.startAgain(append.ahead);
      append.awaitFailOver();
      cluster.await(() -> !asked.isEmpty(), () -> "the new home is not asked");
      cluster.pass(Duration.ofMillis(onItsWay ? 1900 : 5000));
      ask.run();

      assertThat(cluster.join(append.acknowledged)).isFalse();
      assertThat(append.readFile()).containsExactly(1, 2);
    }
  }

  @Test
  void anAppendThatNeverLeftForALostHomeOutlastsARestartOfTheNextHome() {
    NodeHost.Node first = start(2).get(0);
    InodeId file = makeFile(first, directory(first, "replicas", "2"));
    NodeHost second = cluster.nodes.get(1);
    Program writer = new Program(start(1).get(0));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      cluster.nodes.get(0).kill();
      cluster.pass(Duration.ofSeconds(1));
      Predicate<Network.Call> question =
          atHome(HomeCall::hasFindAppend).and(call -> call.to().equals(second.name));
      List<Network.Call> asked = cluster.network.record(question);
      Runnable deliver = cluster.network.drop(question.or(atHome(HomeCall::hasMakeCopy)));
      CompletableFuture<Boolean> acknowledged =
          cluster.inBackground(() -> appendSecond(writer, open));
      cluster.await(() -> !asked.isEmpty(), () -> "the new home is not asked");

      second.kill();
      cluster.startAgain(second);
      deliver.run();

      assertThat(cluster.join(acknowledged)).isTrue();
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
    }
  }

  private Runnable refuseAsBusy(Predicate<Network.Call> which) {
    return cluster.network.intercept((call, responder, next) -> {
      if (which.test(call)) {
        responder.reply(Reply.newBuilder().setErrno(Errno.EAGAIN.code()).build());
      } else {
        next.handle(call.request(), responder);
      }
    });
  }

  @Test
  void aNewHomeAcknowledgesAnInheritedAppendOnlyWhenItsBackupHasIt() {
    try (HalfReplicatedAppend append = new HalfReplicatedAppend()) {
      Runnable adopt = cluster.network.drop(atHome(HomeCall::hasAdoptCopy));
      List<Network.Call> questions =
          cluster.network.record(
              atHome(HomeCall::hasFindAppend).and(call -> call.to().equals(append.ahead.name)));
      append.awaitFailOver();
      cluster.await(() -> !questions.isEmpty(), () -> "the new home is not asked");
      cluster.pass(Duration.ofMillis(500));

      append.ahead.kill();
      adopt.run();

      assertThat(cluster.join(append.acknowledged)).isTrue();
      assertThat(append.readFile()).containsExactly(1, 2);
    }
  }

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true"})
  void anAppendThatWasTruncatedIsNotRepeatedAfterTwoFailOvers(
      boolean cutAtSecond, boolean cutAtThird) {
    NodeHost.Node home = start(3).get(0);
    InodeId file = makeFile(home, directory(home, "replicas", "3"));
    Program writer = new Program(start(1).get(0));
    NodeHost first = cluster.nodes.get(0);
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      cluster.pass(Duration.ofSeconds(5)); // all nodes are older than the append, by any clock
      List<NodeId> backups = cluster.consensus.layoutOf(file).part(0).inSync();
      NodeHost second = cluster.host(backups.get(cutAtSecond ? 0 : 1));
      NodeHost third = cluster.host(backups.get(cutAtSecond ? 1 : 0));
      Runnable answer = loseAnswers(atHome(call -> call.hasAppend() && call.getCopy() == 0));
      List<Network.Call> replicated = cluster.network.record(atHome(HomeCall::hasAppendAt));
      var acknowledged = cluster.inBackground(() -> appendSecond(writer, open));
      cluster.pass(Duration.ofMillis(100));
      assertThat(replicated).hasSize(2);
      Runnable ask = cluster.network.drop(atHome(HomeCall::hasFindAppend));
      Runnable deliver =
          cluster.network.drop(
              atHome(HomeCall::hasTruncate)
                  .and(call -> call.to().equals(second.name) ? !cutAtSecond : !cutAtThird));
      first.process().execute(() -> truncate(home, file, 8));
      cluster.pass(Duration.ofMillis(100));

      first.kill();
      deliver.run();
      answer.run();
      Runnable allowThird = cluster.network.hold(call -> promotes(call, third));
      List<Network.Call> refills = cluster.network.record(atHome(HomeCall::hasTruncate));
      Runnable refill = cluster.network.drop(atHome(HomeCall::hasTruncate));
      awaitHome(file, second);
      allowThird.run();
      cluster.await(() -> !refills.isEmpty(), () -> "the backup is not adopted");
      second.kill();
      refill.run();
      ask.run();

      assertThat(cluster.join(acknowledged)).isTrue();
      assertThat(writer.read(open, 0, 32))
          .isEqualTo(cutAtSecond ? new long[] {1} : new long[] {1, 2});
    }
  }

  private Runnable loseAnswers(Predicate<Network.Call> which) {
    return cluster.network.intercept((call, responder, next) ->
        next.handle(call.request(), which.test(call) ? reply -> {} : responder));
  }

  private void awaitHome(InodeId file, NodeHost host) {
    cluster.await(
        () -> cluster.consensus.layoutOf(file).home().equals(host.id()),
        () -> "the file does not fail over");
  }

  /** False after EIO. */
  private static boolean appendSecond(Program writer, OpenFile open) {
    try {
      writer.write(open, 0, 8, 2, true);
      return true;
    } catch (FsException e) {
      assertThat(e.errno()).isEqualTo(Errno.EIO);
      return false;
    }
  }

  private static Predicate<Network.Call> atHome(Predicate<HomeCall> which) {
    return call -> which.test(call.request().getHome());
  }

  /** The home is killed when the second record of a file has reached one of two backups. */
  private final class HalfReplicatedAppend implements AutoCloseable {
    final NodeHost ahead;

    /** False after EIO. */
    final CompletableFuture<Boolean> acknowledged;

    private final InodeId file;
    private final Program writer;
    private final OpenFile open;
    private final Runnable allowOtherBackup;

    HalfReplicatedAppend() {
      NodeHost.Node home = start(3).get(0);
      file = makeFile(home, directory(home, "replicas", "3"));
      writer = new Program(start(1).get(0));
      open = open(writer.node, file);
      writer.write(open, 0, 8, 1, true);
      cluster.pass(Duration.ofSeconds(5)); // all nodes are older than the append, by any clock
      List<NodeId> backups = cluster.consensus.layoutOf(file).part(0).inSync();
      ahead = cluster.host(backups.get(0));
      NodeHost behind = cluster.host(backups.get(1));
      List<Network.Call> sent = cluster.network.record(atHome(HomeCall::hasAppendAt));
      Runnable deliver =
          cluster.network.drop(
              atHome(HomeCall::hasAppendAt).and(call -> call.to().equals(behind.name)));
      acknowledged = cluster.inBackground(() -> appendSecond(writer, open));
      cluster.await(() -> sent.size() > 1, () -> "the backups are not called");
      cluster.nodes.get(0).kill();
      deliver.run();
      allowOtherBackup = cluster.network.hold(call -> promotes(call, behind));
    }

    void awaitFailOver() {
      awaitHome(file, ahead);
      allowOtherBackup.run();
    }

    long[] readFile() {
      return writer.read(open, 0, 32);
    }

    @Override
    public void close() {
      open.close();
    }
  }

  /** The clocks may have drifted apart by more than the home's age when the append began. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anAppendToAYoungHomeOutlastsItsSlowRestart(boolean striped) {
    Program writer = new Program(start(1).get(0));
    NodeHost young = cluster.add(AMPLE_BYTES, "dirsync");
    InodeId top = striped ? directory(young.node(), "stripe", "2x64K") : InodeId.ROOT;
    InodeId file = makeFile(young.node(), top);
    assertThat(cluster.consensus.layoutOf(file).home()).isEqualTo(young.id());
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      Runnable deliver =
          cluster.network.drop(atHome(call -> call.hasAppend() || call.hasCommitAppend()));
      var acknowledged = cluster.inBackground(() -> appendSecond(writer, open));
      cluster.pass(Duration.ofMillis(100));
      young.kill();
      Runnable endNotices = young.announceSuccessor();
      deliver.run();
      cluster.pass(Duration.ofSeconds(50));
      endNotices.run();
      cluster.startAgain(young);

      assertThat(cluster.join(acknowledged)).isTrue();
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
    }
  }

  /** The former home has refused the append at once, so the new one need not remember it. */
  @ParameterizedTest
  @CsvSource({"true, 8", "false, 8", "false, 100000"})
  void anAppendUnderALayoutFromBeforeAMoveSurvivesAKillOfTheNewHome(boolean local, int bytes)
      throws InterruptedException {
    List<NodeHost.Node> nodes = start(3);
    NodeHost target = cluster.nodes.get(2);
    InodeId file = makeFile(nodes.get(0), InodeId.ROOT);
    Program writer = new Program(nodes.get(local ? 0 : 1));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      var _ = cluster.operator().move(file, cluster.nodes.get(0).id(), target.name);
      Predicate<Network.Call> first =
          atHome(call -> call.getInode() == file.value())
              .and(call -> call.to().equals(target.name));
      List<Network.Call> sent = cluster.network.record(first);
      Runnable deliver = cluster.network.drop(first);
      var appended = cluster.runInBackground(() -> writer.write(open, 0, bytes, 2, true));
      cluster.await(() -> !sent.isEmpty(), () -> "the new home is not called");
      target.kill();
      deliver.run();
      cluster.startAgain(target);

      assertThat(cluster.join(appended)).isTrue();
      assertThat(open.stat().size()).isEqualTo(8 + bytes);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {8, 100_000})
  void anUnansweredAppendIsNotMadeAgainAfterItsFormerHomeHasRefusedIt(int bytes)
      throws InterruptedException {
    List<NodeHost.Node> nodes = start(3);
    InodeId file = makeFile(nodes.get(0), InodeId.ROOT);
    Program writer = new Program(nodes.get(1));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      Runnable answer =
          loseAnswers(
              atHome(call -> call.hasAppend() || call.hasStore())
                  .and(call -> call.from().equals(cluster.nodes.get(1).name)));
      var appended = cluster.runInBackground(() -> writer.write(open, 0, bytes, 2, true));
      cluster.pass(Duration.ofMillis(500));
      var _ = cluster.operator().move(file, cluster.nodes.get(0).id(), cluster.nodes.get(2).name);
      assertThat(appended).isNotDone();
      answer.run();

      assertThat(cluster.join(appended)).isTrue();
      assertThat(open.stat().size()).isEqualTo(8 + bytes);
    }
  }

  @Test
  void aWaitingAppendFollowsAMoveToAHostThatHasJustStarted() throws InterruptedException {
    List<NodeHost.Node> nodes = start(2);
    InodeId file = makeFile(nodes.get(0), InodeId.ROOT);
    Program writer = new Program(nodes.get(1));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      Runnable deliver = cluster.network.drop(call -> call.request().getHome().hasAppend());
      var appending = cluster.runInBackground(() -> writer.write(open, 0, 8, 2, true));
      cluster.pass(Duration.ofSeconds(1));
      NodeHost fresh = cluster.add(AMPLE_BYTES, "dirsync");
      var _ = cluster.operator().move(file, cluster.nodes.get(0).id(), fresh.name);
      deliver.run();
      cluster.join(appending);
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
    }
  }

  @Test
  void anAppendThatNeverHadTheTurnIsNotInDoubtAfterARestartAndAMove() throws InterruptedException {
    NodeHost.Node first = start(2).get(0);
    InodeId file = makeFile(first, directory(first, "stripe", "2x64K"));
    Program writer = new Program(start(1).get(0));
    NodeHost target = cluster.add(AMPLE_BYTES, "dirsync");
    NodeHost home = cluster.host(cluster.consensus.layoutOf(file).home());
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      Runnable deliver = cluster.network.drop(atHome(HomeCall::hasReserveAppend));
      var acknowledged = cluster.inBackground(() -> appendSecond(writer, open));
      cluster.pass(Duration.ofSeconds(1));
      home.kill();
      cluster.startAgain(home);
      var _ = cluster.operator().move(file, home.id(), target.name);
      deliver.run();

      assertThat(cluster.join(acknowledged)).isTrue();
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
    }
  }

  @ParameterizedTest
  @CsvSource({"true, false", "false, false", "true, true"})
  void aHomeThatKeepsAppendingLetsAWaitingHostInUnlessItFallsSilent(
      boolean striped, boolean fallsSilent) {
    NodeHost.Node first = start(4).get(0);
    InodeId top = directory(first, "replicas", "2");
    if (striped) {
      Programs.setAttribute(first, top, "stripe", "2x64K");
    }
    InodeId file = makeFile(first, top);
    Program busy = new Program(cluster.host(cluster.consensus.layoutOf(file).home()).node());
    Program writer = new Program(start(1).get(0));
    try (OpenFile local = open(busy.node, file);
        OpenFile remote = open(writer.node, file)) {
      busy.write(local, 0, 8, 1, true);
      Runnable speedUp =
          cluster.network.intercept((call, responder, next) ->
              cluster.scheduler.after(
                  call.request().getHome().getCopy() == 0 ? 0 : 200_000_000,
                  () -> next.handle(call.request(), responder)));
      var appending =
          cluster.runInBackground(() -> {
            for (int i = 0; i < 50; i++) {
              busy.write(local, 0, 8, 1, true);
            }
          });
      cluster.pass(Duration.ofSeconds(1));
      var acknowledged = cluster.inBackground(() -> appendSecond(writer, remote));
      cluster.pass(Duration.ofMillis(1800));
      Runnable deliver =
          cluster.network.drop(atHome(call -> fallsSilent && call.hasReserveAppend()));
      assertThat(cluster.join(appending)).isTrue();
      deliver.run();
      speedUp.run();

      assertThat(cluster.join(acknowledged)).isTrue();
      assertThat(writer.read(remote, 0, 1024)).hasSize(52).containsOnlyOnce(2);
      assertThat(writer.read(remote, fallsSilent ? 51 * 8 : 0, 25 * 8)).contains(2);
    }
  }

  /** The patient call asks rarely, so a free turn is always taken before it comes again. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWaitingAppendKeepsItsPlaceAmongOthersOfItsHost(boolean striped) {
    NodeHost.Node first = start(4).get(0);
    InodeId top = directory(first, "replicas", "2");
    if (striped) {
      Programs.setAttribute(first, top, "stripe", "2x64K");
    }
    InodeId file = makeFile(first, top);
    Program home = new Program(cluster.host(cluster.consensus.layoutOf(file).home()).node());
    Program writer = new Program(start(1).get(0));
    try (OpenFile local = open(home.node, file);
        OpenFile remote = open(writer.node, file)) {
      writer.write(remote, 0, 8, 1, true);
      Set<Thread> patient = new HashSet<>();
      Runnable speedUp =
          cluster.network.intercept((call, responder, next) -> {
            long millis = call.request().getHome().getCopy() != 0 ? 200 : 0;
            cluster.scheduler.after(
                Duration.ofMillis(patient.contains(Thread.currentThread()) ? 300 : millis)
                    .toNanos(),
                () -> next.handle(call.request(), responder));
          });
      List<CompletableFuture<Boolean>> busy =
          List.of(appendOften(home, local), appendOften(writer, remote));
      cluster.pass(Duration.ofSeconds(1));
      var acknowledged =
          cluster.inBackground(() -> {
            patient.add(Thread.currentThread());
            return appendSecond(writer, remote);
          });
      cluster.pass(Duration.ofSeconds(5));

      assertThat(acknowledged).isCompletedWithValue(true);
      speedUp.run();
      busy.forEach(appending -> assertThat(cluster.join(appending)).isTrue());
    }
  }

  /** The append begins again after a fence, and asks for another kind of turn after new copies. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWaitingAppendKeepsItsPlaceWhenTheLayoutChanges(boolean fenced) {
    NodeHost.Node first = start(4).get(0);
    InodeId file = makeFile(first, directory(first, "stripe", "2x64K"));
    NodeHost home = cluster.host(cluster.consensus.layoutOf(file).home());
    Program writer = new Program(start(1).get(0));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      LentRegion region = home.node().core().lent().find(file);
      AppendLock turn = region.appendTurn();
      AppendLock.Waiter other = new AppendLock.Waiter(home.id(), 1, 0);
      assertThat(turn.tryEnter(other)).isTrue();
      var acknowledged = cluster.inBackground(() -> appendSecond(writer, open));
      cluster.pass(Duration.ofSeconds(3));
      if (fenced) {
        Layout layout = cluster.consensus.layoutOf(file);
        Layout next = home.node().metadata().changeLayout(file, layout, home.id(), false).layout();
        region.layoutFence().ensure(next.version());
      } else {
        Programs.setAttribute(first, file, "replicas", "2");
      }
      cluster.pass(Duration.ofMillis(1500));

      turn.leave();

      assertThat(turn.tryEnter(other)).as("a newcomer gets the turn").isFalse();
      assertThat(cluster.join(acknowledged)).isTrue();
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
    }
  }

  @Test
  void aWaitingAppendKeepsItsPlaceAlthoughItCannotAskForAWhile() {
    NodeHost.Node first = start(2).get(0);
    InodeId file = makeFile(first, directory(first, "stripe", "2x64K"));
    NodeHost home = cluster.host(cluster.consensus.layoutOf(file).home());
    Program writer = new Program(start(1).get(0));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      LentRegion region = home.node().core().lent().find(file);
      AppendLock turn = region.appendTurn();
      AppendLock.Waiter other = new AppendLock.Waiter(home.id(), 1, 0);
      assertThat(turn.tryEnter(other)).isTrue();
      var acknowledged = cluster.inBackground(() -> appendSecond(writer, open));
      cluster.pass(Duration.ofSeconds(3));
      Runnable ask = refuseAsBusy(atHome(HomeCall::hasReserveAppend));
      cluster.pass(Duration.ofMillis(1500));
      Layout layout = cluster.consensus.layoutOf(file);
      Layout next = home.node().metadata().changeLayout(file, layout, home.id(), false).layout();
      region.layoutFence().ensure(next.version());
      ask.run();
      cluster.pass(Duration.ofMillis(1500));

      turn.leave();

      assertThat(turn.tryEnter(other)).as("a newcomer gets the turn").isFalse();
      assertThat(cluster.join(acknowledged)).isTrue();
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
    }
  }

  @Test
  void aWriteEndsAlthoughEachOfItsCallsWaitsLongerThanUsualAtTheHome() {
    NodeHost.Node first = start(2).get(0);
    InodeId file = makeFile(first, directory(first, "replicas", "2"));
    Program writer = new Program(start(1).get(0));
    try (OpenFile open = open(writer.node, file)) {
      Predicate<Network.Call> store =
          atHome(HomeCall::hasStore).and(call -> call.from().equals(writer.node.toString()));
      Runnable hurry =
          cluster.network.intercept((call, responder, next) ->
              cluster.scheduler.after(
                  store.test(call) ? Duration.ofSeconds(3).toNanos() : 0,
                  () -> next.handle(call.request(), responder)));

      var written = cluster.runInBackground(() -> writer.write(open, 0, 8, 1, false));
      cluster.pass(Duration.ofSeconds(8));

      assertThat(written).isCompletedWithValue(true);
      hurry.run();
    }
  }

  private CompletableFuture<Boolean> appendOften(Program program, OpenFile open) {
    return cluster.runInBackground(() -> {
      for (int i = 0; i < 50; i++) {
        program.write(open, 0, 8, 1, true);
      }
    });
  }
}
