package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.fs.FileSystem;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A file while other hosts get its bytes, with real nodes. */
@SuppressWarnings("MustBeClosedChecker") // the model file closes its descriptors
class ResyncTest {
  private static final int MIB = 1 << 20;

  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final Operator operator = cluster.operator();
  private NodeHost alpha;
  private NodeHost beta;
  private ModelFile file;

  ResyncTest() throws IOException {}

  @BeforeEach
  void makeFile() {
    alpha = cluster.add(64 * MIB);
    beta = cluster.add(64 * MIB);
    ModelFile.Place place = new ModelFile.Place(InodeId.ROOT, Name.of("file"));
    FileSystem.Created made =
        alpha.files().create(InodeId.ROOT, place.name(), 0666, O_RDWR, CALLER);
    made.file().close();
    file = new ModelFile(made.attributes().inode(), place);
    write(0, 100);
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private void write(int offset, int length) {
    Random random = new Random(offset);
    for (int done = 0; done < length; done += MIB) {
      byte[] bytes = new byte[Math.min(MIB, length - done)];
      random.nextBytes(bytes);
      file.write(alpha, offset + done, bytes, false);
      file.image = file.image.write(offset + done, bytes);
    }
  }

  @Test
  void aSparseFileArrivesWithItsHoles() {
    write(3 * MIB + 5000, 7 * MIB);
    write(14 * MIB, 11 * MIB + 1);

    assertThat(operator.move(file.inode, alpha, beta)).isEmpty();

    file.check(beta);
    assertThat(operator.metadata().attributes(file.inode).allocatedBytes()).isLessThan(20 * MIB);
  }

  @Test
  void aSecondMoveToTheSameHostWaitsForTheFirst() {
    write(0, 24 * MIB);
    var first = cluster.inBackground(() -> operator.move(file.inode, alpha, beta));

    String second = operator.move(file.inode, alpha, beta);

    assertThat(List.of(cluster.join(first), second)).contains("").isSubsetOf("", "GONE");
    file.check(beta);
  }

  @Test
  void anUnsentAppendOfAnEarlierProcessIsMadeIfOnlyTheBackupsHaveChanged() {
    RequestProgress.Append unsent = begin();
    alpha
        .files()
        .setXattr(
            file.inode, "user.regionfs.replicas".getBytes(UTF_8), new byte[] {'2'}, 0, CALLER);
    cluster.eventually(() ->
        assertThat(operator.metadata().attributes(file.inode).layout().part(0).inSync())
            .hasSize(1));

    resend(unsent);
    resend(unsent);

    file.image = file.image.write(100, new byte[] {1});
    file.check(alpha);
  }

  @Test
  void anotherHomeCannotTellWhetherItWasMade() {
    RequestProgress.Append unsent = begin();
    assertThat(operator.move(file.inode, alpha, beta)).isEmpty();

    assertThatThrownBy(() -> resend(unsent))
        .isInstanceOfSatisfying(FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EIO));
    file.check(alpha);
  }

  private RequestProgress.Append begin() {
    long version = operator.metadata().attributes(file.inode).layout().version();
    return new RequestProgress.Append(42, version, beta.process().nanos(), NodeId.NONE);
  }

  private void resend(RequestProgress.Append append) {
    RequestProgress resent =
        new RequestProgress() {
          @Override
          public @Nullable Change change() {
            return Change.APPEND;
          }

          @Override
          public @Nullable Append earlierAppend() {
            return append;
          }

          @Override
          public long appending(long layoutVersion) {
            return append.id();
          }
        };
    resent.track(() -> file.write(beta, 0, new byte[] {1}, true));
  }
}
