package io.regionfs.cli.up;

import io.regionfs.cli.up.agent.ClusterPlan;
import io.regionfs.cli.up.agent.HostAddress;
import io.regionfs.model.UserInput;
import io.regionfs.posix.ShellWords;
import io.regionfs.verbs.disni.FabricRequest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that {@code up} and {@code run} share. */
final class UpOptions {
  private static final int REPLICAS = 3;

  @Option(
      names = "--memory",
      paramLabel = "SIZE",
      description =
          "The most memory that each host lends: 4G, or 50%% of its memory. Default: half of the"
              + " free space in the memory directory.")
  private @Nullable String memory;

  @Option(
      names = "--memory-dir",
      paramLabel = "DIR",
      description = "The tmpfs of that memory. Default: /dev/shm.")
  private @Nullable Path memoryDirectory;

  @Option(
      names = "--stage-in",
      paramLabel = "DIR",
      description =
          "Copy the contents of this directory into the new filesystem, on all hosts in parallel.")
  private @Nullable Path stageIn;

  @Option(
      names = "--stage-out",
      paramLabel = "DIR",
      description =
          "At the end, copy the files into this directory. If that fails, the cluster stays up.")
  private @Nullable Path stageOut;

  @Option(
      names = "--stage-out-from",
      paramLabel = "SUBDIR",
      description = "Stage out only the contents of this directory of the filesystem.")
  private @Nullable String stageOutFrom;

  @Option(
      names = "--network",
      paramLabel = "INTERFACE|IP/BITS",
      description =
          "The network to use: ib0, or 10.1.0.0/16. Default: the fastest that connects all hosts.")
  private @Nullable String network;

  @Option(
      names = "--fabric",
      paramLabel = "auto|soft|verbs",
      description = "RDMA (verbs), TCP (soft), or RDMA if all hosts have it (auto, the default).")
  private FabricRequest.Wish fabric = FabricRequest.Wish.AUTO;

  @Option(
      names = "--encrypt",
      description =
          "Encrypt all traffic between the hosts; it then uses TCP. Default: what"
              + " $REGIONFS_ENCRYPT says (yes or no), or no.")
  private boolean encrypt;

  @Option(
      names = "--meta-replicas",
      paramLabel = "1|3",
      description =
          "How many of the first hosts run the metadata service. Three survive the loss of one."
              + " Default: 3, or 1 for fewer than three hosts.")
  private @Nullable Integer replicas;

  @Option(
      names = "-o",
      paramLabel = "OPTS",
      description = "Options for each host's mount, as replicas=2: see 'regionfs mount --help'.")
  private List<String> mountOptions = new ArrayList<>();

  /**
   * @throws IllegalArgumentException for what is wrong, before any host is asked
   */
  void check(String mountPoint, int hosts) {
    if (memory != null) {
      UserInput.memory(memory, () -> 1L << 40);
    }
    if (replicas != null && replicas != 1 && replicas != REPLICAS) {
      throw new IllegalArgumentException("--meta-replicas takes 1 or 3");
    }
    if (replicas != null && replicas > hosts) {
      throw new IllegalArgumentException("--meta-replicas 3 needs three hosts");
    }
    if (encrypts() && fabric == FabricRequest.Wish.VERBS) {
      throw new IllegalArgumentException("RDMA devices cannot encrypt: leave out --fabric verbs");
    }
    stageIn = stageIn == null ? null : Staging.directory("--stage-in", stageIn, mountPoint);
    stageOut = stageOut == null ? null : Staging.directory("--stage-out", stageOut, mountPoint);
    stageOutFrom =
        stageOutFrom == null ? null : Staging.subdirectory(Path.of(stageOutFrom), mountPoint);
  }

  Optional<Path> stageIn() {
    return Optional.ofNullable(stageIn);
  }

  Optional<Path> stageOut() {
    return Optional.ofNullable(stageOut);
  }

  Optional<String> stageOutFrom() {
    return Optional.ofNullable(stageOutFrom);
  }

  Optional<String> network() {
    return Optional.ofNullable(network).map(UserInput::strip);
  }

  boolean encrypts() {
    return encrypt
        || UserInput.isOn(
            "$REGIONFS_ENCRYPT", System.getenv().getOrDefault("REGIONFS_ENCRYPT", ""));
  }

  FabricRequest.Wish fabric() {
    return encrypts() ? FabricRequest.Wish.SOFT : fabric;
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
    if (memory != null && !memory.equals(has.memory())) {
      found.add("--memory");
    }
    if (memoryDirectory != null && !given.memoryDirectory().equals(has.memoryDirectory())) {
      found.add("--memory-dir");
    }
    if (!mountOptions.isEmpty() && !mountOptions.equals(has.options())) {
      found.add("-o " + ShellWords.quote(String.join(",", mountOptions)));
    }
    if (network().isPresent()
        && addresses.stream()
            .noneMatch(
                one ->
                    one.ip().equals(member.ip()) && NetworkChoice.matches(network().get(), one))) {
      found.add("--network");
    }
    if (fabric != FabricRequest.Wish.AUTO
        && (fabric == FabricRequest.Wish.VERBS) != plan.network().rdma()) {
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
        memory == null ? first.memory() : memory,
        memoryDirectory == null
            ? first.memoryDirectory()
            : memoryDirectory.toAbsolutePath().normalize().toString(),
        mountOptions.isEmpty() ? first.options() : mountOptions);
  }
}
