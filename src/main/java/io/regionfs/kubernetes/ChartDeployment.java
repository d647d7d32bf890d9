package io.regionfs.kubernetes;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.Remedy;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A cluster of the Helm chart. Its remedies are for a shell with kubectl.
 *
 * @param pod in which this process runs
 */
public record ChartDeployment(String namespace, String pod) implements Deployment {
  private static final Path MOUNT_POINT = Path.of("/var/lib/regionfs-csi/mnt");

  /** Empty unless this process runs in a pod of the chart. */
  public static Optional<Deployment> of(Path mountPoint) {
    String pod = System.getenv("POD");
    try {
      return pod == null || !mountPoint.equals(MOUNT_POINT)
          ? Optional.empty()
          : Optional.of(new ChartDeployment(Api.ownNamespace(), pod));
    } catch (IOException e) {
      return Optional.empty(); // it has no service account
    }
  }

  private String kubectl(String arguments) {
    return "kubectl -n " + namespace + " " + arguments;
  }

  private String podsOn(String host, String format) {
    return kubectl(
        "get pods -o "
            + format
            + " --field-selector "
            + ShellQuoting.quote("spec.nodeName=" + host));
  }

  /** A pod has only one mount. */
  @Override
  public String command(String... words) {
    return kubectl("exec " + pod + " -- regionfs " + ShellQuoting.command((Object[]) words));
  }

  @Override
  public Remedy startHost(String host) {
    return new Remedy(
        "start the node, and its pods mount by themselves; to see them", podsOn(host, "wide"));
  }

  @Override
  public Remedy startReplicas() {
    return new Remedy(
        "Kubernetes restarts the replicas; to see what their pods wait for",
        kubectl("describe pods -l app.kubernetes.io/component=meta"));
  }

  @Override
  public Remedy readLog(String host) {
    return new Remedy(
        "to read its logs",
        podsOn(host, "name") + " | xargs -rn 1 " + kubectl("logs --tail=50 --prefix"));
  }

  @Override
  public Remedy addMemory(String host) {
    return Remedy.of("remove files, add a node, or raise the chart's value node.memory");
  }
}
