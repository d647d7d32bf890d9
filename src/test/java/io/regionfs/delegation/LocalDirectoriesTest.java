package io.regionfs.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.regionfs.delegation.DelegatingCluster.Node;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.NewInode;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.RegionStat;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@SuppressWarnings("NullAway.Init") // set before each test
class LocalDirectoriesTest {
  private static final long PATIENCE_SECONDS = 60;

  private DelegatingCluster cluster;
  private Node a;
  private Node b;
  private InodeId directory;

  @BeforeEach
  void start(@TempDir Path journals) throws IOException {
    cluster = new DelegatingCluster(journals);
    a = cluster.node("a", true);
    b = cluster.node("b", true);
    directory = a.create(InodeId.ROOT, "d", FileType.DIRECTORY).inode();
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private static List<String> names(Node node, InodeId directory) {
    List<String> names = new ArrayList<>();
    Metadata.DirectoryPage page;
    long cookie = 0;
    do {
      page = node.metadata.list(directory, cookie);
      for (Metadata.Entry entry : page.entries()) {
        names.add(entry.name().toString());
        cookie = entry.cookie();
      }
    } while (!page.last());
    return names;
  }

  private static void await(String what, BooleanSupplier condition) throws InterruptedException {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
    while (!condition.getAsBoolean()) {
      assertThat(System.nanoTime() - end).as("still waiting for: %s", what).isNegative();
      TimeUnit.MILLISECONDS.sleep(5);
    }
  }

  @Test
  void aNewDirectoryIsDelegatedToItsMaker() {
    assertThat(cluster.holder(directory)).isEqualTo(a.id().value());
  }

  @Test
  void itsNodeNeedsNoServiceThere() throws Exception {
    a.create(directory, "first", FileType.FILE);
    cluster.cut();
    InodeId below = a.create(directory, "below", FileType.DIRECTORY).inode();
    a.create(below, "x", FileType.FILE);
    a.metadata.rename(below, Name.of("x"), directory, Name.of("y"), 0);
    a.metadata.unlink(directory, Name.of("first"));
    assertThat(names(a, directory)).containsExactly("below", "y");
    assertThat(a.metadata.lookup(directory, Name.of("y")).links()).isEqualTo(1);
    cluster.heal();
    assertThat(names(b, directory)).containsExactly("below", "y");
    assertThat(names(b, below)).isEmpty();
  }

  @Test
  void whoLooksGetsItReturned() {
    a.create(directory, "x", FileType.FILE);
    assertThat(names(b, directory)).containsExactly("x");
    assertThat(cluster.holder(directory)).isZero();
    b.create(directory, "y", FileType.FILE);
    a.create(directory, "z", FileType.FILE);
    assertThat(names(a, directory)).containsExactly("x", "y", "z");
    assertThat(names(b, directory)).containsExactly("x", "y", "z");
  }

  @Test
  void aRenameAcrossReturnsIt() {
    InodeId x = a.create(directory, "x", FileType.FILE).inode();
    a.metadata.rename(directory, Name.of("x"), InodeId.ROOT, Name.of("x"), 0);
    assertThat(a.metadata.lookup(InodeId.ROOT, Name.of("x")).inode()).isEqualTo(x);
    assertThat(names(a, directory)).isEmpty();
    assertThat(cluster.holder(directory)).isZero();
  }

  /** Otherwise a node that is killed in between would have a file whose bytes seem lost. */
  @Test
  void aFileHasItsRegionBeforeItIsInTheJournal() throws Exception {
    a.create(directory, "not-opened", FileType.FILE);
    cluster.cut(); // so the journal only grows
    long before = a.journalBytes();
    InodeId written =
        a.metadata
            .create(
                new NewInode(
                    directory,
                    Name.of("written"),
                    FileType.FILE,
                    0644,
                    0,
                    0,
                    0,
                    ByteString.EMPTY,
                    a.id(),
                    true,
                    true))
            .inode();
    assertThat(a.regions).containsExactly(Map.entry(written, before));
    assertThat(a.journalBytes()).isGreaterThan(before);
    cluster.heal();
  }

  @Test
  void aKilledNodeLosesNothing() throws Exception {
    a.create(directory, "first", FileType.FILE);
    cluster.cut();
    for (int i = 0; i < 100; i++) {
      a.create(directory, "x" + i, FileType.FILE);
    }
    a.metadata.unlink(directory, Name.of("first"));
    CompletableFuture<Node> restarted =
        CompletableFuture.supplyAsync(
            () -> {
              try {
                return a.killAndRestart();
              } catch (IOException e) {
                throw new AssertionError(e);
              }
            });
    cluster.heal();
    a = restarted.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
    assertThat(names(b, directory)).hasSize(100).doesNotContain("first").contains("x0", "x99");
    assertThat(names(a, directory)).hasSize(100);
  }

  @Test
  void syncWaitsForTheService() throws Exception {
    a.create(directory, "first", FileType.FILE);
    cluster.cut();
    InodeId x = a.create(directory, "x", FileType.FILE).inode();
    CompletableFuture<Void> synced = CompletableFuture.runAsync(a.metadata::sync);
    TimeUnit.MILLISECONDS.sleep(100);
    assertThat(synced).isNotDone();
    cluster.heal();
    synced.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
    assertThat(cluster.replica.<Boolean>read(names -> names.isSettled(x.value()))).isTrue();
  }

  @Test
  void aNodeThatRestedAndEndedLeavesItsDirectories() throws Exception {
    a.create(directory, "x", FileType.FILE);
    a.close();
    assertThat(names(b, directory)).containsExactly("x");
    b.metadata.unlink(directory, Name.of("x"));
    b.metadata.rmdir(InodeId.ROOT, Name.of("d"));
    assertThatThrownBy(() -> b.metadata.lookup(InodeId.ROOT, Name.of("d")))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOENT));
  }

  @Test
  void whatALostLeaseTookIsAskedForAgain() throws Exception {
    a.create(directory, "x", FileType.FILE);
    a.metadata.sync();
    await("the rest", () -> cluster.isIdle(a));
    cluster.cut();
    TimeUnit.SECONDS.sleep(3); // longer than the lease
    cluster.heal();
    await("the loss", () -> cluster.holder(directory) == 0);
    b.create(directory, "y", FileType.FILE);
    assertThat(names(a, directory)).containsExactly("x", "y");
    a.create(directory, "z", FileType.FILE);
    assertThat(names(b, directory)).containsExactly("x", "y", "z");
  }

  /** Two changes of an existing directory let the node have it. */
  private static void acquire(Node node, InodeId directory) throws InterruptedException {
    for (int i = 0; i < 2; i++) {
      node.create(directory, "passing", FileType.FILE);
      node.metadata.unlink(directory, Name.of("passing"));
      TimeUnit.MILLISECONDS.sleep(20); // longer than a returned directory stays with the service
    }
    node.create(directory, "passing", FileType.FILE);
    node.metadata.unlink(directory, Name.of("passing"));
  }

  @Test
  void anExistingDirectoryComesWithWhatIsInIt() throws Exception {
    InodeId below = a.create(directory, "below", FileType.DIRECTORY).inode();
    InodeId x = a.create(below, "x", FileType.FILE).inode();
    a.metadata.setXattr(x, new byte[] {'u', '.', 'a'}, new byte[] {7}, 0);
    assertThat(names(b, directory)).containsExactly("below");
    assertThat(names(b, below)).containsExactly("x");
    acquire(b, directory);
    assertThat(cluster.holder(directory)).isEqualTo(b.id().value());
    assertThat(cluster.holder(x)).isEqualTo(b.id().value());
    cluster.cut();
    assertThat(names(b, directory)).containsExactly("below");
    assertThat(b.metadata.xattr(x, new byte[] {'u', '.', 'a'})).containsExactly(7);
    b.metadata.rename(below, Name.of("x"), directory, Name.of("y"), 0);
    b.metadata.rmdir(directory, Name.of("below"));
    cluster.heal();
    assertThat(a.metadata.attributes(x)).isEqualTo(b.metadata.attributes(x));
    assertThat(names(a, directory)).containsExactly("y");
  }

  @Test
  void changesOfFilesCountForTheirDirectory() throws Exception {
    a.create(directory, "x", FileType.FILE);
    a.create(directory, "y", FileType.FILE);
    names(b, directory);
    TimeUnit.MILLISECONDS.sleep(20); // longer than a returned directory stays with the service
    for (String name : List.of("x", "y", "x", "y")) {
      InodeId file = b.metadata.lookup(directory, Name.of(name)).inode();
      b.metadata.setAttributes(file, new AttributeChange(0700, null, null, null, null, null));
    }
    assertThat(cluster.holder(directory)).isEqualTo(b.id().value());
    assertThat(a.metadata.lookup(directory, Name.of("y")).mode()).isEqualTo(0700);
  }

  /** They are returned before, because the service needs their state. */
  @Test
  void aDirectoryIsAcquiredAlthoughTheNodeHasPartsOfIt() throws Exception {
    names(b, directory);
    a.create(directory, "one", FileType.DIRECTORY);
    InodeId two = a.create(directory, "two", FileType.DIRECTORY).inode();
    a.create(two, "x", FileType.FILE);
    acquire(a, directory);
    assertThat(cluster.holder(directory)).isEqualTo(a.id().value());
    assertThat(names(a, two)).containsExactly("x");
    assertThat(names(b, directory)).containsExactly("one", "two");
    assertThat(names(b, two)).containsExactly("x");
  }

  /** If this host is lost, the service still has the name, and so the file needs its bytes. */
  @Test
  void anotherHomeHearsOfARemovalFromTheService() throws Exception {
    InodeId x = a.create(directory, "x", FileType.FILE).inode();
    names(b, directory);
    acquire(b, directory);
    assertThat(b.metadata.unlink(directory, Name.of("x"))).isEqualTo(Metadata.Removal.NOTHING);
    b.metadata.sync();
    assertThat(cluster.replica.<List<Long>>read(names -> names.inodes().dead(a.id().value(), 9)))
        .contains(x.value());
  }

  @Test
  void theServiceKnowsWhoWritesAFileOfAnotherHome() throws Exception {
    InodeId x = a.create(directory, "x", FileType.FILE).inode();
    names(b, directory);
    acquire(b, directory);
    b.metadata.open(x, true);
    assertThat(cluster.replica.<Boolean>read(names -> names.isSettled(x.value()))).isFalse();
  }

  /** Otherwise its home would have bytes of a file that the service never hears of. */
  @Test
  void theServiceKnowsANewFileOfAnotherHomeBeforeItIsUsed() {
    NewInode file =
        new NewInode(
            directory,
            Name.of("x"),
            FileType.FILE,
            0644,
            0,
            0,
            0,
            ByteString.EMPTY,
            b.id(),
            true,
            true);
    int before = cluster.replica.<Integer>read(names -> names.inodes().count());
    InodeId x = a.metadata.create(file).inode();
    assertThat(cluster.holder(directory)).isEqualTo(a.id().value());
    assertThat(cluster.replica.<Integer>read(names -> names.inodes().count()))
        .isGreaterThan(before);
    assertThat(cluster.replica.<Boolean>read(names -> names.isSettled(x.value()))).isFalse();
    assertThat(a.regions).isEmpty();
  }

  /** It leaves with any directory. */
  @Test
  void anOpenFileWithoutANameIsReturned() throws Exception {
    InodeId x = a.create(directory, "x", FileType.FILE).inode();
    names(b, directory);
    acquire(b, directory);
    b.metadata.open(x, false);
    b.metadata.unlink(directory, Name.of("x"));
    b.metadata.rmdir(InodeId.ROOT, Name.of("d"));
    b.metadata.sync();
    assertThat(a.metadata.attributes(x).links()).isZero();
  }

  @Test
  void aKilledNodeLosesNothingInAnAcquiredDirectory() throws Exception {
    a.create(directory, "x", FileType.FILE);
    names(b, directory);
    acquire(b, directory);
    b.create(directory, "y", FileType.FILE);
    b.metadata.unlink(directory, Name.of("x"));
    b = b.killAndRestart();
    assertThat(names(a, directory)).containsExactly("y");
    assertThat(names(b, directory)).containsExactly("y");
  }

  /** The service heard of the open, and closed the file before the journal did. */
  @Test
  void theHomeIsAskedForTheSizeOfWhatAKilledNodeWrote() throws Exception {
    InodeId x = a.create(directory, "x", FileType.FILE).inode();
    names(b, directory);
    acquire(b, directory);
    b.metadata.open(x, true);
    b.metadata.close(x, new RegionStat(48, 48, Instant.EPOCH, Instant.EPOCH));
    b = b.killAndRestart();
    Attributes found = a.metadata.lookup(directory, Name.of("x"));
    assertThat(found.atHome() || found.size() == 48).as(found.toString()).isTrue();
  }
}
