package io.regionfs.daemon.admin;

import java.nio.file.Path;
import java.util.List;

/**
 * How the processes of a cluster are started: by hand, by {@code up}, or by Kubernetes. The
 * remedies differ. Hosts are given by their names in the cluster.
 */
public interface Deployment {
  /**
   * The line that runs a command of RegionFS on this cluster. The mount point is added to the
   * words.
   */
  String command(String... words);

  Remedy startHost(String host);

  Remedy startReplicas();

  Remedy readLog(String host);

  Remedy addMemory(String host);

  /** Whether nodes get {@code -o restart} although the user has not given it. */
  default boolean choosesRestart() {
    return false;
  }

  /** What the node needs beside its own directories. Cleaners of /tmp must spare these too. */
  default List<Path> directories() {
    return List.of();
  }

  /** The last known text of the file by which the cluster is ended; empty: there is none. */
  default String plan() {
    return "";
  }
}
