package io.regionfs.cli.lookup;

import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.ManualDeployment;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.jobs.UpDeployment;
import io.regionfs.jobs.agent.WorkDirectory;
import io.regionfs.kubernetes.ChartDeployment;
import java.io.IOException;
import java.util.Optional;

/** Finds out how a node of this host was started. */
public final class Deployments {
  private Deployments() {}

  public static Deployment of(NodeOptions node) {
    return ChartDeployment.of(node.mountPoint())
        .or(() -> UpDeployment.of(node.stateDirectory()))
        .orElseGet(() -> new ManualDeployment(node.mountPoint()));
  }

  /** How to start a node again that has ended. It may end with a command, so it ends a message. */
  public static String mountAgain(RunningMounts.Entry node) {
    if (ChartDeployment.of(node.mountPoint()).isPresent()) {
      return "wait until this host's pods have mounted again";
    }
    return remount(node).map(command -> "to mount again, run: " + command).orElse("mount again");
  }

  /** As {@link #mountAgain}. A mount that was made by hand may also be given up. */
  static String afterEnd(RunningMounts.Entry node) {
    return mountAgain(node)
        + (remount(node).isPresent() || ChartDeployment.of(node.mountPoint()).isPresent()
            ? ""
            : ", or clean up: " + CommandHints.command("umount", node.mountPoint()));
  }

  /**
   * For a user without a mount. After a reboot, this host may still be a member of a cluster of
   * {@code up}.
   */
  static String mountCommand() {
    String byHand = "regionfs mount DIR";
    try {
      return WorkDirectory.knownPlans().stream()
          .filter(plan -> !plan.provisional() && plan.job().isEmpty())
          .findFirst()
          .map(plan -> CommandHints.command("up", plan.mountPoint()))
          .orElse(byHand);
    } catch (IOException e) {
      return byHand;
    }
  }

  /** The command that mounts again; it is known only in a cluster of {@code up}. */
  public static Optional<String> remount(RunningMounts.Entry node) {
    return UpDeployment.of(node.stateDirectory())
        .flatMap(UpDeployment::restartArguments)
        .map(words -> CommandHints.command(words.toArray()));
  }
}
