package io.regionfs.cli;

/** An ordinary user's nodes, with the features of Linux 5.15: there most descriptors are cached. */
class UsersRacingReadersIT extends RacingReadersIT {
  @Override
  ClusterFixture start() throws Exception {
    return ClusterFixture.asUserWithMemory(2, "after-5.15", MEMORY);
  }
}
