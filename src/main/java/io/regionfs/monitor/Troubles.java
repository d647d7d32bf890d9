package io.regionfs.monitor;

import io.regionfs.admin.NodeStatus;
import io.regionfs.admin.NodeStatus.Trouble;
import io.regionfs.meta.ClusterNode;
import io.regionfs.model.Counts;
import io.regionfs.model.FileHealth;
import io.regionfs.model.Sizes;
import io.regionfs.monitor.activity.ClusterActivity;
import io.regionfs.posix.ShellWords;
import io.regionfs.proto.Activity;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides what is wrong in the cluster, and says what to do about it. {@code status}, {@code top},
 * the page and the metrics all show this list.
 *
 * @param service where the metadata service is, as {@code --meta} takes it
 */
public record Troubles(String service) {
  /** Writes fail when the rest is used up. */
  private static final double NEARLY_FULL = 0.95;

  /**
   * @param files null if the metadata service has not counted them
   * @param metadata the report on the metadata service
   */
  public List<Trouble> of(
      List<ClusterActivity.Host> hosts, @Nullable HurtFiles files, NodeStatus.Service metadata) {
    List<Trouble> found = new ArrayList<>();
    String metaStatus =
        "'regionfs meta status DIR' (without a mount: --meta "
            + service
            + ", and any --secret-file)";
    if (!metadata.reachable()) {
      found.add(
          new Trouble(
              "",
              "the metadata service does not answer: paths cannot be looked up or changed, and"
                  + " replicated files wait",
              "start its replicas again; " + metaStatus + " lists them"));
    } else if (metadata.trouble() != null && !metadata.trouble().isEmpty()) {
      found.add(new Trouble("", "metadata service: " + metadata.trouble(), "see " + metaStatus));
    } else if (files == null) {
      found.add(
          new Trouble(
              "",
              "the metadata service cannot count damaged files",
              metaStatus + " shows whether its replicas work and have this host's version"));
    }
    for (ClusterActivity.Host host : hosts) {
      if (host.node().alive()) {
        addLiving(host, found);
      }
      if (files != null) {
        addFiles(host.node(), files, found);
      }
    }
    return found;
  }

  private static void addLiving(ClusterActivity.Host host, List<Trouble> found) {
    String name = host.node().name();
    Activity activity = host.activity();
    if (activity == null) {
      found.add(
          new Trouble(
              name,
              host.failure(),
              "see regionfs.log in the state directory of that host's mount"));
      return;
    }
    if (!activity.getTrouble().isEmpty()) {
      found.add(
          new Trouble(
              name,
              activity.getTrouble(),
              "'regionfs doctor' and regionfs.log on that host say more"));
    }
    if (activity.getUsedBytes() > NEARLY_FULL * activity.getLentBytes()) {
      found.add(
          new Trouble(
              name,
              "has used "
                  + Sizes.format(activity.getUsedBytes())
                  + " of "
                  + Sizes.format(activity.getLentBytes())
                  + " of its memory",
              "remove files there, or mount with more --memory"));
    }
  }

  /** A host that has left for good stays in the list, so it is missed only for what it holds. */
  private void addFiles(ClusterNode host, HurtFiles files, List<Trouble> found) {
    String name = host.name();
    long away = files.at(host.id(), FileHealth.AWAY);
    if (away > 0) {
      found.add(
          new Trouble(
              name,
              (host.alive() ? "does not answer: " : "is down: ")
                  + Counts.files(away)
                  + " cannot be read",
              "mount there again, with the same --state-dir; if the host is lost, remove the files"
                  + " that 'regionfs find --away' lists, then run: "
                  + ShellWords.command("regionfs", "host", "forget", name)));
    }
    if (files.holdsDirectories(host.id())) {
      Integer seconds = files.releaseSeconds(host.id());
      found.add(
          new Trouble(
              name,
              "is down: its delegated directories cannot be used"
                  + (seconds == null ? "" : " until it is back, or for " + seconds + " s more"),
              "mount there again, with the same --state-dir; to give up its last changes now, run: "
                  + ShellWords.command("regionfs", "meta", "release", name, "--meta", service)));
    }
    long lost = files.at(host.id(), FileHealth.LOST);
    if (lost > 0) {
      found.add(
          new Trouble(
              name,
              "has lost the bytes of " + Counts.files(lost),
              "'regionfs find --lost' lists them: remove them, and restore them from a backup"));
    }
    long degraded = files.at(host.id(), FileHealth.DEGRADED);
    if (degraded > 0) {
      found.add(
          new Trouble(
              name,
              "has " + Counts.files(degraded) + " with fewer copies than asked for",
              "stop no host until the copies are made; if the number stays, no other host has room,"
                  + " or programs have the files open by passthrough"));
    }
  }
}
