package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;
import static io.regionfs.daemon.SealedCluster.MIB;
import static io.regionfs.daemon.SealedCluster.assertFails;
import static io.regionfs.daemon.SealedCluster.hasWhole;
import static io.regionfs.daemon.SealedCluster.set;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.admin.QuotaMessages;
import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.data.BackingFile;
import io.regionfs.model.Errno;
import io.regionfs.model.InodeId;
import io.regionfs.store.CacheStatus;
import io.regionfs.store.CachedReplica;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How hosts fetch sealed files, give their replicas up, and restore files from them. */
@Timeout(120)
@SuppressWarnings("NullAway.Init") // set at the start of each test
class CachedReplicasTest {
  @TempDir private Path directory;
  private SealedCluster hosts;

  private void start(int count, int memoryBytes) throws Exception {
    hosts = new SealedCluster();
    hosts.addHosts(directory, count, memoryBytes);
  }

  @AfterEach
  void stop() {
    hosts.close();
  }

  private Host host(int index) {
    return hosts.host(index);
  }

  private long bytesFromHomes() {
    return hosts.cluster.running().stream()
        .mapToLong(host -> host.cached().status().sourceBytes())
        .sum();
  }

  @Test
  void theHomeSendsAFileOnceToEightHostsThatReadItInAnyOrder() throws Exception {
    start(9, 32 * MIB);
    int size = 12 * MIB + 123;
    ModelFile large = hosts.sealed(host(0), InodeId.ROOT, size);
    ModelFile small = hosts.sealed(host(0), InodeId.ROOT, 100 << 10);

    ExecutorService readers = Executors.newCachedThreadPool();
    try {
      List<Future<?>> reads = new ArrayList<>();
      for (int i = 1; i <= 8; i++) {
        Host reader = host(i);
        int first = i * MIB + i;
        reads.add(
            readers.submit(
                () -> {
                  large.checkRead(reader, first, MIB);
                  large.check(reader);
                  small.check(reader);
                }));
      }
      for (Future<?> read : reads) {
        read.get();
      }
    } finally {
      readers.shutdownNow();
    }

    assertThat(bytesFromHomes()).isBetween((long) size, 2L * size);
    assertThat(host(0).cached().status().files()).isZero();
    for (int i = 1; i <= 8; i++) {
      small.check(host(i));
      CacheStatus status = host(i).cached().status();
      assertThat(status.files()).isEqualTo(2);
      assertThat(status.hits()).isPositive();
      assertThat(status.heldBytes()).isZero();
      assertThat(host(i).memory().allocatedBytes()).isZero();
    }
  }

  @Test
  void replicasUseOnlyFreeMemoryAndGoFirst() throws Exception {
    start(3, 8 * MIB);
    ModelFile first = hosts.sealed(host(0), InodeId.ROOT, 3 * MIB);
    ModelFile second = hosts.sealed(host(0), InodeId.ROOT, 3 * MIB);
    assertThat(hosts.prefetch(host(1), first, second)).isEmpty();
    assertThat(hosts.prefetch(host(2), first, second)).isEmpty();
    first.check(host(1));

    ModelFile own = hosts.create(host(1), InodeId.ROOT, 4 * MIB);
    assertThat(hosts.layout(own).hosts()).containsExactly(host(1).id());
    assertThat(hasWhole(host(1), first)).isTrue();
    assertThat(hasWhole(host(1), second)).isFalse();
    assertThat(hosts.prefetch(host(1), first, second)).contains("no free memory");
    assertFails(Errno.EPERM, () -> first.truncate(host(1), 0));
    assertThat(hosts.prefetch(host(2), own)).contains("not sealed");

    own.write(host(1), 4 * MIB, new byte[MIB], false);
    own.write(host(1), 5 * MIB, new byte[MIB], false);
    assertThat(host(1).cached().status().files()).isZero();
    long before = bytesFromHomes();
    second.check(host(1));
    assertThat(bytesFromHomes()).as("a host without room reads from a peer").isEqualTo(before);

    second.descriptors.put(host(1), host(1).files().open(second.inode, O_RDONLY, CALLER));
    second.checkRead(host(1), 0, 10);
    assertThat(hosts.evict(host(2), second)).isEmpty();
    assertThat(hasWhole(host(2), second)).isFalse();
    second.check(host(1));
  }

  @Test
  void aReplicaThatTheKernelUsesStaysAndCountsAsUsed() throws Exception {
    start(2, 8 * MIB);
    ModelFile file = hosts.sealed(host(0), InodeId.ROOT, 3 * MIB);
    assertThat(hosts.prefetch(host(1), file)).isEmpty();
    CachedReplica replica = Objects.requireNonNull(host(1).cached().find(file.inode));
    try (BackingFile given = Objects.requireNonNull(replica.passThrough())) {
      assertThat(Files.size(Path.of("/proc/self/fd/" + given.descriptor()))).isEqualTo(3 * MIB);
      assertThat(host(1).cached().status().heldBytes()).isEqualTo(3 * MIB);
      assertThat(hosts.evict(host(1), file)).contains("open or mapped");
    }
    hosts.cluster.eventually(() -> assertThat(hosts.evict(host(1), file)).isEmpty());
    assertThat(host(1).cached().status().bytes()).isZero();
  }

