package io.regionfs.testing.cluster;

import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;

/** Tests of one class share a cluster. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
public abstract class SharedCluster {
  private final int hosts;
  private final int replicas;
  private final Object[] mountOptions;
  protected ClusterFixture cluster;

  /** Two hosts. */
  protected SharedCluster() {
    this(2, 1);
  }

  /**
   * @param replicas of the metadata service
   * @param mountOptions of every host
   */
  @SuppressWarnings("NullAway.Init") // set before the first test
  protected SharedCluster(int hosts, int replicas, Object... mountOptions) {
    this.hosts = hosts;
    this.replicas = replicas;
    this.mountOptions = mountOptions;
  }

  @BeforeAll
  protected final void up() throws Exception {
    cluster = start();
  }

  protected ClusterFixture start() throws Exception {
    return new ClusterFixture(hosts, replicas, mountOptions);
  }

  @AfterAll
  @SuppressWarnings("NullAway") // null if the hosts could not be made or the tests are skipped
  protected final void down() throws Exception {
    if (cluster != null) {
      end();
    }
  }

  protected void end() throws Exception {
    cluster.close();
  }
}
