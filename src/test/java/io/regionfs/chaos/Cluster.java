package io.regionfs.chaos;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The cluster that scripts/chaos has started.
 *
 * @param mounts of all hosts
 */
record Cluster(Commands commands, List<Path> mounts, List<LibraryHost> libraries) {
  /** Two, so that programs race for locks and atomic operations. */
  private static final int LIBRARIES = 2;

  /** Finds the mounts, and starts the library hosts. */
  static Cluster of(Commands commands, int hosts, int replicas)
      throws IOException, InterruptedException {
    List<String> service = new ArrayList<>();
    for (int replica = 1; replica <= replicas; replica++) {
      service.add(commands.cluster("address", "meta" + replica).text());
    }
    List<LibraryHost> libraries = new ArrayList<>();
    for (int host = 1; host <= LIBRARIES; host++) {
      libraries.add(new LibraryHost(commands, host, String.join(",", service)));
    }
    List<Path> mounts = new ArrayList<>();
    for (int host = 1; host <= hosts; host++) {
      mounts.add(Path.of(commands.cluster("mount-dir", host).text()));
    }
    return new Cluster(commands, mounts, libraries);
  }

  int hosts() {
    return mounts.size();
  }

  /**
   * @param host from 1
   */
  Path mount(int host) {
    return mounts.get(host - 1);
  }
}