  @Test
  void aFullHostRestoresAFileWhoseHomeHasEnded() throws Exception {
    start(3, 8 * MIB);
    ModelFile file = hosts.sealed(host(0), InodeId.ROOT, 5 * MIB);
    ModelFile uncached = hosts.sealed(host(0), InodeId.ROOT, 100);
    assertThat(hosts.prefetch(host(1), file)).isEmpty();
    host(0).kill();
    hosts.cluster.endLease(host(0));

    file.check(host(2));
    assertFails(Errno.EIO, () -> uncached.check(host(2)));
    hosts.cluster.eventually(
        () -> assertThat(hosts.layout(file).hosts()).containsExactly(host(1).id()));

    host(0).start();
    hosts.cluster.eventually(() -> assertThat(host(0).memory().regions()).isOne());
    uncached.check(host(2));
    file.check(host(0));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRestoredFileTakesAsMuchMemoryAsBefore(boolean striped) throws Exception {
    start(2, 24 * MIB);
    InodeId limited = hosts.directory(host(0), InodeId.ROOT);
    if (striped) {
      set(host(0), limited, "stripe", "2x64K");
    }
    QuotaMessages.SetLimits limits =
        new QuotaMessages.SetLimits(null, 2L * MIB, null, limited.value());
    assertThat(hosts.cluster.quotas().set(limits).unaware()).isEmpty();
    ModelFile sparse = hosts.create(host(0), limited, 5000);
    byte[] lastOfAPage = new byte[300 << 10];
    lastOfAPage[lastOfAPage.length - 1] = 1;
    sparse.write(host(0), 3 * MIB, lastOfAPage, false);
    sparse.truncate(host(0), 7 * MIB + 3);
    sparse.image = sparse.image.write(3 * MIB, lastOfAPage).truncate(7 * MIB + 3);
    sparse.close(host(0));
    SealedCluster.seal(host(0), sparse.inode);
    assertThat(hosts.prefetch(host(1), sparse)).isEmpty();
    host(0).kill();
    hosts.cluster.endLease(host(0));

    hosts.cluster.eventually(
        () -> assertThat(hosts.layout(sparse).hosts()).containsExactly(host(1).id()));
    sparse.checkRead(host(1), 0, MIB);
    sparse.checkRead(host(1), 3 * MIB - 1, MIB);
    sparse.checkRead(host(1), 7 * MIB, MIB);
    assertThat(host(1).memory().allocatedBytes())
        .isEqualTo(8192 + lastOfAPage.length)
        .isEqualTo(host(1).files().attributes(sparse.inode).allocatedBytes());
    hosts.create(host(1), limited, MIB).close(host(1));
  }

  @Test
  void aHomeThatIsOnlyUnmountedKeepsItsFiles() throws Exception {
    start(3, 8 * MIB);
    ModelFile file = hosts.sealed(host(0), InodeId.ROOT, 3 * MIB);
    assertThat(hosts.prefetch(host(1), file)).isEmpty();
    host(0).stop();
    hosts.cluster.endLease(host(0));
    assertThat(hosts.evict(host(1), file)).contains("last copy");
    file.check(host(1));
    Thread.sleep(1000); // several times as long as a restore takes to begin

    host(0).start();
    hosts.cluster.eventually(() -> assertThat(hosts.evict(host(1), file)).isEmpty());
    assertThat(hosts.layout(file).hosts()).containsExactly(host(0).id());
    file.check(host(2));
  }

  @Test
  void aHostOfOneStripeRestoresTheOthersWhenAHostIsBackWithoutItsMemory() throws Exception {
    start(2, 8 * MIB);
    InodeId striped = hosts.directory(host(0), InodeId.ROOT);
    set(host(0), striped, "stripe", "2x64K");
    ModelFile file = hosts.sealed(host(0), striped, 3 * MIB);
    ModelFile uncached = hosts.sealed(host(0), striped, MIB);
    QuotaMessages.SetLimits full =
        new QuotaMessages.SetLimits(null, 4L * MIB, null, striped.value());
    assertThat(hosts.cluster.quotas().set(full).unaware()).isEmpty();
    assertThat(hosts.prefetch(host(1), file)).isEmpty();
    host(0).kill();
    host(0).loseMemory();
    host(0).start();

    assertThat(hosts.cluster.isLostAt(host(0), file.inode)).isFalse();
    assertThat(hosts.cluster.isLostAt(host(0), uncached.inode)).isTrue();
    hosts.cluster.eventually(
        () -> assertThat(hosts.layout(file).hosts()).containsExactly(host(1).id()));
    file.check(host(0));
    file.check(host(1));
    hosts.cluster.eventually(
        () ->
            assertThat(hosts.cluster.quotas().check(new QuotaMessages.Check(false)).right())
                .isTrue());
  }
}
