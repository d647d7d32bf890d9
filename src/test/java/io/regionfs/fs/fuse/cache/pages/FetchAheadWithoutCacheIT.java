package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Before Linux 6.6, reads go through the kernel's pages even with {@code -o nocache}. */
@Tag("full")
@Timeout(300)
class FetchAheadWithoutCacheIT extends SharedCluster {
  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(
        2, "after-5.15", "-o", "nocache", "--metrics-listen", "127.0.0.1:9470");
  }

  @Test
  void nothingIsFetchedAhead() throws Exception {
    cluster
        .exec(
            2,
            "python3",
            FetchAheadIT.PROGRAM,
            "without_a_cache",
            cluster.mnt(1).resolve("f"),
            cluster.mnt(2).resolve("f"))
        .succeeded();
  }
}
