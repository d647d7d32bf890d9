package io.regionfs.kubernetes;

import io.regionfs.daemon.Supervisor;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.kubernetes.csi.HostMount;
import io.regionfs.kubernetes.csi.InlineVolumes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.stream.Stream;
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
  private final HostMount mount;
  private final ServiceContact contact;
  private final Removal removal;
  private volatile String obstacle = "asks Kubernetes about the metadata replicas";
  private volatile String ofSupervisor = "starts";
  private volatile Supplier<String> ofGuard = () -> "";
  private volatile boolean leaving;
  private boolean rolledOut;
  private @Nullable String reported;

  public ChartPod(HostMount mount, boolean ofDriver) throws IOException {
    this.mount = mount;
    contact = new ServiceContact(mount);
    removal = new Removal(api, ofDriver ? Api.DRIVERS : Api.NODES, contact);
    tellProbe();
    Chore.start("release", Duration.ofMillis(500), this::look);
    Chore.start("contact", Duration.ofMillis(250), contact::step);
    Chore.start("readiness", Duration.ofSeconds(1), this::tellProbe);
  }

  /** Starts what the driver's pod does beside answering calls. */
  public void tend(InlineVolumes inline) {
    DrainGuard guard =
        new DrainGuard(
            api,
            mount,
            DefaultDirectories.makePrivate(DefaultDirectories.ofThisProcess().runtime()));
    ofGuard = guard::trouble;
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
      removal.look();
    } catch (IOException e) {
      LOG.warn("Kubernetes does not say why this pod ends: {}", e.toString());
    }
  }

  /** The supervisor has ended. */
  public void onEnd() {
    removal.onEnd(mount.host());
  }

  private void look() throws IOException {
    if (leaving) {
      removal.look();
    }
    if (rolledOut) {
      return;
    }
    try {
      rolledOut = isRolledOut(api.replicas());
      obstacle = rolledOut ? "" : "waits until the metadata replicas are upgraded and ready";
    } catch (IOException e) {
      obstacle = "Kubernetes does not say whether the metadata replicas are upgraded";
      throw e;
    }
  }

  /** With OnDelete, Kubernetes does not advance the current revision. */
  private static boolean isRolledOut(ApiObject replicas) {
    ApiObject status = replicas.at("status");
    boolean updated =
        replicas.text("spec", "updateStrategy", "type").equals("OnDelete")
            ? status.text("updatedReplicas").equals(replicas.text("spec", "replicas"))
            : status.text("currentRevision").equals(status.text("updateRevision"));
    return updated
        && replicas.text("metadata", "generation").equals(status.text("observedGeneration"))
        && status.at("readyReplicas").exists();
  }

  @Override
  public String obstacle() {
    return obstacle;
  }

  @Override
  public Supervisor.Departure departure() {
    return removal.departure();
  }

  @Override
  public void report(String trouble) {
    ofSupervisor = trouble;
    tellProbe();
  }

  private synchronized void tellProbe() {
    String trouble =
        Stream.of(ofSupervisor, contact.trouble(), ofGuard.get())
            .filter(one -> !one.isEmpty())
            .findFirst()
            .orElse("");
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
