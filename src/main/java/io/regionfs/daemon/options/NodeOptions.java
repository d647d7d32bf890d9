package io.regionfs.daemon.options;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.LibC;
import io.regionfs.caching.disk.DiskOptions;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.fs.fuse.FuseOptions;
import io.regionfs.net.verbs.disni.FabricRequest;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The options of a node. All paths are absolute.
 *
 * @param metadata the replicas of the metadata service; empty: the node runs its own
 * @param listen the address to listen at, with port 0 for any port; null: the node chooses
 * @param memoryBytes the most to lend; 0: half of what is free
 * @param memoryDirectory the node makes its directory for lent memory below this one
 * @param keepOnDisk the directory for a copy of the memory while the node is stopped; null: there
 *     is none
 * @param disk where pieces of caches are kept; null: only in memory
 * @param name the name of the node; null: the host's name
 * @param metrics the address for Prometheus; null: there are no metrics
 * @param page the address for the page that shows the cluster; null: there is none
 */
public record NodeOptions(
    Path mountPoint,
    List<InetSocketAddress> metadata,
    @Nullable InetSocketAddress listen,
    long memoryBytes,
    Path memoryDirectory,
    HugePageUse hugePages,
    Path stateDirectory,
    @Nullable Path keepOnDisk,
    @Nullable DiskOptions disk,
    @Nullable String name,
    FabricRequest fabric,
    SecretChoice secret,
    @Nullable InetSocketAddress metrics,
    @Nullable InetSocketAddress page,
    MountFlags flags) {
  public NodeOptions {
    metadata = List.copyOf(metadata);
  }

  public boolean ownsCluster() {
    return metadata.isEmpty();
  }

  /** The same options with the address that the node has found. */
  public NodeOptions listeningAt(InetSocketAddress address) {
    return with(address, memoryBytes, secret);
  }

  public NodeOptions lending(long bytes) {
    return with(listen, bytes, secret);
  }

  public NodeOptions with(SecretChoice decided) {
    return with(listen, memoryBytes, decided);
  }

  /** Null: none is named, which in a running node means that there is no secret. */
  public @Nullable Path secretFile() {
    return secret.file();
  }

  private NodeOptions with(@Nullable InetSocketAddress address, long bytes, SecretChoice choice) {
    return new NodeOptions(
        mountPoint,
        metadata,
        address,
        bytes,
        memoryDirectory,
        hugePages,
        stateDirectory,
        keepOnDisk,
        disk,
        name,
        fabric,
        choice,
        metrics,
        page,
        flags);
  }

  /** The command line from which {@code regionfs mount} reads the same options. */
  public List<String> commandLine() {
    List<String> words = new ArrayList<>(List.of("mount"));
    if (!metadata.isEmpty()) {
      words.add("--meta");
      words.add(metadata.stream().map(Addresses::text).collect(Collectors.joining(",")));
    }
    if (listen != null) {
      words.add("--listen");
      words.add(
          listen.getPort() == 0 ? listen.getAddress().getHostAddress() : Addresses.text(listen));
    }
    if (memoryBytes != 0) {
      words.add("--memory");
      words.add(memoryBytes + (memoryBytes < UserInput.LEAST_PLAIN_MEMORY ? "B" : ""));
    }
    words.addAll(List.of("--memory-dir", memoryDirectory.toString()));
    words.addAll(List.of("--huge-pages", hugePages.word()));
    words.addAll(List.of("--state-dir", stateDirectory.toString()));
    if (keepOnDisk != null) {
      words.addAll(List.of("--keep-on-disk", keepOnDisk.toString()));
    }
    if (disk != null) {
      words.addAll(List.of("--disk-cache", disk.directory().toString()));
      if (disk.mostBytes() != 0) {
        words.addAll(List.of("--disk-cache-size", disk.mostBytes() + "B"));
      }
    }
    if (name != null) {
      words.addAll(List.of("--name", name));
    }
    words.addAll(fabric.commandLine());
    words.addAll(secret.commandLine());
    if (metrics != null) {
      words.addAll(List.of("--metrics-listen", Addresses.text(metrics)));
    }
    if (page != null) {
      words.addAll(List.of("--http", Addresses.text(page)));
    }
    if (!flags.text().isEmpty()) {
      words.addAll(List.of("-o", flags.text()));
    }
    words.addAll(List.of("--", mountPoint.toString()));
    return words;
  }

  /**
   * @throws CommandException if this user may not give one of the flags
   */
  public FuseOptions fuseOptions() {

    if (flags.allowOther() && !FuseOptions.mayAllowOther()) {
      throw new CommandException(
          "allow_other is not allowed: as root, put user_allow_other into /etc/fuse.conf");
    }
    List<String> onlyForRoot = flags.onlyForRoot();
    if (!onlyForRoot.isEmpty() && LibC.INSTANCE.getuid() != 0) {
      throw new CommandException(
          "mount option '" + onlyForRoot.get(0) + "' is only for mounts by root");
    }
    FuseOptions defaults = FuseOptions.defaults();
    return defaults
        .withAllowOther(defaults.allowOther() || flags.allowOther())
        .withNonEmpty(flags.nonEmpty())
        .withTransport(flags.transport())
        .withPageCache(flags.usesPageCache())
        .withSquashRoot(flags.squash() == Squash.ROOT)
        .withMountOptions(flags.forKernel());
  }
}
