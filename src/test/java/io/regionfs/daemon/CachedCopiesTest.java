package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;
import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.daemon.ModelFiles.hasWhole;
import static io.regionfs.daemon.ModelFiles.set;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.SpareMemory;
import io.regionfs.caching.copies.CacheStatus;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.copies.PieceClaim;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How hosts fetch sealed files, give their replicas up, and restore files from them. */
class CachedCopiesTest {
  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final Operator operator = cluster.operator();
  private final ModelFiles made = new ModelFiles();

  CachedCopiesTest() throws IOException {
    cluster.checkInvariants();
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  private NodeHost host(int index) {
    return cluster.nodes.get(index);
  }

  private long bytesFromHomes() {
    return cluster.running().stream().mapToLong(host -> host.cached().status().sourceBytes()).sum();
  }

  @Test
  void theHomeSendsAFileOnceToEightHostsThatReadItInAnyOrder() {
    cluster.addAll(9, 32 * MIB);
    int size = 12 * MIB + 123;
    ModelFile large = made.sealed(host(0), InodeId.ROOT, size);
    ModelFile small = made.sealed(host(0), InodeId.ROOT, 100 << 10);

    List<Runnable> reads = new ArrayList<>();
    for (int i = 1; i <= 8; i++) {
      NodeHost reader = host(i);
      int first = i * MIB + i;
      reads.add(() -> {
        large.checkRead(reader, first, MIB);
        large.check(reader);
        small.check(reader);
      });
    }
    cluster.inParallel(reads);

    assertThat(bytesFromHomes()).isBetween((long) size, 2L * size);
    assertThat(host(0).cached().status().files()).isZero();
    for (int i = 1; i <= 8; i++) {
      small.check(host(i));
      CacheStatus status = host(i).cached().status();
      assertThat(status.files()).isEqualTo(2);
      assertThat(status.hits()).isPositive();
      assertThat(status.heldBytes()).isZero();
      assertThat(host(i).lent().status().allocatedBytes()).isZero();
    }
  }

  @Test
  void aPrefetchCountsAsTrafficAndEachLaterOpenAsAHit() {
    cluster.addAll(2, 8 * MIB);
    ModelFile weights = made.sealed(host(0), InodeId.ROOT, 3 * MIB);
    assertThat(operator.prefetch(host(1), weights)).isEmpty();
    assertThat(host(1).node().core().transfers())
        .containsEntry(host(0).id(), new RemoteTraffic.Bytes(3 * MIB, 0));

    try (OpenFile _ = host(1).files().open(weights.inode, O_RDONLY, CALLER);
        OpenFile _ = host(1).files().open(weights.inode, O_RDONLY, CALLER)) {
      assertThat(host(1).cached().status()).extracting("hits", "misses").containsExactly(2L, 0L);
    }
  }

  @Test
  void replicasUseOnlyFreeMemoryAndGoFirst() {
    cluster.addAll(3, 8 * MIB);
    ModelFile first = made.sealed(host(0), InodeId.ROOT, 3 * MIB);
    ModelFile second = made.sealed(host(0), InodeId.ROOT, 3 * MIB);
    assertThat(operator.prefetch(host(1), first, second)).isEmpty();
    assertThat(operator.prefetch(host(2), first, second)).isEmpty();
    first.check(host(1));

    ModelFile own = made.create(host(1), InodeId.ROOT, 4 * MIB);
    assertThat(operator.layout(own).hosts()).containsExactly(host(1).id());
    assertThat(hasWhole(host(1), first)).isTrue();
    assertThat(hasWhole(host(1), second)).isFalse();
    assertThat(operator.prefetch(host(1), first, second)).contains("no free memory");
    assertFails(Errno.EPERM, () -> first.truncate(host(1), 0));
    assertThat(operator.prefetch(host(2), own)).contains("not sealed");

    own.write(host(1), 4 * MIB, new byte[MIB], false);
    own.write(host(1), 5 * MIB, new byte[MIB], false);
    assertThat(host(1).cached().status().bytes()).isBetween(1L, 2L * MIB);
    long before = bytesFromHomes();
    second.check(host(1));
    assertThat(bytesFromHomes()).as("a host without room reads from a peer").isEqualTo(before);

    second.descriptors.put(host(1), host(1).files().open(second.inode, O_RDONLY, CALLER));
    second.checkRead(host(1), 0, 10);
    assertThat(operator.evict(host(2), second)).isEmpty();
    assertThat(hasWhole(host(2), second)).isFalse();
    second.check(host(1));
  }

  @Test
  void replicasGiveWayToProgramsAndCostNoFileItsRoom() {
    cluster.addAll(2, 32 * MIB);
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 8 * MIB);
    CachedCopies cached = host(1).cached();
    leaveToNode(host(1), 10 * MIB);
    assertThat(operator.prefetch(host(1), file)).isEmpty();
    leaveToNode(host(1), 5 * MIB);
    cluster.eventually(() -> assertThat(cached.status().bytes()).isBetween(2L * MIB, 5L * MIB));
    assertThat(operator.prefetch(host(1), file)).contains("no free memory");
    ModelFile own = made.create(host(1), InodeId.ROOT, 6 * MIB);
    assertThat(operator.layout(own).hosts()).containsExactly(host(1).id());
    file.check(host(1));
    assertThat(cached.status().bytes()).isZero();
    leaveToNode(host(1), 16 * MIB);
    cluster.eventually(() -> assertThat(operator.prefetch(host(1), file)).isEmpty());
  }

