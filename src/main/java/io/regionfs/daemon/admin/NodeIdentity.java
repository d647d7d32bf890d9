package io.regionfs.daemon.admin;

/**
 * What a node has written into its runtime directory, for a command that does not see that. Numbers
 * and paths are those of the node's namespaces.
 *
 * @param plan as {@link Deployment#plan}
 */
public record NodeIdentity(
    long pid,
    long start,
    String mountPoint,
    String stateDirectory,
    String memoryDirectory,
    boolean ownsCluster,
    long lentBytes,
    String plan) {}
