package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.fs.Files;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.metadata.Metadata;
import io.regionfs.simulation.NodeHost;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalDirectoriesTest extends DelegationScript {
  private final NodeHost a = add();
  private final NodeHost b = add();
  private final InodeId directory = mkdir(a, InodeId.ROOT, "d");

  @Test
  void aNewDirectoryIsDelegatedToItsMaker() {
    assertThat(holderOf(directory)).isEqualTo(a.id());
  }

  @Test
  void itsNodeNeedsNoServiceThere() {
    file(a, directory, "first");
    Runnable heal = cutService();
    InodeId below = mkdir(a, directory, "below");
    file(a, below, "x");
    a.metadata().rename(below, Name.of("x"), directory, Name.of("y"), 0);
    a.metadata().unlink(directory, Name.of("first"));
    assertThat(names(a, directory)).containsExactly("below", "y");
    assertThat(a.metadata().lookup(directory, Name.of("y")).links()).isEqualTo(1);
    heal.run();
    assertThat(names(b, directory)).containsExactly("below", "y");
    assertThat(names(b, below)).isEmpty();
  }

  @Test
  void whoChangesItGetsItReturned() {
    file(a, directory, "x");
    assertThat(names(b, directory)).containsExactly("x");
    file(b, directory, "y");
    assertThat(holderOf(directory)).isEqualTo(NodeId.NONE);
    file(a, directory, "z");
    assertThat(names(a, directory)).containsExactly("x", "y", "z");
    assertThat(names(b, directory)).containsExactly("x", "y", "z");
  }

  @Test
  void aRenameAcrossReturnsOnlyTheFile() {
    InodeId x = file(a, directory, "x");
    a.metadata().rename(directory, Name.of("x"), InodeId.ROOT, Name.of("x"), 0);
    assertThat(a.metadata().lookup(InodeId.ROOT, Name.of("x")).inode()).isEqualTo(x);
    assertThat(names(a, directory)).isEmpty();
    assertThat(holderOf(directory)).isEqualTo(a.id());
    assertThat(holderOf(x)).isEqualTo(NodeId.NONE);
  }

  /** Otherwise a node that is killed in between would have a file whose bytes seem lost. */
  @Test
  void aFileHasItsRegionBeforeItIsInTheJournal(@TempDir Path journal) throws IOException {
    NodeHost node = add(ALWAYS_ASKS);
    List<Path> files = List.of(journal.resolve("0"), journal.resolve("1"));
    LongSupplier bytes = () -> files.stream().mapToLong(file -> file.toFile().length()).sum();
    Map<InodeId, Long> made = new HashMap<>();
    FakeRegions regions = new FakeRegions();
    regions.listener = file -> made.put(file, bytes.getAsLong());
    var service = node.metadata().delegationService();
    try (var local =
        new LocalDirectories(service, node.id(), files, null, regions, JournalBackups.NONE)) {
      node.metadata().delegate(local);
      InodeId own = mkdir(node, InodeId.ROOT, "own");
      file(node, own, "not-opened");
      Runnable heal = cutService(); // so the journal only grows
      long before = bytes.getAsLong();
      InodeId written = openFile(node, own, "written", node.id());
      assertThat(made).containsExactly(Map.entry(written, before));
      assertThat(bytes.getAsLong()).isGreaterThan(before);
      heal.run();
    }
  }

  @Test
  void aKilledNodeLosesNothing() {
    file(a, directory, "first");
    Runnable heal = cutService();
    for (int i = 0; i < 100; i++) {
      file(a, directory, "x" + i);
    }
    a.metadata().unlink(directory, Name.of("first"));
    a.kill();
    heal.run();
    cluster.startAgain(a);
    assertThat(names(b, directory)).hasSize(100).doesNotContain("first").contains("x0", "x99");
    assertThat(names(a, directory)).hasSize(100);
  }

  @Test
  void syncWaitsForTheService() {
    file(a, directory, "first");
    Runnable heal = cutService();
    InodeId x = file(a, directory, "x");
    var synced = cluster.runInBackground(a.metadata()::sync);
    cluster.pass(Duration.ofSeconds(1));
    assertThat(synced).isNotDone();
    heal.run();
    cluster.join(synced);
    assertThat(cluster.consensus.<Boolean>read(names -> names.isSettled(x.value()))).isTrue();
  }

  @Test
  void aNodeThatRestedAndEndedLeavesItsDirectories() {
    file(a, directory, "x");
    a.stop();
    assertThat(names(b, directory)).containsExactly("x");
    b.metadata().unlink(directory, Name.of("x"));
    b.metadata().rmdir(InodeId.ROOT, Name.of("d"));
    assertThatThrownBy(() -> b.metadata().lookup(InodeId.ROOT, Name.of("d")))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOENT));
  }

  @Test
  void whatALostLeaseTookIsAskedForAgain() {
    file(a, directory, "x");
    a.metadata().sync();
    awaitIdle(a);
    Runnable heal = cluster.network.isolate(a.name);
    cluster.eventually(() -> assertThat(b.metadata().isAlive(a.id())).isFalse());
    heal.run();
    cluster.eventually(() -> assertThat(holderOf(directory)).isEqualTo(NodeId.NONE));
    file(b, directory, "y");
    assertThat(names(a, directory)).containsExactly("x", "y");
    file(a, directory, "z");
    assertThat(names(b, directory)).containsExactly("x", "y", "z");
  }

  @Test
  void anExistingDirectoryComesWithWhatIsInIt() {
    InodeId below = mkdir(a, directory, "below");
    InodeId x = file(a, below, "x");
    a.metadata().setXattr(x, new byte[] {'u', '.', 'a'}, new byte[] {7}, 0);
    cluster.pass(Duration.ofSeconds(3)); // then a look ends the delegation

    assertThat(names(b, directory)).containsExactly("below");
    assertThat(names(b, below)).containsExactly("x");
    acquire(b, directory);
    assertThat(holderOf(directory)).isEqualTo(b.id());
    assertThat(holderOf(x)).isEqualTo(b.id());
    Runnable heal = cutService();
    assertThat(names(b, directory)).containsExactly("below");
    assertThat(b.metadata().xattr(x, new byte[] {'u', '.', 'a'})).containsExactly(7);
    b.metadata().rename(below, Name.of("x"), directory, Name.of("y"), 0);
    b.metadata().rmdir(directory, Name.of("below"));
    heal.run();
    assertThat(a.metadata().attributes(x)).isEqualTo(b.metadata().attributes(x));
    assertThat(names(a, directory)).containsExactly("y");
  }

  @Test
  void changesOfFilesCountForTheirDirectory() {
    file(a, directory, "x");
    file(a, directory, "y");
    names(b, directory);
    cluster.pass(PAUSE.multipliedBy(20));
    for (String name : List.of("x", "y", "x", "y")) {
      InodeId file = b.metadata().lookup(directory, Name.of(name)).inode();
      b.metadata().setAttributes(file, new AttributeChange(0700, null, null, null, null, null));
    }
    assertThat(holderOf(directory)).isEqualTo(b.id());
    assertThat(a.metadata().lookup(directory, Name.of("y")).mode()).isEqualTo(0700);
  }

  @Test
  void aDirectoryIsAcquiredAlthoughTheNodeHasPartsOfIt() {
    names(b, directory);
    mkdir(a, directory, "one");
    InodeId two = mkdir(a, directory, "two");
    file(a, two, "x");
    acquire(a, directory);
    assertThat(holderOf(directory)).isEqualTo(a.id());
    assertThat(names(a, two)).containsExactly("x");
    assertThat(names(b, directory)).containsExactly("one", "two");
    assertThat(names(b, two)).containsExactly("x");
  }

  /** If this host is lost, the service still has the name, and so the file needs its bytes. */
  @Test
  void anotherHomeHearsOfARemovalFromTheService() {
    InodeId x = file(a, directory, "x");
    names(b, directory);
    acquire(b, directory);
    assertThat(b.metadata().unlink(directory, Name.of("x"))).isEqualTo(Metadata.Removal.NOTHING);
    b.metadata().sync();
    assertThat(cluster.consensus.<List<Long>>read(names -> names.inodes().dead(a.id().value(), 9)))
        .contains(x.value());
  }

  @Test
  void theHomeIsAskedForTheSizeOfWhatALostHostWrote() {
    InodeId x = file(a, directory, "x");
    acquire(b, directory);
    Runnable heal = cluster.network.drop(call -> call.request().getOperation().hasDelegated());
    cluster.join(cluster.inBackground(() -> b.metadata().open(x, true)));
    resize(a, x, 48);
    b.kill();
    heal.run();
    a.metadata().release(b.id());

    assertThat(a.files().attributes(x).size()).isEqualTo(48);
  }

  /** Otherwise its home would have bytes of a file that the service never hears of. */
  @Test
  void theServiceKnowsANewFileOfAnotherHomeBeforeItIsUsed() {
    int before = cluster.consensus.<Integer>read(names -> names.inodes().count());
    InodeId x = openFile(a, directory, "x", b.id());
    assertThat(holderOf(directory)).isEqualTo(a.id());
    assertThat(cluster.consensus.<Integer>read(names -> names.inodes().count()))
        .isGreaterThan(before);
    assertThat(cluster.consensus.<Boolean>read(names -> names.isSettled(x.value()))).isFalse();
    assertThat(a.lent().findOrNull(x)).isNull();
  }

  /** It leaves with any directory. */
  @Test
  void anOpenFileWithoutANameIsReturned() {
    InodeId x = file(a, directory, "x");
    names(b, directory);
    acquire(b, directory);
    b.metadata().open(x, false);
    b.metadata().unlink(directory, Name.of("x"));
    b.metadata().rmdir(InodeId.ROOT, Name.of("d"));
    b.metadata().sync();
    assertThat(a.metadata().attributes(x).links()).isZero();
  }

  @Test
  void aKilledNodeLosesNothingInAnAcquiredDirectory() {
    file(a, directory, "x");
    names(b, directory);
    acquire(b, directory);
    file(b, directory, "y");
    b.metadata().unlink(directory, Name.of("x"));
    b.kill();
    cluster.startAgain(b);
    assertThat(names(a, directory)).containsExactly("y");
    assertThat(names(b, directory)).containsExactly("y");
  }

  /** Node b removes a file of node a, and is killed before the service hears of that. */
  private void removeAFileOfAnotherHomeAndDie() {
    for (String name : List.of("kept", "removed")) {
      new Files(a.files()).make(directory, name, "text of " + name);
    }
    a.files().sync();
    names(b, directory);
    acquire(b, directory);
    b.files().sync();
    Runnable heal = cluster.network.drop(call -> call.request().getOperation().hasDelegated());
    b.files().unlink(directory, Name.of("removed"));
    cluster.pass(Duration.ofSeconds(1));
    b.kill();
    heal.run();
  }

  private void assertOnlyFiles(NodeHost node, String... expected) {
    assertThat(names(node, directory)).containsExactly(expected);
    for (String name : expected) {
      InodeId file = node.files().inodeOf(directory, Name.of(name));
      assertThat(new Files(node.files()).content(file)).isEqualTo("text of " + name);
    }
  }

  @Test
  void aKilledNodeHasRemovedAFileOfAnotherHome() {
    removeAFileOfAnotherHomeAndDie();
    cluster.startAgain(b);
    assertOnlyFiles(a, "kept");
    assertOnlyFiles(b, "kept");
  }

  @Test
  void aLostHostTakesNoBytesOfAnother() {
    removeAFileOfAnotherHomeAndDie();
    assertOnlyFiles(a, "kept");
  }

  /** The service heard of the open, and closed the file before the journal did. */
  @Test
  void theHomeIsAskedForTheSizeOfWhatAKilledNodeWrote() {
    InodeId x = file(a, directory, "x");
    names(b, directory);
    acquire(b, directory);
    b.metadata().open(x, true);
    resize(a, x, 48);
    b.metadata().close(x, new RegionStat(48, 48, Instant.EPOCH, Instant.EPOCH));
    b.kill();
    cluster.startAgain(b);
    Attributes found = a.metadata().lookup(directory, Name.of("x"));
    assertThat(found.atHome() || found.size() == 48).as(found.toString()).isTrue();
  }
}
