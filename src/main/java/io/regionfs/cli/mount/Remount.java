package io.regionfs.cli.mount;

import io.regionfs.caching.disk.DiskOptions;
import io.regionfs.cli.options.ValueSyntax;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.GenericMountOptions;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.fs.options.Coherence;
import io.regionfs.net.verbs.disni.Pinning;
import io.regionfs.net.verbs.lanes.LaneOptions;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Changes the options of a running mount. Refuses those that the kernel or the cluster has fixed.
 */
public final class Remount {
  /** What mount(8) repeats from the mount table. */
  private static final Pattern OF_MOUNT_TABLE =
      Pattern.compile("remount|default_permissions|(user_id|group_id|max_read|fsname)=.*");

  /** Options for the kernel that say what is so anyway, or matter only at the start. */
  private static final Pattern WITHOUT_EFFECT = Pattern.compile("nosuid|nodev|fsname=.*");

  private Remount() {}

  /**
   * @param commandLine of the running node
   * @param changes lists as for {@code -o}
   */
  public static NodeOptions of(List<String> commandLine, List<String> changes) {
    NodeOptions before = parse(commandLine);
    List<String> words = new ArrayList<>(commandLine);
    for (String change : GenericMountOptions.split(changes)) {
      if (!OF_MOUNT_TABLE.matcher(change).matches()) {
        words.addAll(words.size() - 2, List.of("-o", change)); // before "--" and the directory
      }
    }
    NodeOptions after = parse(words);
    InetSocketAddress listen = Objects.requireNonNull(before.listen());
    if (new InetSocketAddress(listen.getAddress(), 0).equals(after.listen())) {
      after = after.listeningAt(listen);
    }
    Map<String, Object> fixed = fixed(before);
    fixed(after)
        .forEach((option, value) -> {
          if (!value.equals(fixed.get(option))) {
            throw new CommandException(
                option + " cannot change while it is mounted: unmount, and mount again");
          }
        });
    requireFree(before.metrics(), after.metrics());
    requireFree(before.page(), after.page());
    return after;
  }

  public static NodeOptions parse(List<String> words) {
    MountCommand mount = new MountCommand();
    ValueSyntax.applyTo(new CommandLine(CommandSpec.create().name("regionfs")).addSubcommand(mount))
        .setOverwrittenOptionsAllowed(true)
        .parseArgs(words.toArray(String[]::new));
    return mount.nodeOptions();
  }

  private static Map<String, Object> fixed(NodeOptions options) {
    MountFlags flags = options.flags();
    Map<String, Object> fixed = new LinkedHashMap<>();
    fixed.put("meta", options.ownsCluster());
    fixed.put("listen", String.valueOf(options.listen()));
    fixed.put("name", String.valueOf(options.name()));
    fixed.put("state-dir", options.stateDirectory());
    fixed.put("memory-dir", options.memoryDirectory());
    fixed.put("disk-cache", Optional.ofNullable(options.disk()).map(DiskOptions::directory));
    fixed.put(
        "fabric, rdma-device, traffic-class or encrypt",
        options.fabric().with(Pinning.AUTO).with(LaneOptions.ONE));
    fixed.put("also-listen or lanes", options.fabric().lanes());
    fixed.put("secret-file", String.valueOf(options.secretFile()));
    fixed.put("read_only_host", flags.readOnlyHost());
    fixed.put(
        "ro, suid, dev or exec",
        flags.forKernel().stream()
            .filter(WITHOUT_EFFECT.asMatchPredicate().negate())
            .collect(Collectors.toSet()));
    fixed.put("allow_other", options.fuseOptions().allowOther());
    fixed.put("mode, uid or gid", flags.root());
    fixed.put("transport", flags.transport());
    fixed.put("passthrough", flags.passThrough());
    fixed.put("volumes", flags.volumes());
    fixed.put("twins", flags.twinBytes());
    fixed.put(
        "cache or coherent=none",
        List.of(flags.usesPageCache(), flags.coherence() == Coherence.NONE));
    return fixed;
  }

  private static void requireFree(
      @Nullable InetSocketAddress before, @Nullable InetSocketAddress after) {
    if (after != null
        && !after.equals(before)
        && !Addresses.isFree(after.getAddress(), after.getPort())) {
      throw new CommandException(
          "cannot listen at " + Addresses.text(after) + ": give another address");
    }
  }
}
