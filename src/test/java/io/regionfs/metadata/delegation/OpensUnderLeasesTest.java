package io.regionfs.metadata.delegation;

import static io.regionfs.base.model.InodeId.ROOT;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.proto.Query;
import io.regionfs.simulation.Consensus.Room;
import io.regionfs.simulation.NodeHost;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** File systems of several nodes that open files under leases. */
@SuppressWarnings("MustBeClosedChecker") // closed by the test or with the file system
class OpensUnderLeasesTest extends DelegationScript {
  private static final int O_RDONLY = 0;
  private static final int O_RDWR = 2;
  private static final Caller CALLER = new Caller(0, 0, 42);
  private static final Name NAME = Name.of("f");
  private static final Name OTHER = Name.of("g");
  private static final byte[] XATTR = {'u', 's', 'e', 'r', '.', 'x'};
  private static final int STEPS = Integer.getInteger("regionfs.opens.steps", 1000);

  private final NodeHost readerNode = add(ALWAYS_ASKS);
  private final RegionFileSystem reader = readerNode.files();
  private final RegionFileSystem other = add(ALWAYS_ASKS).files();
  private final InodeId file = other.makeFile(ROOT, NAME, 0644, CALLER).inode();

  /** Except those that follow renewals at any time. */
  private long commits() {
    return cluster.consensus.log().stream().filter(one -> !one.getOperation().hasDropped()).count();
  }

  private void elect() {
    cluster.consensus.elect();
    cluster.await(cluster.consensus::hasLeader, () -> "nobody leads");
  }

  private void await(BooleanSupplier condition) {
    cluster.eventually(() -> assertThat(condition.getAsBoolean()).isTrue());
  }

  private boolean exists(InodeId inode) {
    Query query = Query.newBuilder().setAttributesOf(inode.value()).build();
    return cluster.consensus.read(names -> names.query(query)).getErrno() == 0;
  }

  private void lease(RegionFileSystem system, InodeId inode) {
    await(() -> system.attributes(inode) != null && system.leasedNanos(inode) > 0);
  }

  /** Opens the file, and checks that the service does not hear of it. */
  private OpenFile openSilently(RegionFileSystem system, InodeId inode) {
    lease(system, inode);
    calls.clear();
    OpenFile open = system.open(inode, O_RDONLY, CALLER);
    assertThat(calls).isEmpty();
    return open;
  }

  private void assertLivesUntilClosed(OpenFile open) {
    assertThat(reader.attributes(file).links()).isZero();
    reader.setXattr(file, XATTR, XATTR, 0, CALLER);
    assertThat(reader.xattr(file, XATTR)).isEqualTo(XATTR);
    reader.open(file, O_RDONLY, CALLER).close();
    assertThat(exists(file)).isTrue();
    open.close();
    await(() -> !exists(file));
  }

  @Test
  void anOpenAndCloseCostNoCallAndNoCommit() {
    lease(reader, file);
    calls.clear();
    long commits = commits();
    for (int i = 0; i < 100; i++) {
      reader.open(file, O_RDONLY, CALLER).close();
    }
    assertThat(calls).isEmpty();
    assertThat(commits()).isEqualTo(commits);
    assertThat(reader.openInodes()).isZero();
  }

  @Test
  void aFileThatIsClosedAgainIsRemovedByOneCommit() {
    openSilently(reader, file).close();
    long commits = commits();
    other.unlink(ROOT, NAME);
    assertThat(exists(file)).isFalse();
    assertThat(commits()).isEqualTo(commits + 1);
  }

  @Test
  void aFileOutlivesTheUnlinkOfAnotherNode() {
    OpenFile open = openSilently(reader, file);
    other.unlink(ROOT, NAME);
    assertLivesUntilClosed(open);
  }

  @Test
  void aFileOutlivesTheUnlinkOfItsReader() {
    OpenFile open = openSilently(reader, reader.lookup(ROOT, NAME).inode());
    reader.unlink(ROOT, NAME);
    assertLivesUntilClosed(open);
  }

  @Test
  void aFileOutlivesItsReplacement() {
    other.makeFile(ROOT, OTHER, 0644, CALLER);
    OpenFile open = openSilently(reader, file);
    other.rename(ROOT, OTHER, ROOT, NAME, 0);
    assertLivesUntilClosed(open);
  }

