package io.regionfs.cli.options;

import io.regionfs.base.model.UserInput;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.verbs.device.DeviceName;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.net.verbs.disni.Pinning;
import io.regionfs.net.verbs.lanes.LaneOptions;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * The options that choose the device for calls and transfers, and who may connect. Mixed into every
 * command that uses a device.
 */
public final class FabricOptions {
  @Spec(Spec.Target.MIXEE)
  private @Nullable CommandSpec spec;

  @Option(
      names = "--fabric",
      paramLabel = "auto|soft|verbs",
      description =
          "verbs: the RDMA device that has this host's address. soft: TCP. auto: verbs if"
              + " there is such a device, else soft. Default: ${DEFAULT-VALUE}.",
      defaultValue = "auto")
  private FabricRequest.Wish wish = FabricRequest.Wish.AUTO;

  @Option(
      names = "--rdma-device",
      paramLabel = "NAME[:PORT]",
      description =
          "Use this RDMA device; implies --fabric verbs. Default: the device that has the"
              + " address.")
  private @Nullable String device;

  @Option(
      names = "--traffic-class",
      paramLabel = "0..255",
      description =
          "The traffic class of RDMA packets, which selects the lossless queue of a RoCE network:"
              + " 106 is DSCP 26 with ECN. Default: the kernel's.")
  private @Nullable Integer trafficClass;

  @Mixin private final SecretOption secret = new SecretOption();

  /** For a node or a replica, which decides by its state if nothing is said. */
  public SecretChoice secretChoice() {
    return secret.choice();
  }

  /** For a command: the named file, or else the default one; null: there is none. */
  public @Nullable Path secretFile() {
    return secret.file();
  }

  /**
   * Reaches a cluster as one of its mounts does, where the command line says nothing else.
   *
   * @param mount the node's answer to the command "replicas"
   */
  public void adopt(HostMessages.ServiceAccess mount) {
    if (mount.fabric() == null) {
      return;
    }
    secret.adopt(mount.secretFile() == null ? null : Path.of(mount.secretFile()), mount.encrypts());
    if (wish == FabricRequest.Wish.AUTO && device == null) {
      wish = UserInput.choice(mount.fabric(), FabricRequest.Wish.values()).orElse(wish);
      device = mount.rdmaDevice();
    }
  }

  public ClusterSecret secret() {
    return secret.read();
  }

  /**
   * Chooses the device for this command, and prints warnings to stderr.
   *
   * @param address an address of this host
   */
  public FabricSelection choose(InetAddress address) throws IOException {
    FabricSelection chosen =
        FabricSelection.choose(request(), address, request().softDevice(secret()));
    if (spec != null && !chosen.warning().isEmpty()) {
      PrintWriter err = spec.commandLine().getErr();
      err.println(spec.qualifiedName() + ": " + chosen.warning());
      err.flush();
    }
    return chosen;
  }

  public FabricRequest request() {
    try {
      return new FabricRequest(
          wish,
          device == null ? null : DeviceName.parse(device),
          Pinning.AUTO,
          secret.encrypts(),
          trafficClass,
          LaneOptions.ONE);
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, e.getMessage());
    }
  }
}
