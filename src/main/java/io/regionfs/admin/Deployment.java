package io.regionfs.admin;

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
}
