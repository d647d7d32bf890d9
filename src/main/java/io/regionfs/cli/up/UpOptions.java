package io.regionfs.cli.up;

import io.regionfs.base.model.UserInput;
import io.regionfs.cli.options.DiskCacheOptions;
import io.regionfs.jobs.ClusterRequest;
import io.regionfs.jobs.Staging;
import io.regionfs.net.verbs.disni.FabricRequest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options that {@code up} and {@code run} share. */
final class UpOptions {
  @Option(
      names = "--memory",
      paramLabel = "SIZE",
      description =
          "The maximum memory that each host lends: a size such as 4G, or a share of its memory"
              + " such as 50%%. Default: half of the free space in the memory directory, or of the"
              + " job's free memory if that is less.")
  private @Nullable String memory;

  @Option(
      names = "--memory-dir",
      paramLabel = "DIR",
      description = "A directory on a tmpfs that holds the lent memory. Default: /dev/shm.")
  private @Nullable Path memoryDirectory;

  @Mixin private final DiskCacheOptions disk = new DiskCacheOptions();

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
      paramLabel = "INTERFACE|IP/BITS|all",
      description =
          "The network to use, such as ib0 or 10.1.0.0/16. Default: the fastest network that"
              + " connects all hosts. Over TCP, all equally fast links are used too. With 'all', they"
              + " are also used with RDMA.")
  private @Nullable String network;

  @Option(
      names = "--fabric",
      paramLabel = "auto|soft|verbs",
      description = "RDMA (verbs), TCP (soft), or the faster one that works (auto, the default).")
  private FabricRequest.Wish fabric = FabricRequest.Wish.AUTO;

  @Option(
      names = "--encrypt",
      description =
          "Encrypt all traffic between the hosts; it then uses TCP. Default: $REGIONFS_ENCRYPT"
              + " (yes or no), or no.")
  private boolean encrypt;

  @Option(
      names = "--meta-replicas",
      paramLabel = "1|3",
      description =
          "The number of metadata replicas, which run on the first hosts. Three replicas"
              + " survive the loss of one host. Default: 3, or 1 for fewer than three hosts.")
  private @Nullable Integer replicas;

  @Option(
      names = "-o",
      paramLabel = "OPTS",
      description =
          "Options for each host's mount, such as replicas=2: see 'regionfs mount --help'.")
  private List<String> mountOptions = new ArrayList<>();

  /**
   * @throws IllegalArgumentException for what is wrong
   */
  ClusterRequest request(String mountPoint) {
    boolean encrypts =
        encrypt
            || UserInput.isOn(
                "$REGIONFS_ENCRYPT", System.getenv().getOrDefault("REGIONFS_ENCRYPT", ""));
    List<String> options = new ArrayList<>(mountOptions);
    options.addAll(disk.asMountOptions(Path.of(mountPoint)));
    return new ClusterRequest(
        new ClusterRequest.Mounts(memory, memoryDirectory, options),
        ClusterRequest.Links.of(
            Optional.ofNullable(network).map(UserInput::strip), fabric, encrypts),
        new ClusterRequest.Stages(
            Optional.ofNullable(stageIn)
                .map(path -> Staging.directory("--stage-in", path, mountPoint)),
            Optional.ofNullable(stageOut)
                .map(path -> Staging.directory("--stage-out", path, mountPoint)),
            Optional.ofNullable(stageOutFrom)
                .map(path -> Staging.subdirectory(Path.of(path), mountPoint))),
        replicas);
  }
}
