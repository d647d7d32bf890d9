package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.testing.cluster.ClusterFixture;

/** An ordinary user's nodes, with the features of Linux 5.15: there most descriptors are cached. */
class UsersRacingReadersIT extends RacingReadersIT {
  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUserWithMemory(2, "after-5.15", MEMORY);
  }
}
