package io.regionfs.kubernetes;

import io.regionfs.csi.HostMount;
import io.regionfs.csi.InlineVolumes;
import io.regionfs.daemon.Supervisor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This pod's part in the Helm release. Threads of its own ask the API, so that a mount never waits
 * for it.
 */
public final class ChartPod implements Supervisor.Orchestrator {
  private static final Logger LOG = LoggerFactory.getLogger(ChartPod.class);

  /** The readiness probe prints this file, and passes if it is empty. */
  private static final Path TROUBLE = Path.of("/tmp/trouble");

  private final Api api = new Api();
  private final String daemonSet;
  private volatile String obstacle = "asks Kubernetes about the metadata replicas";
  private volatile boolean uninstalling;
  private volatile boolean leaving;
  private boolean rolledOut;
  private @Nullable String reported;

  public ChartPod(boolean ofDriver) throws IOException {
    daemonSet = api.apps("daemonsets/" + (ofDriver ? Api.DRIVERS : Api.NODES));
    report("starts");
    Chore.start("release", Duration.ofMillis(500), this::look);
  }

  /** Starts what the driver's pod does beside answering calls. */
  public void tend(HostMount mount, InlineVolumes inline) {
    DrainGuard guard = new DrainGuard(api, mount);
    Chore.start(
        "drain",
        Duration.ofSeconds(2),
        () -> {
          if (!leaving) {
            guard.step();
          }
        });
    GoneNodes gone = new GoneNodes(api, mount, inline);
    Chore.start(
        "clean-up",
        Duration.ofSeconds(10),
        () -> {
          inline.sweep();
          gone.step();
        });
  }

  /** Finds out why the pod ends. */
  public void onTermination() {
    leaving = true;
    try {
      lookForUninstallation();
    } catch (IOException e) {
      LOG.warn("Kubernetes does not say why this pod ends: {}", e.toString());
    }
  }

  private void lookForUninstallation() throws IOException {
    if (Uninstallation.concerns(api.get(daemonSet))) {
      uninstalling = true;
    }
  }

  private void look() throws IOException {
    if (leaving) {
      lookForUninstallation();
    }
    if (rolledOut) {
      return;
    }
    try {
      ApiObject replicas = api.get(api.apps("statefulsets/" + Api.REPLICAS));
      rolledOut =
          replicas.exists()
              && replicas
                  .text("metadata", "generation")
                  .equals(replicas.text("status", "observedGeneration"))
              && replicas
                  .text("status", "currentRevision")
                  .equals(replicas.text("status", "updateRevision"))
              && replicas.at("status", "readyReplicas").exists();
      obstacle = rolledOut ? "" : "waits until the metadata replicas are upgraded and ready";
    } catch (IOException e) {
      obstacle = "Kubernetes does not say whether the metadata replicas are upgraded";
      throw e;
    }
  }

  @Override
  public String obstacle() {
    return obstacle;
  }

  @Override
  public boolean isUninstalling() {
    return uninstalling;
  }

  @Override
  public void report(String trouble) {
    if (trouble.equals(reported)) {
      return;
    }
    LOG.info("This pod: {}", trouble.isEmpty() ? "ready" : trouble);
    reported = trouble;
    try {
      Files.move(
          Files.writeString(Path.of(TROUBLE + ".new"), trouble),
          TROUBLE,
          StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      LOG.warn("The readiness probe cannot be told: {}", e.toString());
    }
  }
}
