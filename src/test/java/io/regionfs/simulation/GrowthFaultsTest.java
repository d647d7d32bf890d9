package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class GrowthFaultsTest extends WorstMoments {
  private static final int HOME_BYTES = 1 << 20;
  private static final int PAGE = 4096;

  private boolean struck;

  @Test
  void aFullClusterRefusesAWriteWithoutLookingForHoles() {
    NodeHost.Node home = cluster.add(HOME_BYTES, "dirsync").node();
    Program writer = new Program(cluster.add(HOME_BYTES, "dirsync").node());
    try (OpenFile open = open(writer.node, makeFile(home, InodeId.ROOT))) {
      for (int page = 0; page < 40; page += 2) {
        writer.write(open, (long) page * PAGE, PAGE, 1, false);
      }
      fill(home, "at the home", HOME_BYTES - 20 * PAGE);
      fill(writer.node, "at the writer", HOME_BYTES);
      var seeks = cluster.network.record(call -> call.request().getHome().hasSeek());

      assertThatThrownBy(() -> writer.write(open, HOME_BYTES / 2, 16 * PAGE, 2, false))
          .isInstanceOfSatisfying(
              FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));

      assertThat(seeks).isEmpty();
    }
  }

  static Stream<Arguments> cuts() {
    return Stream.of(1, 2)
        .flatMap(copies ->
            IntStream.rangeClosed(1, 8)
                .boxed()
                .flatMap(
                    call -> Stream.of(false, true).map(own -> Arguments.of(copies, call, own))));
  }

  @ParameterizedTest
  @MethodSource("cuts")
  void aFullHomeThatIsCutOffIsNoFullCluster(int copies, int atCall, boolean writesAtHome) {
    NodeHost home = cluster.add(HOME_BYTES, "dirsync");
    NodeHost.Node other = start(3).get(0);
    Program writer = new Program(writesAtHome ? home.node() : other);
    InodeId file = makeFile(home.node(), directory(home.node(), "replicas", "" + copies));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, PAGE, 1, true);
      fill(home.node());
      strikeAt(
          atCall,
          () ->
              cluster.scheduler.after(
                  Duration.ofSeconds(15).toNanos(), cluster.network.isolate(home.name)));

      try {
        writer.write(open, 0, PAGE, 2, true);
      } catch (FsException e) {
        assertThat(e.errno()).as("%s", Arrays.toString(e.getSuppressed())).isEqualTo(Errno.EIO);
        assertThat(copies).as("with a backup it fails over").isOne();
        return;
      } finally {
        assertThat(struck).as("cut off during the write").isTrue();
      }

      assertThat(writer.read(open, 0, 3 * PAGE)).hasSize(2 * PAGE / Long.BYTES).endsWith(2);
    }
  }

  static IntStream calls() {
    return IntStream.rangeClosed(1, 30);
  }

  @ParameterizedTest
  @MethodSource("calls")
  void aFullHomeThatRestartsUnderTwoWritersIsNoFullCluster(int atCall) {
    NodeHost home = cluster.add(HOME_BYTES, "dirsync");
    List<NodeHost.Node> others = start(3);
    InodeId file = makeFile(home.node(), directory(home.node(), "replicas", "2"));
    Program one = new Program(others.get(0));
    Program two = new Program(others.get(1));
    try (OpenFile first = open(one.node, file);
        OpenFile second = open(two.node, file)) {
      one.write(first, 0, PAGE, 1, true);
      fill(home.node());
      strikeAt(
          atCall,
          () -> {
            var _ =
                cluster.runInBackground(() -> {
                  home.kill();
                  cluster.pass(Duration.ofSeconds(7));
                  cluster.startAgain(home);
                });
          });

      cluster.inParallel(
          List.of(
              () -> one.write(first, PAGE, PAGE, 2, false),
              () -> two.write(second, 2 * PAGE, PAGE, 2, false)));

      assertThat(struck).isTrue();
      assertThat(one.read(first, 0, 4 * PAGE)).hasSize(3 * PAGE / Long.BYTES).endsWith(2);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aRefusedAppendIsNotInDoubtWhenItsFullHomeRestarts(int copies) {
    NodeHost home = cluster.add(HOME_BYTES, "dirsync");
    Program writer = new Program(start(3).get(0));
    InodeId file = makeFile(home.node(), directory(home.node(), "replicas", "" + copies));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, PAGE, 1, true);
      fill(home.node());
      Runnable move = cluster.network.hold(call -> call.request().getHome().hasTakeOver());
      var append = cluster.runInBackground(() -> writer.write(open, 0, PAGE, 2, true));
      cluster.pass(Duration.ofMillis(100));
      assertThat(append).isNotDone();

      home.kill();
      cluster.startAgain(home);
      move.run();

      assertThat(cluster.join(append)).isTrue();
      assertThat(writer.read(open, 0, 3 * PAGE)).hasSize(2 * PAGE / Long.BYTES).endsWith(2);
    }
  }

  /** A move marks the slot as passthrough does, which would end a spill-over with ENOSPC. */
  @Test
  void theFenceOfASpillOverWaitsForAChangeOfTheHome() {
    NodeHost.Node node = start(2).get(0);
    NodeHost home = cluster.nodes.get(0);
    InodeId file = makeFile(node, directory(node, "replicas", "2"));
    try (OpenFile open = open(node, file)) {
      new Program(node).write(open, 0, PAGE, 1, true);
      Runnable commit =
          cluster.network.hold(call -> call.request().getOperation().hasChangeLayout());
      var move =
          cluster.runInBackground(
              () -> node.core().home().regions().move(file, home.id(), cluster.nodes.get(1).id()));
      cluster.await(() -> home.lent().find(file).slot().isDirect(), () -> "it does not move");
      long next = cluster.consensus.layoutOf(file).version() + 1;

      assertThatThrownBy(() -> home.lent().fence(file, home.id(), next))
          .hasMessageContaining("EAGAIN");

      commit.run();
      assertThat(cluster.join(move)).isTrue();
    }
  }

  /** The list of nodes still shows the first home as full. */
  @Test
  void aFileSpillsOverToTheHostThatItHasJustLeft() {
    Program writer = new Program(cluster.add(4 * HOME_BYTES, "dirsync").node());
    cluster.addAll(1, 6 * HOME_BYTES);
    InodeId file = makeFile(writer.node, directory(writer.node));
    try (OpenFile open = open(writer.node, file)) {
      for (int i = 1; i <= 7; i++) {
        writer.write(open, 0, HOME_BYTES, i, true);
        if (i == 4) {
          cluster.awaitRenewals();
        }
      }

      assertThat(writer.read(open, 7 * HOME_BYTES - 8, PAGE)).containsExactly(7);
    }
  }

  /** The only host with room is in the layout already, for the first writer's move. */
  @Test
  void aSecondWriterWaitsForTheMoveOfAReplicatedFile() {
    int bytes = 20 * HOME_BYTES;
    NodeHost.Node home = cluster.add(bytes, "dirsync").node();
    Program one = new Program(home);
    Program two = new Program(cluster.add(bytes + 16 * PAGE, "dirsync").node());
    InodeId file = makeFile(home, directory(home, "replicas", "2"));
    try (OpenFile first = open(one.node, file);
        OpenFile second = open(two.node, file)) {
      for (int at = 0; at < bytes; at += HOME_BYTES) {
        one.write(first, at, HOME_BYTES, 1, false);
      }
      cluster.addAll(1, AMPLE_BYTES);
      cluster.awaitRenewals();
      Runnable goOn = cluster.network.slowDown(cluster.nodes.get(2).name);
      var moving = cluster.runInBackground(() -> one.write(first, bytes, PAGE, 2, false));
      cluster.await(() -> isCopied(file), () -> "it does not move");
      cluster.scheduler.after(Duration.ofSeconds(1).toNanos(), goOn);

      two.write(second, bytes + PAGE, PAGE, 2, false);

      assertThat(cluster.join(moving)).isTrue();
      assertThat(two.read(second, bytes, 3 * PAGE)).hasSize(2 * PAGE / Long.BYTES).containsOnly(2);
    }
  }

  @Test
  void aSoftMountTimesOutIfTheFullHomeFallsSilent() {
    NodeHost home = cluster.add(HOME_BYTES, "dirsync");
    Program writer = new Program(cluster.add(AMPLE_BYTES, "dirsync", "soft", "timeout=2").node());
    InodeId file = makeFile(home.node(), directory(home.node()));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, PAGE, 1, true);
      fill(home.node());
      Runnable answer = cluster.network.drop(call -> call.request().getHome().hasStat());

      assertThatThrownBy(() -> writer.write(open, 0, PAGE, 2, true))
          .hasMessageContaining("ETIMEDOUT");

      answer.run();
      writer.write(open, 0, PAGE, 3, true);
      assertThat(writer.read(open, 0, 3 * PAGE)).hasSize(2 * PAGE / Long.BYTES).endsWith(3);
    }
  }

  private boolean isCopied(InodeId file) {
    return !cluster.consensus.layoutOf(file).part(0).syncing().isEmpty();
  }

  private void fill(NodeHost.Node home) {
    fill(home, "filler", HOME_BYTES - PAGE);
  }

  private void fill(NodeHost.Node home, String name, int bytes) {
    InodeId filler =
        home.files().makeFile(InodeId.ROOT, Name.of(name), 0666, Program.CALLER).inode();
    try (OpenFile open = open(home, filler)) {
      new Program(home).write(open, 0, bytes, 1, false);
    }
    cluster.awaitRenewals();
  }

  /** When the cluster has made so many further calls to homes. */
  private void strikeAt(int atCall, Runnable fault) {
    AtomicInteger calls = new AtomicInteger();
    var _ =
        cluster.network.drop(call -> {
          if (call.request().hasHome() && calls.incrementAndGet() == atCall) {
            struck = true;
            fault.run();
          }
          return false;
        });
  }
}
