package io.regionfs.fs.fuse;

import io.regionfs.testing.cluster.ClusterFixture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** In root's mounts, with passthrough at the home, where requests come over io_uring. */
@ExtendWith(UringSwitch.class)
@Tag("full")
class UringWordsIT extends WordCases {
  @Override
  protected ClusterFixture start() throws Exception {
    return new ClusterFixture(3, 1, "-o", "transport=uring");
  }

  @Test
  void waitersTakeHalfOfAQueue() throws Exception {
    run("half_of_a_queue", "plain");
  }
}
