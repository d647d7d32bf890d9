package io.regionfs.testing.cluster;

import static io.regionfs.testing.Polling.await;

import org.jspecify.annotations.Nullable;

/**
 * Three hosts that the classes of one JVM use in turn, and find empty. For tests that change only
 * files: they hurt no host, set no quota, and expect no counter to begin at zero.
 */
public abstract class CommonCluster extends SharedCluster {
  private static volatile @Nullable ClusterFixture unused;

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(CommonCluster::closeUnused, "cluster-down"));
  }

  @Override
  protected final ClusterFixture start() throws Exception {
    ClusterFixture taken = unused;
    unused = null;
    return taken == null ? new ClusterFixture(3) : taken;
  }

  @Override
  protected final void end() throws Exception {
    try {
      // Clusters on RDMA devices would see each other's addresses and resources.
      if (!FabricUnderTest.isRdma()) {
        System.gc(); // unmaps files
        String empty = "chmod 755 $0 && find $0 -mindepth 1 -delete";
        cluster.shell.run("sh", "-c", empty, cluster.mnt(1)).succeeded();
        await("all is freed", () -> cluster.counter(1, "capacity", "clusterUsedBytes") == 0);
        unused = cluster;
      }
    } finally {
      if (unused == null) {
        cluster.close();
      }
    }
  }

  private static void closeUnused() {
    try {
      if (unused != null) {
        unused.close();
      }
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }
}