  @ParameterizedTest
  @CsvSource({"40, 16", "20, 4"})
  void piecesThatTheKernelHasGiveWayToItsPagesIfMemoryIsShort(int roomMib, int keptMib) {

    cluster.addAll(2, 64 * MIB);
    ModelFile first = made.sealed(host(0), InodeId.ROOT, 8 * MIB);
    ModelFile second = made.sealed(host(0), InodeId.ROOT, 8 * MIB);
    leaveToNode(host(1), (long) roomMib * MIB);
    assertThat(operator.prefetch(host(1), first, second)).isEmpty();
    cluster.pass(Duration.ofSeconds(1));
    try (TransferBuffer buffer = host(1).files().newBuffer(MIB)) {
      for (ModelFile shard : List.of(first, second)) {
        OpenFile mapped = host(1).files().open(shard.inode, O_RDONLY, CALLER);
        shard.descriptors.put(host(1), mapped);
        for (int at = 0; at < 8 * MIB; at += MIB) {
          mapped.readPages(at, MIB, buffer, ReadSink.into(buffer, MIB));
        }
      }
    }
    assertThat(host(1).cached().status().bytes()).isEqualTo((long) keptMib * MIB);
    assertThat(bytesFromHomes()).as("no piece goes before it is read").isEqualTo(16 * MIB);
    first.check(host(1));
    second.check(host(1));
  }

  @Test
  void aPieceArrivesInItsOwnMemoryAndTheKernelGetsItFromThere() {
    cluster.useSoftwareDevice();
    cluster.addAll(2, 16 * MIB);
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 4 * MIB);
    Attributes attributes = host(1).files().attributes(file.inode);
    CachedCopy replica =
        Objects.requireNonNull(host(1).cached().admit(PieceClaim.needed(attributes, 1, 0), null));
    assertThat(replica.claim(1, 2)).isEqualTo(2);
    replica.fill(
        1,
        piece -> RawMemory.putByte(piece.address() + 5, (byte) 7),
        use -> fail("it has asked for a buffer"));
    replica.giveBack(1).complete(null);

