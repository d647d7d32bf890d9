package io.regionfs.cli.mount;

import io.regionfs.base.model.UserInput;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.process.Logging;
import io.regionfs.cli.process.ThisProgram;
import io.regionfs.daemon.SecretDecision;
import io.regionfs.daemon.Supervisor;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.kubernetes.Api;
import io.regionfs.kubernetes.ChartPod;
import io.regionfs.kubernetes.GeneratedSecret;
import io.regionfs.kubernetes.Uninstallation;
import io.regionfs.kubernetes.csi.CsiDriver;
import io.regionfs.kubernetes.csi.HostMount;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The processes of the Helm chart. */
@Command(
    name = "csi",
    sortOptions = false,
    synopsisSubcommandLabel = "COMMAND",
    description = {
      "Provide volumes to Kubernetes pods.",
      "%nThe Helm chart runs these commands. On each host, 'mount' and 'driver' run in"
          + " two pods, and the mount stays up as long as one of them runs.%n"
    },
    footer = {
      "%nExample:",
      "  regionfs csi driver -- /mnt/regions --name alpha --listen 10.0.0.2:7470"
    },
    commandListHeading = "%nCommands:%n")
public final class CsiCommand implements Runnable {
  @Spec private @Nullable CommandSpec spec;

  /** What the two supervisors of a host have in common. */
  static final class Supervised {
    @Option(
        names = "--standalone",
        description =
            "Do not use the Kubernetes API: hosts are then not drained, and upgrades are not"
                + " ordered.")
    private boolean standalone;

    @Parameters(
        paramLabel = "ARGUMENT",
        arity = "1..*",
        description =
            "The arguments of 'regionfs mount', which must include --name and --listen HOST:PORT.")
    private List<String> arguments = new ArrayList<>();

    private NodeOptions options() throws IOException {
      NodeOptions options =
          Remount.parse(
              Stream.concat(Stream.of("mount", "-o", "restart,volumes"), arguments.stream())
                  .toList());
      if (options.name() == null || options.listen() == null || options.listen().getPort() == 0) {
        throw new CommandException("the mount needs --name, and --listen with a port");
      }
      return SecretDecision.ofThisProcess().ofMount(options);
    }
  }

  @Override
  public void run() {
    throw new ParameterException(
        Objects.requireNonNull(spec).commandLine(),
        "a command is missing: mount, driver, secret or uninstall");
  }

  @Command(
      name = "mount",
      sortOptions = false,
      description = {
        "Mount RegionFS, and run its daemon.",
        "%nAfter SIGTERM, this command exits when the driver has taken the mount over.%n"
      },
      footer = {
        "%nExample:",
        "  regionfs csi mount -- /mnt/regions --name alpha --listen 10.0.0.2:7470"
      })
  int mount(@Mixin Supervised mount) throws IOException, InterruptedException {
    Logging.to(null);
    NodeOptions options = mount.options();
    return supervise(
        options, mount.standalone ? null : new ChartPod(hostMount(options), false), null);
  }

