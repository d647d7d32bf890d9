package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.fs.FileSystem;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.NodeId;
import io.regionfs.model.RequestProgress;
import io.regionfs.testing.TimedOut;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A file while other hosts get its bytes, with real nodes. */
@Timeout(120)
@SuppressWarnings("MustBeClosedChecker") // the model file closes its descriptors
class ResyncTest {
  private static final int MIB = 1 << 20;
  private static final int MOST_MOVES = 20;

  private final InProcessCluster cluster = new InProcessCluster();
  private Host alpha;
  private Host beta;
  private ModelFile file;

  ResyncTest() throws IOException {}

  @BeforeEach
  void makeFile(@TempDir Path directory) throws Exception {
    alpha = cluster.add(directory, 64 * MIB, List.of("nopassthrough"));
    beta = cluster.add(directory, 64 * MIB, List.of("nopassthrough"));
    ModelFile.Place place = new ModelFile.Place(InodeId.ROOT, Name.of("file"));
    FileSystem.Created made =
        alpha.files().create(InodeId.ROOT, place.name(), 0666, O_RDWR, CALLER);
    made.file().close();
    file = new ModelFile(made.attributes().inode(), place);
    write(0, 100);
  }

  @AfterEach
  void close() {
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
  void aBackupThatReadsItsBytesItselfGetsThemAll() throws InterruptedException {
    write(3 * MIB + 5000, 7 * MIB);
    write(14 * MIB, 11 * MIB + 1);

    Host from = alpha;
    Host to = beta;
    // A backup reads only over a fast link, which a busy machine may not be.
    for (int moves = 0; alpha.calls("pull") + beta.calls("pull") == 0; moves++) {
      if (moves == MOST_MOVES) {
        throw new TimedOut("the link was never fast");
      }
      assertThat(cluster.move(file.inode, from, to)).isEmpty();
      file.check(to);
      assertThat(cluster.metadata().attributes(file.inode).allocatedBytes()).isLessThan(20 * MIB);
      Host former = from;
      from = to;
      to = former;
    }
  }

  @Test
  void aSecondMoveToTheSameHostWaitsForTheFirst() throws Exception {
    write(0, 24 * MIB);
    FutureTask<String> first = new FutureTask<>(() -> cluster.move(file.inode, alpha, beta));
    DaemonThreads.start(first, "first-move");

    String second = cluster.move(file.inode, alpha, beta);

    assertThat(List.of(first.get(), second)).contains("").isSubsetOf("", "GONE");
    file.check(beta);
  }

  @Test
  void anUnsentAppendOfAnEarlierProcessIsMadeIfOnlyTheBackupsHaveChanged() throws Exception {
    RequestProgress.Append unsent = begin();
    alpha
        .files()
        .setXattr(
            file.inode, "user.regionfs.replicas".getBytes(UTF_8), new byte[] {'2'}, 0, CALLER);
    cluster.eventually(
        () ->
            assertThat(cluster.metadata().attributes(file.inode).layout().part(0).inSync())
                .hasSize(1));

    resend(unsent);
    resend(unsent);

    file.image = file.image.write(100, new byte[] {1});
    file.check(alpha);
  }

  @Test
  void anotherHomeCannotTellWhetherItWasMade() throws Exception {
    RequestProgress.Append unsent = begin();
    assertThat(cluster.move(file.inode, alpha, beta)).isEmpty();

    assertThatThrownBy(() -> resend(unsent))
        .isInstanceOfSatisfying(FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EIO));
    file.check(alpha);
  }

  private RequestProgress.Append begin() {
    long version = cluster.metadata().attributes(file.inode).layout().version();
    return new RequestProgress.Append(42, version, System.nanoTime(), NodeId.NONE);
  }

  private void resend(RequestProgress.Append append) {
    RequestProgress.CURRENT.set(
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
        });
    try {
      file.write(beta, 0, new byte[] {1}, true);
    } finally {
      RequestProgress.CURRENT.remove();
    }
  }
}