    List<Long> addresses = new ArrayList<>();
    try (OpenFile mapped = host(1).files().open(file.inode, O_RDONLY, CALLER);
        TransferBuffer buffer = host(1).files().newBuffer(MIB)) {
      for (int at = 2 * MIB; at < 4 * MIB; at += MIB) {
        mapped.readPages(at, MIB, buffer, (address, count) -> addresses.add(address));
      }
    }
    assertThat(addresses.get(1) - addresses.get(0)).as("in one mapping").isEqualTo(MIB);
    assertThat(RawMemory.getByte(addresses.get(0) + 5)).isEqualTo((byte) 7);
  }

  @Test
  void aPieceThatIsEvictedUnderWayComesBackOnlyWhenItsWriterHasEnded() {
    cluster.addAll(2, 8 * MIB);
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 4 * MIB);
    CachedCopies cached = host(1).cached();
    PieceClaim both = PieceClaim.prefetch(host(1).files().attributes(file.inode), 1);
    CachedCopy replica = Objects.requireNonNull(cached.admit(both, null));
    assertThat(replica.claim(0, 1)).isOne();
    assertThat(replica.claim(0, 2)).as("for a second thread").isZero();

    cached.giveUp(replica, 0, new FsException(Errno.EIO, "a test"), true);
    assertThat(cached.admit(both, null)).isNull();
    assertThat(replica.arrivalOf(0)).isNotDone();
    replica.giveBack(0).complete(null);

    assertThat(cached.admit(both, null)).isSameAs(replica);
    file.check(host(1));
    assertThat(replica.isWhole()).isTrue();
  }

  @Test
  void aPrefetchOfAFileThatIsThereEndsAtOnceAndAsksNoOtherHost() {
    cluster.addAll(2, 32 * MIB);
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 20 * MIB);
    assertThat(operator.prefetch(host(1), file)).isEmpty();

    var calls = cluster.network.record(call -> call.request().hasHome());
    long start = cluster.environment().nanos();
    assertThat(operator.prefetch(host(1), file)).isEmpty();
    assertThat(calls)
        .singleElement()
        .matches(call -> call.request().getHome().getCache().hasPrefetch());
    assertThat(Duration.ofNanos(cluster.environment().nanos() - start))
        .isLessThan(Duration.ofMillis(100));
  }

  @Test
  void aReplicaEndsWithItsFileAlsoIfItsHomeHasBecomeABackup() {
    cluster.addAll(2, 8 * MIB);
    ModelFiles.set(host(0), InodeId.ROOT, "replicas", "2");
    ModelFile file = made.sealed(host(0), InodeId.ROOT, MIB);
    cluster.eventually(
        () -> assertThat(operator.layout(file).parts()).noneMatch(ReplicaSet::lacksReplicas));
    cluster.addAll(1, 4 * MIB);
    file.check(host(2));
    file.close(host(2));
    assertThat(operator.move(file.inode, host(0), host(1))).isEmpty();
    cluster.pass(Duration.ofSeconds(20));
    assertThat(host(0).lent().heldCopies().has(file.inode)).isTrue();
    assertThat(hasWhole(host(2), file)).isTrue();

    host(1).files().unlink(InodeId.ROOT, Objects.requireNonNull(file.place).name());

    cluster.eventually(() -> assertThat(host(2).cached().all()).isEmpty());
  }

  @Test
  void aSmallFileCostsItsFirstReaderOneCallAndItsHomeOneTransfer() {
    cluster.addAll(3, 8 * MIB);
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 100_000);
    var calls = cluster.network.record(call -> call.request().hasHome());
    file.check(host(1));
    assertThat(calls).hasSize(1);
    file.check(host(2));
    assertThat(calls).hasSize(3);
    assertThat(bytesFromHomes()).isEqualTo(100_000);
    assertThat(hasWhole(host(1), file) && hasWhole(host(2), file)).isTrue();
  }

  @Test
  void aFullHostKeepsCopiesOfSmallFilesThatAreReadInSmallSteps() {
    cluster.addAll(1, 16 * MIB);
    cluster.addAll(1, 2 * MIB);
    for (int i = 0; i < 30; i++) {
      ModelFile file = made.sealed(host(0), InodeId.ROOT, 250_000);
      file.descriptors.put(host(1), host(1).files().open(file.inode, O_RDONLY, CALLER));
      for (int at = 0; at < 250_000; at += 50_000) {
        file.checkRead(host(1), at, 50_000);
      }
      file.close(host(1));
      assertThat(hasWhole(host(1), file)).as("file %d", i).isTrue();
    }
  }

  /** The host's programs take all other memory. */
  static void leaveToNode(NodeHost host, long bytes) {
    LentMemory lent = host.lent();
    lent.spare()
        .watch()
        .follow(tmpfs ->
            new SpareMemory(
                bytes
                    - lent.usedBytes()
                    - host.cached().all().stream().mapToLong(CachedCopy::presentBytes).sum(),
                Duration.ofMillis(50)));
  }

  @Test
  void aReplicaThatTheKernelUsesStaysAndCountsAsUsed() throws Exception {
    cluster.addAll(2, 8 * MIB);
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 3 * MIB);
    assertThat(operator.prefetch(host(1), file)).isEmpty();
    CachedCopy replica = Objects.requireNonNull(host(1).cached().find(file.inode));
    try (BackingFile given = Objects.requireNonNull(replica.passThrough())) {
      assertThat(Files.size(Path.of("/proc/self/fd/" + given.descriptor()))).isEqualTo(3 * MIB);
      assertThat(host(1).cached().status().heldBytes()).isEqualTo(3 * MIB);
      assertThat(operator.evict(host(1), file)).contains("open or mapped");
    }
    cluster.eventually(() -> assertThat(operator.evict(host(1), file)).isEmpty());
    assertThat(host(1).cached().status().bytes()).isZero();
  }

  @Test
  void aFullHostRestoresAFileWhoseHomeHasEnded() {
    cluster.addAll(3, 8 * MIB);
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 5 * MIB);
    ModelFile uncached = made.sealed(host(0), InodeId.ROOT, 100);
    assertThat(operator.prefetch(host(1), file)).isEmpty();
    host(0).kill();
    cluster.awaitLeaseEnd(host(0));

    file.check(host(2));
    assertFails(Errno.EIO, () -> uncached.check(host(2)));
    cluster.eventually(
        () -> assertThat(operator.layout(file).hosts()).containsExactly(host(1).id()));

    cluster.startAgain(host(0));
    cluster.eventually(() -> assertThat(host(0).lent().status().regions()).isOne());
    uncached.check(host(2));
    file.check(host(0));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRestoredFileTakesAsMuchMemoryAsBefore(boolean striped) {
    cluster.addAll(2, 24 * MIB);
    InodeId limited = made.directory(host(0), InodeId.ROOT);
    if (striped) {
      set(host(0), limited, "stripe", "2x64K");
    }
    QuotaMessages.SetLimits limits =
        new QuotaMessages.SetLimits(null, 2L * MIB, null, limited.value());
    assertThat(operator.quotas().set(limits).unaware()).isEmpty();
    ModelFile sparse = made.create(host(0), limited, 5000);
    byte[] lastOfAPage = new byte[300 << 10];
    lastOfAPage[lastOfAPage.length - 1] = 1;
    sparse.write(host(0), 3 * MIB, lastOfAPage, false);
    sparse.truncate(host(0), 7 * MIB + 3);
    sparse.image = sparse.image.write(3 * MIB, lastOfAPage).truncate(7 * MIB + 3);
    sparse.close(host(0));
    ModelFiles.seal(host(0), sparse.inode);
    assertThat(operator.prefetch(host(1), sparse)).isEmpty();
    host(0).kill();
    cluster.awaitLeaseEnd(host(0));

    cluster.eventually(
        () -> assertThat(operator.layout(sparse).hosts()).containsExactly(host(1).id()));
    sparse.checkRead(host(1), 0, MIB);
    sparse.checkRead(host(1), 3 * MIB - 1, MIB);
    sparse.checkRead(host(1), 7 * MIB, MIB);
    assertThat(host(1).lent().status().allocatedBytes())
        .isEqualTo(8192 + lastOfAPage.length)
        .isEqualTo(host(1).files().attributes(sparse.inode).allocatedBytes());
    made.create(host(1), limited, MIB).close(host(1));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRestoreWaitsForSpareMemoryAndTheLastCopyServesAllHosts(boolean striped) {
    cluster.addAll(2, 32 * MIB);
    InodeId directory = made.directory(host(0), InodeId.ROOT);
    if (striped) {
      set(host(0), directory, "stripe", "2x64K");
    }
    ModelFile file = made.create(host(0), directory, 7 * MIB);
    file.truncate(host(0), 8 * MIB); // a file with a hole is never linked
    file.image = file.image.truncate(8 * MIB);
    file.close(host(0));
    ModelFiles.seal(host(0), file.inode);
    cluster.addAll(1, 32 * MIB);
    made.lookUpDirectories(host(2));
    leaveToNode(host(1), 13 * MIB);
    leaveToNode(host(2), 0);
    assertThat(operator.prefetch(host(1), file)).isEmpty();
    long before = host(1).lent().usedBytes();

    host(0).kill();
    file.check(host(2));
    cluster.pass(Duration.ofSeconds(30));
    file.check(host(1));
    file.check(host(2));
    assertThat(host(1).lent().usedBytes()).isEqualTo(before);

    leaveToNode(host(1), 16 * MIB);
    cluster.eventually(
        () -> assertThat(operator.layout(file).hosts()).containsExactly(host(1).id()));
    file.check(host(2));
  }

  @Test
  void aRepairTakesOnlySpareMemory() {
    cluster.addAll(2, 32 * MIB);
    set(host(0), InodeId.ROOT, "replicas", "2");
    leaveToNode(host(1), 0); // a program's own writes do not ask
    ModelFile file = made.create(host(0), InodeId.ROOT, 8 * MIB);
    file.close(host(0));
    cluster.addAll(1, 32 * MIB);
    leaveToNode(host(2), 6 * MIB);

    var attempts = cluster.network.record(call -> call.request().getHome().hasMakeCopy());
    host(0).kill();
    cluster.awaitLeaseEnd(host(0));
    cluster.pass(Duration.ofSeconds(20));
    assertThat(host(2).lent().usedBytes()).isZero();
    assertThat(attempts).hasSizeBetween(1, 10);
    file.check(host(2));

    leaveToNode(host(2), 9 * MIB);
    cluster.eventually(
        () -> assertThat(operator.layout(file).part(0).inSync()).contains(host(2).id()));
  }

  @Test
  void aMoveDisplacesCachedReplicasButNoProgram() {
    cluster.addAll(2, 32 * MIB);
    ModelFile file = made.create(host(0), InodeId.ROOT, 8 * MIB);
    file.close(host(0));
    leaveToNode(host(1), 7 * MIB);
    assertThat(operator.prefetch(host(1), made.sealed(host(0), InodeId.ROOT, 6 * MIB))).isEmpty();
    assertThat(operator.move(file.inode, host(0), host(1))).contains("need its memory");

    leaveToNode(host(1), 9 * MIB);
    cluster.pass(Duration.ofSeconds(1));
    assertThat(operator.move(file.inode, host(0), host(1))).isEmpty();
    assertThat(host(1).cached().status().bytes()).isZero();
    file.check(host(0));
  }

  @Test
  void aMoveEndsWhenAProgramGrowsMeanwhile() {
    cluster.addAll(2, 32 * MIB);
    ModelFile file = made.create(host(0), InodeId.ROOT, 20 * MIB);
    file.close(host(0));
    LentMemory target = host(1).lent();
    target
        .spare()
        .watch()
        .follow(tmpfs -> new SpareMemory(target.usedBytes() == 0 ? 30 * MIB : 0, Duration.ZERO));

    assertThat(operator.move(file.inode, host(0), host(1))).contains("no room");
    cluster.eventually(() -> assertThat(target.usedBytes()).isZero());
    file.check(host(1));
  }

  @Test
  void theOtherStripesStayReadableWhenOneIsLost() {
    cluster.addAll(3, 16 * MIB);
    InodeId striped = made.directory(host(0), InodeId.ROOT);
    set(host(0), striped, "stripe", "2x64K");
    ModelFile file = made.sealed(host(0), striped, 8 * MIB);
    NodeHost lost = cluster.host(operator.layout(file).part(1).primary());
    NodeHost reader = host(lost.equals(host(1)) ? 2 : 1);
    made.lookUpDirectories(reader);
    lost.kill();
    cluster.awaitLeaseEnd(lost);

    for (int offset = 0; offset < 8 * MIB; offset += 128 << 10) {
      file.checkRead(reader, offset, 64 << 10);
    }
    assertThat(reader.cached().status().bytes()).as("no piece is tried for ever").isZero();
    assertFails(Errno.EIO, () -> file.checkRead(reader, 64 << 10, 1));
    assertThat(operator.prefetch(reader, file)).isNotEmpty().doesNotContain("no free memory");

    cluster.startAgain(lost);
    assertThat(operator.prefetch(reader, file)).isEmpty();
    file.check(reader);
  }

  @Test
  void aHomeThatIsOnlyUnmountedKeepsItsFiles() {
    cluster.addAll(3, 8 * MIB);
    ModelFile file = made.sealed(host(0), InodeId.ROOT, 3 * MIB);
    assertThat(operator.prefetch(host(1), file)).isEmpty();
    host(0).stop();
    cluster.awaitLeaseEnd(host(0));
    assertThat(operator.evict(host(1), file)).contains("last copy");
    file.check(host(1));
    cluster.pass(Duration.ofSeconds(10)); // several times as long as a restore takes to begin

    cluster.startAgain(host(0));
    cluster.eventually(() -> assertThat(operator.evict(host(1), file)).isEmpty());
    assertThat(operator.layout(file).hosts()).containsExactly(host(0).id());
    file.check(host(2));
  }

  @Test
  void aHostOfOneStripeRestoresTheOthersWhenAHostIsBackWithoutItsMemory() {
    cluster.addAll(2, 8 * MIB);
    InodeId striped = made.directory(host(0), InodeId.ROOT);
    set(host(0), striped, "stripe", "2x64K");
    ModelFile file = made.sealed(host(0), striped, 3 * MIB);
    ModelFile uncached = made.sealed(host(0), striped, MIB);
    QuotaMessages.SetLimits full =
        new QuotaMessages.SetLimits(null, 4L * MIB, null, striped.value());
    assertThat(operator.quotas().set(full).unaware()).isEmpty();
    assertThat(operator.prefetch(host(1), file)).isEmpty();
    host(0).kill();
    host(0).loseMemory();
    cluster.startAgain(host(0));

    assertThat(operator.isLostAt(host(0), file.inode)).isFalse();
    assertThat(operator.isLostAt(host(0), uncached.inode)).isTrue();
    cluster.eventually(
        () -> assertThat(operator.layout(file).hosts()).containsExactly(host(1).id()));
    file.check(host(0));
    file.check(host(1));
    cluster.eventually(() -> assertThat(operator.checkQuotas().right()).isTrue());
  }
}
