package io.regionfs.cli.up.agent;

import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A cluster of {@code up}. Each of its hosts stores it as JSON, and a later version must be able to
 * take that cluster down: components keep their names.
 *
 * @param job the Slurm job with which it ends; empty: none
 * @param provisional whether it ends with the command that has made it
 * @param stageOut where {@code down} copies the files
 * @param stageOutFrom the subdirectory that it copies, relative to the mount point; null: all
 * @param replicas of the metadata service; the first has the number 1
 */
public record ClusterPlan(
    String id,
    String mountPoint,
    String job,
    boolean provisional,
    Access access,
    Network network,
    @Nullable String stageOut,
    @Nullable String stageOutFrom,
    List<Replica> replicas,
    List<Member> members) {

  /** How the hosts were reached, so that later commands need not be told again. */
  public record Access(@Nullable String sshConfig, String stateDirectory) {}

  /** What all hosts must agree on. */
  public record Network(boolean rdma, boolean encrypts) {}

  /** A replica of the metadata service, which listens at IP:PORT. */
  public record Replica(String host, String listen) {}

  /**
   * A host with a node.
   *
   * @param host as the user has named it
   */
  public record Member(String host, String ip, int port, MountSettings settings) {}

  /** The options of {@code mount} that the user chooses. */
  public record MountSettings(
      @Nullable String memory, String memoryDirectory, List<String> options) {}

  public Optional<Member> member(String host) {
    return members.stream().filter(member -> member.host().equals(host)).findFirst();
  }

  public List<String> hosts() {
    return members.stream().map(Member::host).toList();
  }

  /** The same cluster when it outlives the command. */
  public ClusterPlan kept() {
    return new ClusterPlan(
        id, mountPoint, job, false, access, network, stageOut, stageOutFrom, replicas, members);
  }

  ClusterPlan withoutJob() {
    return new ClusterPlan(
        id,
        mountPoint,
        "",
        provisional,
        access,
        network,
        stageOut,
        stageOutFrom,
        replicas,
        members);
  }

  public ClusterPlan with(List<Member> all) {
    return new ClusterPlan(
        id, mountPoint, job, provisional, access, network, stageOut, stageOutFrom, replicas, all);
  }

  /**
   * What is not given stays as it is.
   *
   * @param from an empty text: all files
   */
  public ClusterPlan withStageOut(Optional<String> target, Optional<String> from) {
    String subdirectory = from.orElse(stageOutFrom);
    return new ClusterPlan(
        id,
        mountPoint,
        job,
        provisional,
        access,
        network,
        target.orElse(stageOut),
        "".equals(subdirectory) ? null : subdirectory,
        replicas,
        members);
  }

  /** IP:PORT as the options of {@code mount} and {@code meta} take it. */
  public static String socket(String ip, int port) {
    return (ip.contains(":") ? "[" + ip + "]" : ip) + ":" + port;
  }
}
