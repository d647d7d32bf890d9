package io.regionfs.fs.pages;

import io.regionfs.testing.cluster.ClusterFixture;

/** On the paths of Linux 5.15, where every mapped descriptor is cached. */
class BorrowedMemoryOfOldKernelsIT extends BorrowedMemoryCases {
  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(2, "after-5.15");
  }
}
