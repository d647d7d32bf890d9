package io.regionfs.kubernetes;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.kubernetes.csi.CsiDriver;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The hook of 'helm uninstall'. It marks the DaemonSets and deletes them. Then their pods unmount
 * and free the memory: see {@link Removal}.
 */
public record Uninstallation(Api api) {
  private static final String MARK = "regionfs.io/uninstall";
  private static final Duration PATIENCE = Duration.ofMinutes(2);
  private static final int ATTEMPTS = 5;

  static boolean concerns(ApiObject daemonSet) {
    return daemonSet.isBeingDeleted() && daemonSet.at("metadata", "annotations", MARK).exists();
  }

  /** 'helm template' prints hooks too, and whoever applies its output must not lose the files. */
  public boolean isWantedBy(String release) throws IOException {
    return api.get(
            api.core(
                "secrets?labelSelector="
                    + Api.escape("owner=helm,status=uninstalling,name=" + release)))
        .list("items")
        .findAny()
        .isPresent();
  }

  /**
   * @throws CommandException if pods use volumes, or a node does not answer
   */
  public void run() throws IOException, InterruptedException {
    requireUnused();
    List<String> sets =
        List.of(api.apps("daemonsets/" + Api.DRIVERS), api.apps("daemonsets/" + Api.NODES));
    for (String set : sets) {
      mark(set, ATTEMPTS);
    }
    for (String set : sets) {
      api.delete(set + "?propagationPolicy=Foreground");
    }
    long end = System.nanoTime() + PATIENCE.toNanos();
    for (String set : sets) {
      while (api.get(set).exists()) {
        if (System.nanoTime() - end > 0) {
          throw new CommandException(
              "some pods have not ended: bring their nodes back or delete these nodes, then uninstall again");
        }
        TimeUnit.MILLISECONDS.sleep(500);
      }
    }
    api.delete(api.core("pods?gracePeriodSeconds=0&" + Api.ofComponents("guard")));
    api.delete(api.core("persistentvolumeclaims?" + Api.ofComponents("meta")));
  }

  /** An attempt fails if the DaemonSet's status changes meanwhile. */
  private void mark(String set, int attempts) throws IOException {
    try {
      ApiObject found = api.get(set);
      if (found.exists()) {
        api.replace(set, found.with("true", "metadata", "annotations", MARK));
      }
    } catch (IOException e) {
      if (attempts == 1) {
        throw e;
      }
      mark(set, attempts - 1);
    }
  }

  private void requireUnused() throws IOException {
    Set<String> claims = new HashSet<>();
    api.forEach(
        "/api/v1/persistentvolumes",
        volume -> {
          if (isOurs(volume.at("spec"))) {
            claims.add(
                volume.text("spec", "claimRef", "namespace")
                    + "/"
                    + volume.text("spec", "claimRef", "name"));
          }
        });
    List<String> users = new ArrayList<>();
    api.forEach(
        "/api/v1/pods",
        pod -> {
          String prefix = pod.text("metadata", "namespace") + "/";
          if (!pod.hasEnded()
              && pod.list("spec", "volumes")
                  .anyMatch(
                      volume -> isOurs(volume) || claims.contains(prefix + claimOf(pod, volume)))) {
            users.add(prefix + pod.name());
          }
        });
    if (!users.isEmpty()) {
      throw new CommandException(
          "nothing was removed, because pods use volumes: delete "
              + String.join(", ", users)
              + ", then uninstall again");
    }
  }

  private static boolean isOurs(ApiObject source) {
    return source.text("csi", "driver").equals(CsiDriver.NAME);
  }

  private static String claimOf(ApiObject pod, ApiObject volume) {
    return volume.at("ephemeral").exists()
        ? pod.name() + "-" + volume.text("name")
        : volume.text("persistentVolumeClaim", "claimName");
  }
}
