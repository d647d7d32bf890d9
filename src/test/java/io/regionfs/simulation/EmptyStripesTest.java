package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** A host of a striped file loses its memory while the file is created. */
class EmptyStripesTest extends WorstMoments {
  private static final int BYTES = 128 << 10;

  private int calls;

  static Stream<Arguments> losses() {
    return Stream.of(0, 1)
        .flatMap(part ->
            Stream.of(1, 2)
                .flatMap(call ->
                    Stream.of(3, 15)
                        .flatMap(seconds ->
                            Stream.of(false, true)
                                .map(insists -> Arguments.of(part, call, seconds, insists)))));
  }

  @ParameterizedTest
  @MethodSource("losses")
  void theFileIsWritableSoonAfterTheHostIsBack(
      int part, int atCall, int awaySeconds, boolean insists) {
    cluster.addAll(2, AMPLE_BYTES);
    NodeHost lost = cluster.nodes.get(part);
    Program writer = new Program(cluster.add(AMPLE_BYTES / 2).node());
    cluster.awaitRenewals();
    InodeId top = directory(writer.node, "stripe", "2x64K", "home", cluster.nodes.get(0).name);
    var _ =
        cluster.network.drop(call -> {
          if (call.to().equals(lost.name)
              && call.request().hasHome()
              && !call.request().getHome().hasLoad()
              && ++calls == atCall) {
            lost.kill();
          }
          return false;
        });
    var program =
        cluster.runInBackground(() -> {
          assertThatThrownBy(
                  () -> writer.node.files().create(top, NAME, 0666, Program.O_RDWR, Program.CALLER))
              .hasMessageContaining("EIO");
          while (insists && !tryWrite(writer, top)) {
            cluster.pass(Duration.ofMillis(200));
          }
        });
    cluster.pass(Duration.ofSeconds(awaySeconds));
    lost.loseMemory();
    cluster.startAgain(lost);
    cluster.pass(Duration.ofSeconds(20));

    assertThat(program).isDone();
    assertThat(tryWrite(writer, top)).isTrue();
  }

  private static boolean tryWrite(Program writer, InodeId top) {
    try (OpenFile open = open(writer.node, writer.node.files().inodeOf(top, NAME))) {
      writer.write(open, 0, BYTES, 2, false);
      assertThat(writer.read(open, BYTES - 8, 16)).containsExactly(2);
      return true;
    } catch (FsException e) {
      assertThat(e.errno()).isEqualTo(Errno.EIO);
      return false;
    }
  }
}
