package io.regionfs.jobs.agent;

import io.regionfs.base.model.UserInput;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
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
 * @param replicas of the metadata service. They include every voter: a replica is listed before it
 *     starts, and until its removal is committed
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
    List<Member> members,
    History history) {

  /** A plan of 0.5.0 has no history, and numbers its replicas by their positions. */
  public ClusterPlan {
    List<Replica> numbered = new ArrayList<>();
    for (Replica one : replicas) {
      numbered.add(
          one.id != 0 ? one : new Replica(numbered.size() + 1, one.host, one.listen, false));
    }
    replicas = List.copyOf(numbered);
    history = Objects.requireNonNullElse(history, History.ofNew(replicas.size()));
  }

  /**
   * What has to be remembered when replicas move.
   *
   * @param wantedReplicas how many the cluster was founded with
   * @param lastId the highest number that a replica has had
   * @param revision counts the changes of the replicas
   */
  public record History(int wantedReplicas, int lastId, int revision) {
    public static History ofNew(int replicas) {
      return new History(replicas, replicas, 0);
    }
  }

  /** How the hosts were reached, so that later commands need not be told again. */
  public record Access(@Nullable String sshConfig, String stateDirectory) {}

  /** What all hosts must agree on. */
  public record Network(boolean rdma, boolean encrypts) {}

  /**
   * A replica of the metadata service, which listens at IP:PORT.
   *
   * @param joining whether it has not been seen as a voter yet
   */
  public record Replica(int id, String host, String listen, boolean joining) {}

  /**
   * A host with a node.
   *
   * @param host as the user has named it
   * @param furtherIps those of its other links, in the same order on all hosts
   */
  public record Member(
      String host, String ip, List<String> furtherIps, int port, MountSettings settings) {}

  /** The options of {@code mount} that the user chooses. */
  public record MountSettings(
      @Nullable String memory, String memoryDirectory, List<String> options) {}

  public Optional<Member> member(String host) {
    return members.stream().filter(member -> member.host().equals(host)).findFirst();
  }

  public List<String> replicaHosts() {
    return replicas.stream().map(Replica::host).toList();
  }

  /** Whether the service has no majority of its replicas while these hosts are away. */
  public boolean lacksMajorityWithout(Collection<String> away) {
    return 2 * replicaHosts().stream().filter(away::contains).count() >= replicas.size();
  }

  public List<String> hosts() {
    return members.stream().map(Member::host).toList();
  }

  /** The name of a host in the cluster, which is without the user of ssh. */
  public static String nameOf(String host) {
    return host.substring(host.lastIndexOf('@') + 1);
  }

  /** The member that has this name in the cluster, as the user has named it to {@code up}. */
  public Optional<String> hostNamed(String typed) {
    String name = UserInput.hostName(typed, hosts().stream().map(ClusterPlan::nameOf).toList());
    return hosts().stream().filter(host -> nameOf(host).equals(name)).findFirst();
  }

  public Optional<Replica> replicaOn(String host) {
    return replicas.stream().filter(replica -> replica.host.equals(host)).findFirst();
  }

  /** The next revision. */
  public ClusterPlan withReplicas(List<Replica> all) {
    int lastId = all.stream().mapToInt(Replica::id).reduce(history.lastId, Math::max);
    return copy(
        job,
        provisional,
        all,
        members,
        new History(history.wantedReplicas, lastId, history.revision + 1));
  }

  /** The arguments with which {@code up} or {@code down} finds these hosts without a note. */
  public List<String> arguments(String command, List<String> hosts) {
    List<String> words =
        new ArrayList<>(List.of(command, mountPoint, "--hosts", String.join(",", hosts)));
    if (access.sshConfig != null && Files.exists(Path.of(access.sshConfig))) {
      words.addAll(List.of("--ssh-config", access.sshConfig));
    }
    if (!Path.of(access.stateDirectory).equals(WorkDirectory.DEFAULT_PARENT)) {
      words.addAll(List.of("--state-dir", access.stateDirectory));
    }
    return words;
  }

  /** The same cluster when it outlives the command. */
  public ClusterPlan kept() {
    return copy(job, false, replicas, members, history);
  }

  ClusterPlan withoutJob() {
    return copy("", provisional, replicas, members, history);
  }

  public ClusterPlan with(List<Member> all) {
    return copy(job, provisional, replicas, all, history);
  }

  private ClusterPlan copy(
      String job,
      boolean provisional,
      List<Replica> replicas,
      List<Member> members,
      History history) {
    return new ClusterPlan(
        id,
        mountPoint,
        job,
        provisional,
        access,
        network,
        stageOut,
        stageOutFrom,
        replicas,
        members,
        history);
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
        members,
        history);
  }

  /** IP:PORT as the options of {@code mount} and {@code meta} take it. */
  public static String socket(String ip, int port) {
    return (ip.contains(":") ? "[" + ip + "]" : ip) + ":" + port;
  }
}
