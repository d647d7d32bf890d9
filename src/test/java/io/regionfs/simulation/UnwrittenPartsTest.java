package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The first writer of a striped file has made the first part, and does not reach the second. */
class UnwrittenPartsTest extends WorstMoments {
  private static final long STRIPE_BYTES = 64 << 10;

  private NodeHost home;
  private NodeHost second;
  private NodeHost writer;
  private NodeHost other;
  private InodeId file;
  private Runnable finishWrite;

  @BeforeEach
  void beginFirstWrite() {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    home = cluster.nodes.get(0);
    second = cluster.nodes.get(1);
    file = makeFile(home.node(), directory(home.node(), "stripe", "2x64K"));
    writer = cluster.add(AMPLE_BYTES, "dirsync");
    other = cluster.add(AMPLE_BYTES, "dirsync");
    Runnable deliver =
        cluster.network.drop(call ->
            call.from().equals(writer.name)
                && call.to().equals(second.name)
                && call.request().getHome().getAttach().getMayBeNew());
    var writing =
        cluster.runInBackground(() -> {
          try (OpenFile open = open(writer.node(), file)) {
            new Program(writer.node()).write(open, STRIPE_BYTES, 8, 1, false);
          }
        });
    finishWrite =
        () -> {
          deliver.run();
          var _ = cluster.join(writing);
        };
    cluster.pass(Duration.ofSeconds(1));
  }

  @Test
  void allPartsGetCopies() {
    Programs.setAttribute(other.node(), file, "replicas", "2");

    cluster.eventually(() -> assertThat(layout().hosts()).hasSize(4));
    assertThatTheWriteArrives();
  }

  @Test
  void theSecondPartMoves() throws InterruptedException {
    var _ = cluster.operator().move(file, second.id(), other.name);

    assertThat(layout().primaries()).containsExactly(home.id(), other.id());
    assertThatTheWriteArrives();
  }

  @Test
  void checkFindsNoLoss() {
    assertThat(cluster.operator().isLost(file)).isFalse();
    assertThatTheWriteArrives();
  }

  @Test
  void aPartThatIsWrittenAndLostBeforeTheServiceHearsOfItIsNotMadeAgain() {
    try (OpenFile open = open(other.node(), file)) {
      new Program(other.node()).write(open, STRIPE_BYTES, 8, 2, false);
      second.kill();
      second.loseMemory();
      cluster.startAgain(second);

      assertThatThrownBy(() -> Programs.setAttribute(other.node(), file, "replicas", "2"))
          .hasMessageContaining("is lost");
      assertThat(cluster.operator().isLost(file)).isTrue();
      assertThatThrownBy(() -> new Program(other.node()).read(open, STRIPE_BYTES, 8))
          .hasMessageContaining("is lost");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSlowReaderFollowsTheFirstPart(boolean movesTwice) throws InterruptedException {
    Program reader = new Program(cluster.add(AMPLE_BYTES, "dirsync").node());
    try (OpenFile open = reader.node.files().open(file, Program.O_RDONLY, Program.CALLER)) {
      Runnable askFormerHome = holdQuestionsTo(home);
      Runnable askNextHome = holdQuestionsTo(other);
      var reading = cluster.inBackground(() -> reader.read(open, STRIPE_BYTES, 8));
      cluster.pass(Duration.ofMillis(2500));
      var unused = cluster.operator().move(file, home.id(), other.name);
      askFormerHome.run();
      cluster.pass(Duration.ofSeconds(1));
      if (movesTwice) {
        unused = cluster.operator().move(file, other.id(), home.name);
      } else {
        finishWrite.run();
      }
      askNextHome.run();

      assertThat(cluster.join(reading)).hasSize(movesTwice ? 0 : 1);
    }
    assertThatTheWriteArrives();
  }

  /** Holds the calls that ask whether the file is still empty. */
  private Runnable holdQuestionsTo(NodeHost host) {
    return cluster.network.hold(
        call -> call.to().equals(host.name) && call.request().getHome().getMaybeUnwritten());
  }

  private Layout layout() {
    return cluster.consensus.layoutOf(file);
  }

  private void assertThatTheWriteArrives() {
    finishWrite.run();
    try (OpenFile open = open(other.node(), file)) {
      assertThat(new Program(other.node()).read(open, STRIPE_BYTES, 16)).containsExactly(1);
    }
  }
}
