package io.regionfs.kubernetes;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.HostDrain;
import io.regionfs.daemon.admin.MoveOutcome;
import io.regionfs.kubernetes.csi.HostMount;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a drain of this Kubernetes node wait for its files. Drains pass over DaemonSets, so the
 * node has a guard: a pod that does nothing, and outlasts its eviction until this class removes it.
 *
 * <pre>
 * the node is    its guard is          step
 * in service     missing or evicted    it gets a new guard
 * any            not running           after a while an event warns, and this pod is not ready
 * any            running               a drained host takes files again; a cordon moves nothing
 * cordoned       missing or evicted    the files move away; then the guard is removed
 * </pre>
 */
final class DrainGuard {
  private static final Logger LOG = LoggerFactory.getLogger(DrainGuard.class);

  /** Autoscalers set these instead of a cordon. */
  private static final Set<String> TAINTS =
      Set.of("ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted");

  /** Kubernetes drops events after an hour. */
  private static final Duration REMINDER = Duration.ofMinutes(10);

  /** How long a guard may take to start. */
  private static final Duration START = Duration.ofSeconds(20);

  private final Api api;
  private final HostMount mount;
  private final String name;

  /** Exists from a drain until the next guard runs, so that the next driver knows of it too. */
  private final Path closed;

  private long guardedAt = System.nanoTime();
  private volatile String trouble = "";
  private boolean drained;
  private String told = "";
  private long toldAt;

  DrainGuard(Api api, HostMount mount, Path runtime) {
    this.closed = runtime.resolve("drained");
    this.api = api;
    this.mount = mount;
    this.name = Api.guardOf(mount.host());
  }

  /** Why a drain would not wait; empty: it would. Any thread may ask. */
  String trouble() {
    return trouble;
  }

  void step() throws IOException {
    if (!mount.isMounted()) {
      onSafe();
      return;
    }
    ApiObject guard = api.get(api.core("pods/" + name));
    boolean present = guard.exists() && !guard.isBeingDeleted() && !guard.hasEnded();
    if (present && state(guard).at("running").exists()) {
      onSafe();
      reopen();
      return;
    }
    ApiObject node = api.node(mount.host());
    if (!node.exists()) {
      return;
    }
    if (present) {
      onUnguarded(node, ("it has not started " + state(guard).text("waiting", "reason")).strip());
    } else if (isCordoned(node)) {
      onSafe();
      if (!drained) {
        drain(node);
        drained = true;
      }
      remove(guard);
    } else {
      replace(guard, node);
    }
  }

  private static ApiObject state(ApiObject guard) {
    return guard
        .list("status", "containerStatuses")
        .findFirst()
        .orElse(new ApiObject(null))
        .at("state");
  }

  private static boolean isCordoned(ApiObject node) {
    return node.text("spec", "unschedulable").equals("true")
        || node.list("spec", "taints").anyMatch(taint -> TAINTS.contains(taint.text("key")));
  }

  private void replace(ApiObject guard, ApiObject node) throws IOException {
    drained = false;
    try {
      remove(guard);
      createGuard();
    } catch (IOException | CommandException e) {
      onUnguarded(node, String.valueOf(e.getMessage()));
      throw e;
    }
    if (guard.hasEnded()) {
      onUnguarded(node, "the kubelet has ended it: " + guard.text("status", "reason"));
    }
  }

  private void remove(ApiObject guard) throws IOException {
    if (guard.exists()) {
      api.removePod(name);
    }
  }

  private void reopen() throws IOException {
    drained = false;
    told = "";
    if (Files.exists(closed)) {
      host().undo();
      Files.delete(closed);
    }
  }

  private void onSafe() {
    guardedAt = System.nanoTime();
    trouble = "";
  }

  private void onUnguarded(ApiObject node, String cause) throws IOException {
    if (System.nanoTime() - guardedAt < START.toNanos()) {
      return;
    }
    trouble =
        "a drain would not wait for the files, because %s does not run (%s): run 'regionfs drain %s' before one"
            .formatted(name, cause, mount.host());
    tell(node, "Warning", "RegionFSUnguarded", trouble);
  }

  private HostDrain host() {
    return new HostDrain(mount.tree(InodeId.ROOT.value()), mount.host());
  }

  private void drain(ApiObject node) throws IOException {
    Files.write(closed, new byte[0]);
    if (told.isEmpty()) {
      tell(node, "Normal", "RegionFSDraining", "the files of RegionFS move to other nodes");
    }
    try {
      HostDrain host = host();
      MoveOutcome outcome = host.run(new PrintWriter(Writer.nullWriter()));
      requireMoved(outcome);
      tell(
          node,
          "Normal",
          "RegionFSDrained",
          host.summary(outcome)
              + (outcome.copiesLeft() == 0
                  ? ""
                  : "; "
                      + CountFormat.files(outcome.copiesLeft())
                      + " will have one replica fewer"));
    } catch (CommandException e) {
      tell(node, "Warning", "RegionFSCannotDrain", e.getMessage() + ". It is tried again");
      throw e;
    } finally {
      onSafe(); // the time of a drain does not count against the next guard
    }
  }

  /** Files that this host has lost before are not waited for. */
  private void requireMoved(MoveOutcome outcome) {
    if (!outcome.blocked().isEmpty()) {
      throw new CommandException(outcome.blocked().get(0).text());
    }
    if (outcome.failures().isEmpty()) {
      return;
    }
    Set<Long> lost = new HashSet<>();
    mount.forEachUnreadable(
        InodeId.ROOT.value(),
        one -> {
          if (one.health() == FileHealth.LOST) {
            lost.add(one.file().entry().inode());
          }
        });
    List<MoveOutcome.Failure> left =
        outcome.failures().stream().filter(one -> !lost.contains(one.inode())).toList();
    if (!left.isEmpty()) {
      throw new CommandException(
          "%s cannot move, such as %s: %s"
              .formatted(CountFormat.files(left.size()), left.get(0).path(), left.get(0).reason()));
    }
  }

  /** 'kubectl drain' refuses a pod without a controller, so the template is named as one. */
  private void createGuard() throws IOException {
    ApiObject template = api.get(api.core("podtemplates/" + Api.GUARD));
    if (!template.exists()) {
      throw new CommandException(
          "the PodTemplate " + Api.GUARD + " is missing: run 'helm upgrade'");
    }
    Object owner = Objects.requireNonNull(template.reference().with(true, "controller").json());
    api.create(
        api.core("pods"),
        template
            .at("template")
            .with(name, "metadata", "name")
            .with(List.of(owner), "metadata", "ownerReferences")
            .with(mount.host(), "spec", "nodeName"));
  }

  private void tell(ApiObject node, String type, String reason, String message) throws IOException {
    if (message.equals(told) && System.nanoTime() - toldAt < REMINDER.toNanos()) {
      return;
    }
    LOG.info("{}: {}", reason, message);
    String now = Instant.now().toString();
    api.create(
        "/api/v1/namespaces/default/events",
        new ApiObject(
            Map.of(
                "metadata",
                Map.of("generateName", name + "-"),
                "involvedObject",
                Objects.requireNonNull(node.reference().json()),
                "type",
                type,
                "reason",
                reason,
                "message",
                TerminalText.escapeBytes(message.getBytes(StandardCharsets.UTF_8)),
                "source",
                Map.of("component", Api.DRIVERS),
                "firstTimestamp",
                now,
                "lastTimestamp",
                now)));
    told = message;
    toldAt = System.nanoTime();
  }
}