  @Test
  void aChangeByTheReaderDoesNotLoseItsOpen() {
    OpenFile open = openSilently(reader, file);
    reader.setXattr(file, XATTR, XATTR, 0, CALLER);
    other.unlink(ROOT, NAME);
    assertLivesUntilClosed(open);
  }

  @Test
  void aWriterOnTheSameNodeDoesNotLoseTheOpen() {
    OpenFile open = openSilently(reader, file);
    reader.open(file, O_RDWR, CALLER).close();
    other.unlink(ROOT, NAME);
    assertLivesUntilClosed(open);
  }

  @Test
  void aNewLeaderHearsOfTheOpen() {
    OpenFile open = openSilently(reader, file);
    elect();
    other.unlink(ROOT, NAME);
    assertLivesUntilClosed(open);
  }

  @Test
  void anOpenThatAFullLogCouldNotTakeReachesTheNextLeader() {
    OpenFile open = openSilently(reader, file);
    cluster.consensus.setRoom(Room.NONE);
    assertThatThrownBy(() -> other.unlink(ROOT, NAME)).hasMessageContaining("ENOSPC");
    cluster.consensus.setRoom(Room.RESERVE);
    elect();
    other.unlink(ROOT, NAME);
    cluster.consensus.setRoom(Room.PLENTY);
    assertLivesUntilClosed(open);
  }

  @Test
  void aReaderCanLock() {
    LockRequest lock = new LockRequest(1, true, LockRequest.Kind.EXCLUSIVE, 0, Long.MAX_VALUE, 42);
    try (OpenFile first = openSilently(reader, file);
        OpenFile second = openSilently(other, file)) {
      first.lock(lock, false);
      assertThatThrownBy(() -> second.lock(lock, false)).hasMessageContaining("EAGAIN");
    }
  }

  @Test
  void aFileWithoutANameIsNotOpenedUnderALease() {
    OpenFile open = openSilently(other, file);
    other.unlink(ROOT, NAME);
    lease(reader, file);
    assertThatThrownBy(() -> reader.open(file, O_RDONLY, CALLER)).hasMessageContaining("ENOENT");
    open.close();
    await(() -> !exists(file));
  }

  @Test
  void aFileThatHasEndedWithItsProcessIsStale() {
    readerNode.metadata().setExporter(file, new ExportingProcess(1, 1));
    OpenFile open = openSilently(other, file);
    readerNode.metadata().endExport(file);
    assertThat(other.attributes(file).links()).isZero();
    assertThatThrownBy(() -> reader.open(file, O_RDONLY, CALLER)).hasMessageContaining("ESTALE");
    open.close();
    await(() -> !exists(file));
  }

  @Test
  void anOpenThatNoProgramHasIsClosedAfterARenewal() {
    readerNode.metadata().open(file, false);
    other.unlink(ROOT, NAME);
    await(() -> !exists(file) && reader.openInodes() == 0);
  }

  @Test
  void aDirectoryIsDelegatedWithoutTheFileThatAnotherNodeReads() {
    InodeId directory = other.makeDirectory(ROOT, OTHER, 0755, CALLER).inode();
    other.rename(ROOT, NAME, directory, NAME, 0);
    OpenFile open = openSilently(reader, file);
    RegionFileSystem worker = add().files();
    for (int i = 0; i < 100; i++) {
      worker.makeFile(directory, Name.of("made" + i), 0644, CALLER);
    }
    assertThat(holderOf(file)).isEqualTo(NodeId.NONE);
    worker.unlink(directory, NAME);
    assertThat(holderOf(directory)).isNotEqualTo(NodeId.NONE);
    assertLivesUntilClosed(open);
  }

  @Test
  void anOpenGoesWithItsDirectoryToTheReader() {
    InodeId directory = other.makeDirectory(ROOT, OTHER, 0755, CALLER).inode();
    other.rename(ROOT, NAME, directory, NAME, 0);
    RegionFileSystem worker = add().files();
    OpenFile open = openSilently(worker, file);
    for (int i = 0; i < 100_000 && holderOf(directory).equals(NodeId.NONE); i++) {
      worker.makeFile(directory, Name.of("made" + i), 0644, CALLER);
    }
    assertThat(holderOf(directory)).isNotEqualTo(NodeId.NONE);
    worker.unlink(directory, NAME);
    assertThat(worker.attributes(file).links()).isZero();
    open.close();
    worker.sync();
    await(() -> !exists(file));
  }

