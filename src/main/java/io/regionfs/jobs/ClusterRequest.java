package io.regionfs.jobs;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.HostAddress;
import io.regionfs.jobs.agent.RdmaOptions;
import io.regionfs.net.verbs.disni.FabricRequest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The cluster that the user asks for. Null stands for an option that was not given. */
public record ClusterRequest(
    Mounts mounts, Links links, Stages stages, @Nullable Integer replicas) {
  private static final int REPLICAS = 3;

  public record Mounts(
      @Nullable String memory, @Nullable Path memoryDirectory, List<String> options) {}

  /**
   * The networks to use.
   *
   * @param network an interface, or IP/BITS
   * @param allCards whether RDMA too uses all equally fast links, as TCP always does
   */
  public record Links(
      Optional<String> network, boolean allCards, FabricRequest.Wish fabric, boolean encrypts) {

    /** Linux lets no interface have this name. */
    private static final String ALL = "all";

    /**
     * @param network the value of {@code --network}
     */
    public static Links of(Optional<String> network, FabricRequest.Wish fabric, boolean encrypts) {
      Optional<String> named = network.filter(text -> !text.equals(ALL));
      return new Links(named, network.isPresent() && named.isEmpty(), fabric, encrypts);
    }
  }

  public record Stages(Optional<Path> in, Optional<Path> out, Optional<String> outFrom) {}

  /**
   * @throws IllegalArgumentException for what is wrong, before any host is asked
   */
  void check(int hosts) {
    if (mounts.memory != null) {
      UserInput.memory(mounts.memory, () -> 1L << 40);
    }
    var _ = RdmaOptions.of(mounts.options).request(links.fabric);
    if (replicas != null && replicas != 1 && replicas != REPLICAS) {
      throw new IllegalArgumentException("--meta-replicas takes 1 or 3");
    }
    if (replicas != null && replicas > hosts) {
      throw new IllegalArgumentException("--meta-replicas 3 needs three hosts");
    }
    if (links.encrypts && links.fabric == FabricRequest.Wish.VERBS) {
      throw new IllegalArgumentException("RDMA devices cannot encrypt: leave out --fabric verbs");
    }
  }

  FabricRequest.Wish fabric() {
    return links.encrypts ? FabricRequest.Wish.SOFT : links.fabric;
  }

  int replicas(int hosts) {
    return replicas != null ? replicas : hosts < REPLICAS ? 1 : REPLICAS;
  }

  /**
   * The options that were given and that a member of a running cluster does not have.
   *
   * @param addresses of its host
   */
  List<String> differences(
      ClusterPlan plan, ClusterPlan.Member member, List<HostAddress> addresses) {
    ClusterPlan.MountSettings given = settings(Optional.of(plan));
    ClusterPlan.MountSettings has = member.settings();
    List<String> found = new ArrayList<>();
    if (mounts.memory != null && !mounts.memory.equals(has.memory())) {
      found.add("--memory");
    }
    if (mounts.memoryDirectory != null && !given.memoryDirectory().equals(has.memoryDirectory())) {
      found.add("--memory-dir");
    }
    if (!mounts.options.isEmpty() && !mounts.options.equals(has.options())) {
      found.add("-o " + ShellQuoting.quote(String.join(",", mounts.options)));
    }
    if (links.network.isPresent()
        && addresses.stream()
            .noneMatch(one ->
                one.ip().equals(member.ip()) && NetworkChoice.matches(links.network.get(), one))) {
      found.add("--network");
    }
    long cards =
        addresses.stream().filter(HostAddress::rdma).map(HostAddress::device).distinct().count();
    if (links.allCards && plan.network().rdma() && cards > 1 && member.furtherIps().isEmpty()) {
      found.add("--network all");
    }
    if (links.fabric != FabricRequest.Wish.AUTO
        && (links.fabric == FabricRequest.Wish.VERBS) != plan.network().rdma()) {
      found.add("--fabric");
    }
    if (replicas != null && replicas != plan.history().wantedReplicas()) {
      found.add("--meta-replicas");
    }
    return found;
  }

  /** What is not given is as on the first host of the running cluster. */
  ClusterPlan.MountSettings settings(Optional<ClusterPlan> running) {
    ClusterPlan.MountSettings first =
        running
            .map(plan -> plan.members().get(0).settings())
            .orElse(new ClusterPlan.MountSettings(null, "/dev/shm", List.of()));
    return new ClusterPlan.MountSettings(
        mounts.memory == null ? first.memory() : mounts.memory,
        mounts.memoryDirectory == null
            ? first.memoryDirectory()
            : mounts.memoryDirectory.toAbsolutePath().normalize().toString(),
        mounts.options.isEmpty() ? first.options() : mounts.options);
  }
}
