package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFiles.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Workers;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.simulation.SimulatedBucket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The mount interrupts the kernel's read-ahead if many requests wait for a slow origin. */
class InterruptedLoadTest extends CacheHosts {
  private static final int READ_BYTES = 128 << 10;

  InterruptedLoadTest(@TempDir Path directory) throws IOException {
    super(directory);
  }

  @ParameterizedTest
  @ValueSource(ints = {READ_BYTES, CachedCopy.PIECE_BYTES})
  void aPieceOfAnySizeArrivesAlthoughItsReadAheadIsInterrupted(int size) {
    cluster.addAll(1, 16 * MIB);
    awaitHosts(1);
    cluster.bucket.sizes.put("f", (long) size);
    TestCache cache = new TestCache(cluster, host(0));
    cache.refresh(host(0));

    try (OpenFile file = cache.open(host(0), "f")) {
      evictAll();
      cluster.bucket.gets.clear();
      cluster.bucket.bytesPerSecond = size;
      assertThat(interruptedRead(file)).isEqualTo(Errno.EINTR);
      cluster.pass(Duration.ofSeconds(2));
      assertThat(host(0).cached().findWhole(cache.inode(host(0), "f"))).isNotNull();

      byte[] expected = new byte[READ_BYTES];
      SimulatedBucket.bytesOf("f", 0, READ_BYTES).get(expected);
      assertSame(read(host(0), file, 0, READ_BYTES), expected);
    }
    assertThat(cluster.bucket.gets).containsExactly((long) size);
  }

  private Errno interruptedRead(OpenFile file) {
    CompletableFuture<Errno> failure = new CompletableFuture<>();
    try (Workers mount = new Workers(cluster.environment(), "mount", 1)) {
      mount.execute(() -> {
        try (TransferBuffer buffer = host(0).files().newBuffer(READ_BYTES)) {
          file.readPages(0, READ_BYTES, buffer, (address, count) -> {});
        } catch (FsException e) {
          failure.complete(e.errno());
        }
      });
      cluster.pass(Duration.ofMillis(500));
    }
    return cluster.join(failure);
  }
}
