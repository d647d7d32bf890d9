package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;

/** Simulated hosts that agree on their keepers, with a cache of a directory. */
abstract class CacheHosts {
  final SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED, Duration.ZERO);
  final Path origin;

  CacheHosts(Path directory) throws IOException {
    this.origin = directory.toRealPath();
  }

  @AfterEach
  void end() throws IOException {
    cluster.close();
  }

  NodeHost host(int index) {
    return cluster.nodes.get(index);
  }

  /** Starts the hosts, and imports what the origin has now. */
  TestCache start(int hosts, long bytesOfEach) {
    cluster.addAll(hosts, bytesOfEach);
    awaitHosts(hosts);
    TestCache cache = new TestCache(cluster, host(0), origin);
    assertThat(cache.refresh(host(0)).failed()).isZero();
    return cache;
  }

  void awaitHosts(int hosts) {
    for (NodeHost host : cluster.running()) {
      cluster.eventually(() ->
          assertThat(host.metadata().recentNodes())
              .hasSize(hosts)
              .allMatch(node -> node.capacityBytes() > 0));
    }
  }

  /** Writes the files f0, f1 and so on. */
  List<byte[]> write(int files, int bytes) {
    return IntStream.range(0, files)
        .mapToObj(i -> TestCache.write(origin.resolve("f" + i), bytes, i))
        .toList();
  }

  long loaded(TestCache cache) {
    return cache.listed(host(0)).loadedBytes();
  }

  void evictAll() {
    cluster
        .running()
        .forEach(host -> List.copyOf(host.cached().all()).forEach(host.cached()::evict));
  }

  static byte[] read(NodeHost host, OpenFile file, long offset, int length) {
    byte[] found = new byte[length];
    try (TransferBuffer buffer = host.files().newBuffer(length)) {
      file.read(
          offset, length, buffer, (address, count) -> RawMemory.get(address, found, 0, count));
    }
    return found;
  }

  static void assertSame(byte[] found, byte[] expected) {
    assertThat(Arrays.mismatch(found, expected)).as("the first wrong byte").isNegative();
  }

  static void assertStale(Runnable call) {
    assertThatThrownBy(call::run)
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ESTALE));
  }
}