  @Test
  void inADelegatedDirectoryAnOpenIsNoCommandUntilItIsNeeded() {
    NodeHost node = add();
    RegionFileSystem worker = node.files();
    InodeId directory = worker.makeDirectory(ROOT, OTHER, 0755, CALLER).inode();
    InodeId first = worker.makeFile(directory, NAME, 0644, CALLER).inode();
    InodeId second = worker.makeFile(directory, OTHER, 0644, CALLER).inode();
    worker.sync();
    awaitIdle(node);
    calls.clear();
    worker.open(first, O_RDONLY, CALLER).close();
    worker.sync();
    assertThat(calls).isEmpty();
    try (OpenFile removedHere = openSilently(worker, first);
        OpenFile removedThere = openSilently(worker, second)) {
      worker.unlink(directory, NAME);
      other.unlink(directory, OTHER);
      assertThat(worker.attributes(first).links()).isZero();
      assertThat(worker.attributes(second).links()).isZero();
      removedHere.fsync(false);
      removedThere.fsync(false);
    }
    await(() -> !exists(first) && !exists(second));
  }

  /** Threads of three nodes open, remove and replace the same files, while leaders change. */
  @Test
  @Tag("slow")
  void noOpenFileDisappearsAndNoClosedOneStays() {
    List<InodeId> directories = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      directories.add(other.makeDirectory(ROOT, Name.of("d" + i), 0755, CALLER).inode());
    }
    int inodes = cluster.consensus.read(names -> names.inodes().count());
    List<RegionFileSystem> nodes = List.of(reader, add().files(), add().files());
    List<Runnable> threads = new ArrayList<>();
    for (int i = 0; i < 2 * nodes.size(); i++) {
      int node = i % nodes.size();
      Program program = new Program(nodes.get(node), directories, node, new Random(SEED + i));
      Runnable sometimes = i == 0 ? cluster.consensus::elect : () -> {};
      threads.add(() -> program.run(sometimes));
    }
    cluster.inParallel(threads);
    for (InodeId directory : directories) {
      readerNode
          .metadata()
          .list(directory, 0)
          .entries()
          .forEach(e -> other.unlink(directory, e.name()));
    }
    await(() -> cluster.consensus.read(names -> names.inodes().count()) == inodes);
    await(() -> nodes.stream().allMatch(node -> node.openInodes() == 0));
  }

  private record Opened(InodeId inode, OpenFile file) {}

  private record Program(
      RegionFileSystem system, List<InodeId> directories, int usual, Random random) {
    private static final int NAMES = 12;

    void run(Runnable sometimes) {
      List<Opened> open = new ArrayList<>();
      for (int step = 1; step <= STEPS; step++) {
        try {
          step(open);
        } catch (FsException e) {
          assertThat(e.errno()).as(e.getMessage()).isIn(Errno.ENOENT, Errno.EEXIST);
        }
        open.forEach(one -> system.attributes(one.inode));
        if (open.size() > random.nextInt(8)) {
          open.remove(random.nextInt(open.size())).file.close();
        }
        if (step % 250 == 0) {
          sometimes.run();
        }
      }
      open.forEach(one -> one.file.close());
    }

    private void step(List<Opened> open) {
      switch (random.nextInt(16)) {
        case 0, 1, 2 -> system.makeFile(directory(), name(), 0644, CALLER);
        case 3 -> system.unlink(directory(), name());
        case 4 -> system.rename(directory(), name(), directory(), name(), 2 * random.nextInt(2));
        case 5 -> system.link(any(), directory(), name());
        case 6 -> system.setXattr(any(), XATTR, XATTR, 0, CALLER);
        default -> {
          InodeId inode = any();
          int flags = random.nextInt(20) == 0 ? O_RDWR : O_RDONLY;
          open.add(new Opened(inode, system.open(inode, flags, CALLER)));
        }
      }
    }

    private InodeId any() {
      return system.lookup(directory(), name()).inode();
    }

    /** Mostly one for each node, so that it is delegated now and then. */
    private InodeId directory() {
      return directories.get(random.nextInt(20) == 0 ? random.nextInt(directories.size()) : usual);
    }

    private Name name() {
      return Name.of("f" + random.nextInt(NAMES));
    }
  }
}