  @Command(
      name = "driver",
      sortOptions = false,
      description = {
        "Serve the Container Storage Interface.",
        "%nWhile 'csi mount' is not running, this command also runs the daemon.%n"
      },
      footer = {
        "%nExample:",
        "  regionfs csi driver -- /mnt/regions --name alpha --listen 10.0.0.2:7470"
      })
  int driver(
      @Option(
              names = "--kubelet-dir",
              paramLabel = "DIR",
              defaultValue = "/var/lib/kubelet",
              description =
                  "The kubelet's directory, below which the sockets are created. Default: ${DEFAULT-VALUE}.")
          Path kubelet,
      @Option(
              names = "--origins",
              paramLabel = "DIR",
              defaultValue = "/origins",
              description = "The directory with the origins of caches. Default: ${DEFAULT-VALUE}.")
          Path origins,
      @Option(
              names = "--bucket-secrets",
              paramLabel = "DIR",
              defaultValue = "/bucket-secrets",
              description = "The directory with the secrets of buckets. Default: ${DEFAULT-VALUE}.")
          Path secrets,
      @Option(
              names = "--inline-memory",
              paramLabel = "SIZE",
              defaultValue = "1G",
              description =
                  "The maximum total size of this host's inline volumes. Default: ${DEFAULT-VALUE}.")
          String inlineMemory,
      @Mixin Supervised mount)
      throws IOException, InterruptedException {
    Logging.to(null);
    NodeOptions options = mount.options();
    HostMount host = hostMount(options);
    ChartPod pod = mount.standalone ? null : new ChartPod(host, true);
    CsiDriver driver =
        new CsiDriver(host, origins.toAbsolutePath(), secrets.toAbsolutePath(), size(inlineMemory));
    driver.listen(kubelet.toAbsolutePath());
    if (pod != null) {
      pod.tend(driver.inlineVolumes());
    }
    return supervise(options, pod, driver);
  }

  private static HostMount hostMount(NodeOptions options) {
    RunningMounts running = new RunningMounts(DefaultDirectories.ofThisProcess().runtime());
    return new HostMount(
        options.mountPoint(),
        Objects.requireNonNull(options.name()),
        () ->
            running
                .at(options.mountPoint())
                .orElseThrow(() -> new CommandException("the daemon has not started: see its pod"))
                .control());
  }

  private long size(String text) {
    try {
      return UserInput.size(text);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(
          Objects.requireNonNull(spec).commandLine(), String.valueOf(e.getMessage()), e);
    }
  }

  /** A signal ends the process only when the supervisor agrees. */
  private static int supervise(
      NodeOptions options, @Nullable ChartPod pod, @Nullable CsiDriver driver)
      throws IOException, InterruptedException {
    Supervisor supervisor =
        new Supervisor(
            options,
            ThisProgram.words(),
            driver != null,
            pod != null ? pod : new Supervisor.Orchestrator() {});
    CompletableFuture<Integer> exit = new CompletableFuture<>();
    Runnable onSignal =
        () -> {
          if (pod != null) {
            pod.onTermination();
          }
          supervisor.leave();
          Runtime.getRuntime().halt(exit.join());
        };
    Runtime.getRuntime().addShutdownHook(new Thread(onSignal, "end"));
    int code = ExitCodes.FAILED;
    try (driver) {
      supervisor.run();
      if (pod != null) {
        pod.onEnd();
      }
      code = ExitCodes.DONE;
    } finally {
      exit.complete(code);
    }
    return code;
  }

  @Command(
      name = "secret",
      sortOptions = false,
      description = {
        "Generate the secret for plain manifests.",
        "%nAn existing secret is kept. The command fails if the secret was lost while pods"
            + " still run with it.%n"
      },
      footer = {"%nExample:", "  regionfs csi secret"})
  int secret() throws IOException {
    new GeneratedSecret(new Api()).fill();
    return ExitCodes.DONE;
  }

  @Command(
      name = "uninstall",
      sortOptions = false,
      description = {
        "Unmount on all hosts, and delete all files.",
        "%nThe command fails while pods use volumes.%n"
      },
      footer = {"%nExample:", "  regionfs csi uninstall --release regionfs"})
  int uninstall(
      @Option(
              names = "--release",
              paramLabel = "NAME",
              description = "Do nothing unless Helm is uninstalling this release.")
          @Nullable String release)
      throws IOException, InterruptedException {
    Uninstallation uninstallation = new Uninstallation(new Api());
    if (release != null && !uninstallation.isWantedBy(release)) {
      throw new CommandException(
          "nothing was removed, because Helm is not uninstalling "
              + release
              + ": give 'helm template' the option --no-hooks; or, to delete all files, set"
              + " uninstallWithoutHelm=true");
    }
    uninstallation.run();
    return ExitCodes.DONE;
  }
}
