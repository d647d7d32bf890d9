package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.daemon.ModelFiles.set;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Another program removes files from the memory directory of a running node. */
class CleanedMemoryTest {
  private static final Duration NOTICE = Duration.ofSeconds(5);

  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final Operator operator = cluster.operator();
  private final ModelFiles made = new ModelFiles();

  CleanedMemoryTest() throws IOException {
    cluster.addAll(3, 32 * MIB);
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  private NodeHost host(int index) {
    return cluster.nodes.get(index);
  }

  private static void clean(NodeHost host, Predicate<Path> which) throws IOException {
    try (Stream<Path> all = Files.walk(host.lent().directory().path())) {
      for (Path path : all.filter(which).sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  private void awaitProbe(NodeHost host) {
    host.lent().cleaners().start(() -> {});
    cluster.pass(NOTICE);
  }

  private ModelFile closedFile(InodeId directory, int size) {
    ModelFile file = made.create(host(0), directory, size);
    file.close(host(0));
    return file;
  }

  private InodeId directoryWith(String attribute, String value) {
    InodeId directory = made.directory(host(0), InodeId.ROOT);
    set(host(0), directory, attribute, value);
    return directory;
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aWriteDoesNotMakeRemovedMemoryAnew(int writer) throws IOException {
    ModelFile file = closedFile(InodeId.ROOT, 100);
    clean(host(0), Files::isRegularFile);

    assertFails(Errno.EIO, () -> file.write(host(writer), 70 * MIB, new byte[10], false));
    assertFails(Errno.EIO, () -> file.read(host(2), 0, 100));
  }

  @Test
  void aSingleFileThatNobodyUsesIsReportedAndFreed() throws IOException {
    ModelFile lost = closedFile(InodeId.ROOT, 2 * MIB);
    ModelFile spared = closedFile(InodeId.ROOT, MIB);
    clean(host(0), path -> path.endsWith("%016x".formatted(lost.inode.value())));
    awaitProbe(host(0));

    assertThat(operator.isLostAt(host(0), lost.inode)).isTrue();
    assertThat(host(0).lent().usedBytes()).isEqualTo(MIB);
    spared.check(host(1));
  }

  @ParameterizedTest
  @CsvSource({"0, 100", "1, 100", "0, 3000000", "1, 3000000"})
  void aReplicatedFileIsReadAtOnceAndOutlastsTheCleaningOfEachHostInTurn(int reader, int size)
      throws IOException {
    ModelFile file = closedFile(directoryWith("replicas", "2"), size);
    for (NodeHost host : cluster.nodes) {
      clean(host, path -> true);
      file.check(host(reader));
      awaitProbe(host);
      cluster.eventually(
          () -> assertThat(operator.layout(file).parts()).noneMatch(ReplicaSet::lacksReplicas));
      assertThat(operator.layout(file).hosts())
          .allMatch(id -> cluster.host(id).lent().hasBytesOf(file.inode));
    }
    assertThat(operator.differentBackups(file.inode)).isZero();
  }

  @ParameterizedTest
  @CsvSource({"2, 1", "3, 1", "3, 2"})
  void aBackupWithoutItsMemoryDoesNotBecomeAHomeOfZeros(int replicas, int cleaned)
      throws IOException {
    ModelFile file = closedFile(directoryWith("replicas", "" + replicas), 2 * MIB);
    made.lookUpDirectories(host(1));
    clean(
        cluster.host(operator.layout(file).part(0).inSync().get(cleaned - 1)),
        Files::isRegularFile);
    host(0).kill();
    cluster.awaitLeaseEnd(host(0));

    if (replicas == 2) {
      assertFails(Errno.EIO, () -> file.read(host(1), 0, 100));
    } else {
      file.check(host(1));
    }
  }

  @Test
  void aRemovedStripeIsNoHole() throws IOException {
    ModelFile file = closedFile(directoryWith("stripe", "2x64K"), MIB);
    made.lookUpDirectories(host(1));
    NodeHost second = cluster.host(operator.layout(file).part(1).primary());
    clean(second, path -> true);
    awaitProbe(second);

    assertFails(Errno.EIO, () -> file.write(host(0), 192 << 10, new byte[10], false));
    assertFails(Errno.EIO, () -> file.read(host(0), 64 << 10, 10));
    file.checkRead(host(0), 0, 64 << 10);
  }

  @Test
  void aSealedFileIsRestoredFromACachedCopy() throws IOException {
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 3 * MIB);
    assertThat(operator.prefetch(host(1), file)).isEmpty();
    cluster.pass(Duration.ofSeconds(20));
    clean(host(0), path -> true);
    awaitProbe(host(0));

    cluster.eventually(
        () -> assertThat(operator.layout(file).hosts()).containsExactly(host(1).id()));
    file.check(host(0));
  }

  @Test
  void newFilesAreWrittenAtOnceAndLaterOnesSurviveAKill() throws IOException {
    ModelFile old = closedFile(InodeId.ROOT, 100);
    clean(host(0), path -> true);
    closedFile(InodeId.ROOT, 100).check(host(1));
    cluster.pass(NOTICE);
    ModelFile later = closedFile(made.directory(host(0), InodeId.ROOT), 2 * MIB);

    host(0).kill();
    cluster.startAgain(host(0));
    later.check(host(1));
    assertFails(Errno.EIO, () -> old.check(host(1)));
  }

  @Test
  void filesWhoseSlotsWereRemovedSurviveAnUnmount() throws IOException {
    ModelFile spared = closedFile(InodeId.ROOT, 100);
    clean(host(0), path -> path.endsWith("slots"));
    awaitProbe(host(0));
    ModelFile later = closedFile(InodeId.ROOT, 200);
    assertThat(host(0).lent().cleaners().survivesKill()).isFalse();

    host(0).stop();
    cluster.startAgain(host(0));
    spared.check(host(1));
    later.check(host(1));
  }
}
