package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A file gets its final size although its writer or its home is away. */
class SettlingFaultsTest extends WorstMoments {
  @Test
  void aFileIsSettledIfItsLastWriterClosesItWithoutTheHome() {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    Program reader = new Program(cluster.nodes.get(0).node());
    InodeId file = makeFile(reader.node, InodeId.ROOT);
    NodeHost writer = cluster.nodes.get(1);
    cluster.pass(Duration.ofSeconds(5)); // the service looks for such files after each join

    var _ = writer.metadata().open(file, true); // and it fails to make the region
    open(writer.node(), file).close();
    cluster.pass(Duration.ofSeconds(5));

    try (OpenFile open = open(reader.node, file)) {
      assertThat(reader.read(open, 0, 8)).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFileThatNobodyWritesIsSealedWhenTheCallReturns(boolean isClosedMeanwhile) {
    List<NodeHost.Node> nodes = start(2);
    Program home = new Program(nodes.get(0));
    InodeId file = makeFile(home.node, InodeId.ROOT);
    try (OpenFile open = open(home.node, file)) {
      home.write(open, 0, 8, 1, false);
    }
    cluster.pass(Duration.ofSeconds(5));
    Runnable closeWithoutSize =
        () -> {
          cluster.pass(Duration.ofMillis(100));
          var _ = nodes.get(1).metadata().close(file, null);
        };

    var _ = nodes.get(1).metadata().open(file, true);
    if (isClosedMeanwhile) {
      var _ = inBackground(closeWithoutSize);
    } else {
      closeWithoutSize.run();
    }
    Programs.setAttribute(home.node, file, "sealed", "1");

    assertThat(home.node.files().attributes(file).isSealed()).isTrue();
  }

  @Test
  void aFileIsSettledIfItsCloseWithoutASizeComesInAJournal() {
    Program home = new Program(start(1).get(0));
    NodeHost holder = cluster.add(AMPLE_BYTES);
    InodeId top = directory(home.node);
    InodeId file = makeFile(home.node, top);
    try (OpenFile open = open(home.node, file)) {
      home.write(open, 0, 8, 1, false);
    }
    cluster.pass(Duration.ofSeconds(5));
    awaitDelegation(holder, top, file);

    var _ = holder.metadata().open(file, true);
    var unusedRemoval = holder.metadata().close(file, null);
    assertThat(cluster.consensus.holderOf(file)).isEqualTo(holder.id());

    cluster.eventually(() -> assertThat(home.node.metadata().attributes(file).atHome()).isFalse());
  }

  /** The file's number is from a range that its maker got before the home joined. */
  @Test
  void aNewHostHasNotLostAFileWhoseFirstWriterNeverReachedIt() {
    NodeHost maker = cluster.add(AMPLE_BYTES);
    InodeId top = directory(maker.node());
    awaitDelegation(maker, top, top);
    NodeHost home = cluster.add(AMPLE_BYTES, "dirsync");
    Programs.setAttribute(maker.node(), top, "home", home.name);
    awaitDelegation(maker, top, top);
    InodeId file = makeFile(maker.node(), top);

    var _ = maker.metadata().open(file, true);
    maker.kill();
    cluster.startAgain(maker);

    try (OpenFile open = open(maker.node(), file)) {
      assertThat(new Program(maker.node()).read(open, 0, 8)).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aFileIsNeitherSettledNorSealedWhileAHostWithoutALeaseWritesIt(int home) {
    List<NodeHost.Node> nodes = start(3);
    Program away = new Program(nodes.get(0));
    Program other = new Program(nodes.get(2));
    InodeId file = makeFile(nodes.get(home), InodeId.ROOT);
    try (OpenFile own = open(away.node, file);
        OpenFile read = other.node.files().open(file, 0, Program.CALLER)) {
      away.write(own, 0, 8, 1, false);
      try (OpenFile far = open(other.node, file)) {
        assertThat(other.read(far, 0, 32)).containsExactly(1);
      }
      Runnable reconnect = cutOffFromService(cluster.nodes.get(0));
      open(other.node, file).close();
      Programs.setAttribute(other.node, file, "sealed", "1");
      away.write(own, 8, 8, 2, false);
      assertThat(other.node.files().attributes(file).size()).isEqualTo(16);

      Runnable reopen = cluster.network.hold(call -> call.request().getOperation().hasOpen());
      reconnect.run();
      cluster.pass(Duration.ofSeconds(5));
      away.write(own, 16, 8, 3, false);
      assertThat(other.node.files().attributes(file).size()).isEqualTo(24);
      assertThat(other.read(read, 0, 32)).containsExactly(1, 2, 3);
      reopen.run();
    }
    cluster.eventually(() -> assertThat(other.node.files().attributes(file).isSealed()).isTrue());
  }

  @ParameterizedTest
  @ValueSource(strings = {"is killed", "is mounted again", "is forgotten"})
  @SuppressWarnings("MustBeClosedChecker") // the writer never closes
  void aFileIsSettledWhenItsWriterWithoutALease(String fate) {
    List<NodeHost.Node> nodes = start(2);
    NodeHost away = cluster.nodes.get(0);
    NodeHost home = cluster.nodes.get(1);
    InodeId file = makeFile(home.node(), InodeId.ROOT);
    new Program(nodes.get(0)).write(open(nodes.get(0), file), 0, 8, 1, false);
    Runnable reconnect = cutOffFromService(away);
    assertThat(home.metadata().attributes(file).atHome()).isTrue();
    switch (fate) {
      case "is killed" -> away.kill();
      case "is forgotten" -> home.metadata().forget(away.id());
      default -> {
        away.kill();
        reconnect.run();
        cluster.startAgain(away);
      }
    }
    cluster.eventually(() -> assertThat(home.metadata().attributes(file).atHome()).isFalse());
    assertThat(home.metadata().attributes(file).size()).isEqualTo(8);
  }

  /** Whether a dead process's packets are lost, late or on time depends on the cluster's seed. */
  @ParameterizedTest
  @MethodSource("fatesAndSeeds")
  @SuppressWarnings("MustBeClosedChecker") // the writer never closes
  void aSettledFileIsNotChangedByTheLastWriteOfAWriterThat(String fate, int seed)
      throws IOException {
    cluster.close();
    makeCluster(seed);
    Program home = new Program(start(1).get(0));
    NodeHost writer = cluster.add(AMPLE_BYTES);
    InodeId top = directory(home.node);
    InodeId file = makeFile(home.node, top);
    if (fate.equals("has it delegated")) {
      cluster.pass(Duration.ofSeconds(5));
      awaitDelegation(writer, top, file);
    }
    Program program = new Program(writer.node());
    OpenFile far = open(writer.node(), file);
    program.write(far, 0, 8, 1, false);
    boolean isMountedAgain = !fate.equals("has lost its lease");
    if (!isMountedAgain) {
      var _ = cutOffFromService(writer);
      program.write(far, 0, 8, 1, false);
    }
    Runnable mend = cluster.network.cut(writer.name, cluster.nodes.get(0).name);
    writer.process().execute(() -> program.write(far, 0, 8, 2, false));
    cluster.pass(Duration.ofMillis(10));
    writer.kill();
    if (isMountedAgain) {
      writer.start();
      cluster.await(writer::isUp, () -> "the writer does not start");
    }
    if (fate.equals("opens it again")) {
      var _ = writer.metadata().open(file, true);
      var _ = writer.metadata().close(file, null);
    }
    cluster.eventually(() -> assertThat(home.node.metadata().attributes(file).atHome()).isFalse());

    try (OpenFile read = home.node.files().open(file, 0, Program.CALLER)) {
      assertThat(home.read(read, 0, 8)).containsExactly(1);
      mend.run();
      cluster.pass(Duration.ofSeconds(10));
      assertThat(home.read(read, 0, 8)).containsExactly(1);
    }
  }

  static Stream<Arguments> fatesAndSeeds() {
    return Stream.of("is mounted again", "opens it again", "has it delegated", "has lost its lease")
        .flatMap(fate -> IntStream.rangeClosed(1, 4).mapToObj(seed -> arguments(fate, seed)));
  }
}
