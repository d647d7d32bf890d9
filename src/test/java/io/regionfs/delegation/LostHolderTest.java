package io.regionfs.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.delegation.DelegatingCluster.Node;
import io.regionfs.meta.QuotaLimits;
import io.regionfs.model.Attributes;
import io.regionfs.model.FileType;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The directories of a lost host become usable by themselves, and its last files are kept. */
@SuppressWarnings("NullAway.Init") // set before each test
class LostHolderTest {
  private static final Duration LEASE = Duration.ofMillis(1500);

  private DelegatingCluster cluster;
  private Node lost;
  private Node other;
  private InodeId directory;
  private InodeId known;
  private InodeId late;

  /** The service does not hear of the last commands. */
  private void work(Path journals, Duration releaseAfter) throws IOException {
    cluster = new DelegatingCluster(journals, LEASE, releaseAfter);
    lost = cluster.node("lost", true);
    other = cluster.node("other", false);
    other.metadata.setQuota(new QuotaLimits(InodeId.ROOT, 0, 100L, 1L << 20));
    directory = lost.create(InodeId.ROOT, "d", FileType.DIRECTORY).inode();
    known = write("known");
    lost.metadata.sync();
    cluster.cut();
    late = write("temporary");
    lost.metadata.rename(directory, Name.of("temporary"), directory, Name.of("result"), 0);
    lost.memory().drop(write("scratch"));
    lost.metadata.unlink(directory, Name.of("scratch"));
    lost.metadata.rename(directory, Name.of("known"), directory, Name.of("renamed"), 0);
  }

  private InodeId write(String name) {
    InodeId file = lost.create(directory, name, FileType.FILE).inode();
    lost.memory().make(file);
    return file;
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private List<String> names(InodeId parent) {
    return other.metadata.list(parent, 0).entries().stream()
        .map(entry -> entry.name().toString())
        .toList();
  }

  private void awaitRelease() throws IOException {
    DelegatingCluster.await("the release", () -> cluster.holder(directory) == 0);
    cluster.heal();
  }

  private void assertSalvaged() {
    DelegatingCluster.await("lost+found", () -> names(InodeId.ROOT).size() == 2);
    String name = names(InodeId.ROOT).get(1);
    Attributes found = other.metadata.lookup(InodeId.ROOT, Name.of(name));
    assertThat(name).startsWith("lost+found-");
    assertThat(found.mode() & 0777).isEqualTo(0700);
    assertThat(names(found.inode())).containsExactly(late.value() + "-result");
    assertThat(other.metadata.lookup(found.inode(), Name.of(late.value() + "-result")))
        .extracting(Attributes::inode, Attributes::home, Attributes::uid)
        .containsExactly(late, lost.id(), 7);
    assertThat(other.metadata.quotas().quotas().get(0).bytes()).isEqualTo(FakeRegions.PAGE);
    assertThat(other.metadata.checkQuotas(false).getDifferencesList()).isEmpty();
  }

  @Test
  void aHostThatComesBackTooLateUndoesNothing(@TempDir Path journals) throws IOException {
    work(journals, Duration.ofMillis(1));
    lost.kill();
    awaitRelease();
    assertThat(names(directory)).containsExactly("known");
    InodeId theirs = other.create(directory, "result", FileType.FILE).inode();
    for (int i = 3; i < 100; i++) { // the lost host's allowance is free, too
      other.create(directory, "f" + i, FileType.FILE);
    }

    cluster.node("lost", true);

    assertThat(other.metadata.lookup(directory, Name.of("result")).inode()).isEqualTo(theirs);
    assertThat(other.metadata.lookup(directory, Name.of("known")).inode()).isEqualTo(known);
    assertSalvaged();
  }

  @Test
  void aHostThatWasCutOffHearsThatItsChangesAreLost(@TempDir Path journals) throws IOException {
    work(journals, Duration.ofMillis(1));
    FutureTask<Void> fsync = new FutureTask<>(lost.metadata::sync, null);
    new Thread(fsync).start();

    awaitRelease();

    assertThatThrownBy(fsync::get).hasMessageContaining("last changes are lost");
    assertSalvaged();
    assertThat(lost.metadata.lookup(directory, Name.of("known")).inode()).isEqualTo(known);
  }

  @Test
  void othersGetTheRoomOfAHostThatIsAway(@TempDir Path journals) throws IOException {
    work(journals, Duration.ofHours(1));
    lost.kill();
    int node = lost.id().value();
    DelegatingCluster.await(
        "the end of its allowance",
        () -> cluster.replica.read(names -> !names.quotaHolders().hasAllowance(node)));
    cluster.heal();
    for (int i = 2; i < 100; i++) {
      other.create(InodeId.ROOT, "f" + i, FileType.FILE);
    }

    cluster.node("lost", true);
    assertThat(names(directory)).containsExactlyInAnyOrder("renamed", "result");
    assertThat(other.metadata.checkQuotas(false).getDifferencesList()).isEmpty();
  }

  @Test
  void aHostThatComesBackInTimeLosesNothing(@TempDir Path journals) throws IOException {
    work(journals, Duration.ofHours(1));
    lost.kill();
    int node = lost.id().value();
    DelegatingCluster.await(
        "the end of the lease", () -> cluster.replica.read(names -> !names.nodes().isLiving(node)));
    cluster.heal();
    assertThat(other.metadata.fileCounts(List.of()).getReleaseSecondsMap().get(node))
        .isBetween(3000, 3600);

    cluster.node("lost", true);

    assertThat(names(directory)).containsExactlyInAnyOrder("renamed", "result");
    assertThat(names(InodeId.ROOT)).containsExactly("d");
  }
}
