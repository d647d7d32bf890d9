package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;

/** The same contracts on a cluster. */
class ClusterProviderTest
    implements PathContract,
        ChannelContract,
        AsynchronousContract,
        LockContract,
        TreeContract,
        AttributesContract,
        WatchContract,
        ProgramsContract {
  private final TestCluster cluster = new TestCluster();
  private final Path directory = cluster.joined().getPath("/dir");

  ClusterProviderTest() throws IOException {
    Files.createDirectory(directory);
  }

  @Override
  public Path directory() {
    return directory;
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
    assertThat(cluster.regions.handles).hasValue(0);
    assertThat(cluster.regions.buffers).hasValue(0);
  }
}
