package io.regionfs.cli;

/** On the paths of Linux 5.15, where every mapped descriptor is cached. */
class BorrowedMemoryOfOldKernelsIT extends BorrowedMemoryCases {
  @Override
  ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(2, "after-5.15");
  }
}
