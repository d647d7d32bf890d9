package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.Files;
import io.regionfs.metadata.Metadata;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Where a node works without a call that it waits for, and what the rest costs. */
class LocalWorkTest extends DelegationScript {
  private final NodeHost worker = add();
  private final InodeId directory = mkdir(worker, InodeId.ROOT, "d");
  private int made;

  /** As git stores an object. */
  private void work(InodeId from, InodeId to) {
    for (int i = 0; i < 20; i++) {
      InodeId file = new Files(worker.files()).make(from, "temporary", "text");
      var _ = worker.files().link(file, to, Name.of("object" + made++));
      worker.files().unlink(from, Name.of("temporary"));
    }
  }

  private void assertWorksAlone(InodeId from, InodeId to) {
    work(from, to);
    Runnable heal = cutService();
    cluster.join(cluster.runInBackground(() -> work(from, to)));
    heal.run();
  }

  private void setAttribute(InodeId inode, String name, String value) {
    worker
        .metadata()
        .setXattr(
            inode,
            name.getBytes(StandardCharsets.UTF_8),
            value.getBytes(StandardCharsets.UTF_8),
            0);
  }

  @Test
  void hardLinksAreLocal() {
    InodeId objects = mkdir(worker, directory, "objects");
    assertWorksAlone(directory, objects);
    worker.metadata().sync();
    assertThat(names(add(), objects)).hasSize(made);
  }

  @Test
  void aSingleHostGetsTheRoot() {
    assertWorksAlone(InodeId.ROOT, directory);
    assertThat(names(add(), InodeId.ROOT)).containsExactly("d");
    assertThat(holderOf(InodeId.ROOT)).isEqualTo(NodeId.NONE);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLostHolderBlocksNeitherTheRootNorADirectoryThatEvicts(boolean root) {
    NodeHost other = add();
    cluster.awaitRenewals();
    setAttribute(directory, Metadata.EVICT, Metadata.EVICT_LRU);
    InodeId vital = root ? InodeId.ROOT : directory;
    assertWorksAlone(vital, vital);
    mkdir(worker, vital, "last");
    worker.kill();

    assertThat(names(other, vital)).contains("last");
  }

  @Test
  void aChangeDoesNotWaitForOneSilentBackupAfterAnother() {
    List<NodeHost> others = Stream.generate(this::add).limit(5).toList();
    cluster.awaitRenewals();
    assertWorksAlone(InodeId.ROOT, InodeId.ROOT);
    others.forEach(other -> cluster.network.cut(worker.name, other.name));
    long start = cluster.environment().nanos();

    work(InodeId.ROOT, InodeId.ROOT);

    assertThat(Duration.ofNanos(cluster.environment().nanos() - start))
        .isLessThan(Duration.ofSeconds(10));
  }

  @Test
  void filesExpireInADelegatedDirectory() {
    setAttribute(directory, Metadata.TTL, "5s");
    assertWorksAlone(directory, directory);
    cluster.pass(Duration.ofSeconds(7));

    assertThat(names(worker, directory)).isEmpty();
  }

  @Test
  void filesThatOthersUseStayWithTheService() {
    NodeHost other = add();
    InodeId open = file(worker, directory, "open");
    InodeId locked = file(worker, directory, "locked");
    InodeId linked = file(worker, directory, "linked");
    names(other, directory);
    other.metadata().open(open, false);
    other.metadata().open(locked, false);
    other
        .metadata()
        .lock(locked, new io.regionfs.metadata.Lock(1, true, true, 0, 9, 1), false, place -> {});
    other.metadata().link(linked, InodeId.ROOT, Name.of("outside"));
    assertWorksAlone(directory, directory);

    worker.metadata().sync();
    calls.clear();
    worker.metadata().unlink(directory, Name.of("open"));
    assertThat(calls).hasSize(1);
    assertThat(holderOf(directory)).isEqualTo(worker.id());
    assertThat(other.metadata().attributes(open).links()).isZero();
    assertThat(worker.metadata().lookup(directory, Name.of("linked")).links()).isEqualTo(2);
    assertThat(names(worker, directory)).doesNotContain("open").isEqualTo(names(other, directory));
  }

  @Test
  void aNeedlessOpenDoesNotKeepARemovedFile() {
    InodeId file = new Files(worker.files()).make(directory, "file", "text");
    cluster.pass(Duration.ofSeconds(2));
    worker.metadata().open(file, false); // as the service does for a silent node
    worker.files().unlink(directory, Name.of("file"));

    cluster.eventually(() -> assertThat(worker.lent().hasBytesOf(file)).isFalse());
  }

  @Test
  void theNameOfAnExportedFileEndsWithItsHome() {
    NodeHost home = add();
    InodeId exported = file(home, directory, "exported");
    home.metadata().setExporter(exported, new io.regionfs.base.model.ExportingProcess(1, 1));
    cluster.pass(Duration.ofSeconds(1));
    assertWorksAlone(directory, directory);
    worker.metadata().sync(); // its journal may still be waiting to be sent again
    home.stop();
    cluster.pass(Duration.ofMillis(100));

    assertThat(names(worker, directory)).hasSize(made).doesNotContain("exported");
  }

  @Test
  void aListingCostsOneRecallAndManyLooksEndTheDelegation() {
    NodeHost watcher = add();
    List<Network.Call> recalls = cluster.network.record(call -> call.request().hasRecall());
    for (int second = 1; second <= 10; second++) {
      cluster.pass(Duration.ofSeconds(1));
      for (int i = 0; i < 100; i++) {
        file(worker, directory, "f" + made++);
      }
      assertThat(names(watcher, directory)).hasSize(made);
      assertThat(recalls).hasSize(second);
      assertThat(holderOf(directory)).isEqualTo(worker.id());
    }

    for (int i = 0; i < 20; i++) {
      watcher.metadata().attributes(directory);
    }
    assertThat(holderOf(directory)).isEqualTo(NodeId.NONE);
  }

  @Test
  @Tag("slow")
  void aLargeDirectoryComesAsItIsUsed() {
    int files = 10_000;
    for (int i = 0; i < files; i++) {
      file(worker, directory, "long".repeat(30) + i);
    }
    worker.stop();
    NodeHost remover = add();
    calls.clear();
    for (String name : names(remover, directory)) {
      remover.metadata().lookup(directory, Name.of(name));
      remover.metadata().unlink(directory, Name.of(name));
    }

    assertThat(calls)
        .filteredOn(call -> !call.request().getOperation().hasDelegated())
        .hasSizeLessThan(files / 100);
    assertThat(names(add(), directory)).isEmpty();
  }

  @Test
  void anotherHostsFileIsChangedWithoutTheService() {
    NodeHost other = add();
    InodeId log = new Files(worker.files()).make(directory, "log", "text");
    acquire(other, directory);
    Runnable heal = cutService();
    cluster.join(
        cluster.runInBackground(() ->
            other
                .files()
                .setAttributes(log, new AttributeChange(0600, null, null, 2L, null, null))));
    heal.run();

    assertThat(new Files(worker.files()).content(log)).isEqualTo("te");
  }

  @Test
  void aRefusedCommandDoesNotBlockTheJournal() {
    assertThatThrownBy(() -> setAttribute(directory, "user.large", "x".repeat(2 << 20)))
        .hasMessageContaining("E2BIG");
    cluster.join(cluster.runInBackground(worker.metadata()::sync));
  }
}
