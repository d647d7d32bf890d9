package io.regionfs.fs.pages;

import io.regionfs.testing.cluster.ClusterFixture;

/** The same where the node itself has to wait for write-backs. */
class RefusedStoresOfOldKernelsIT extends RefusedStoresIT {
  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(2, "after-6.8");
  }
}
