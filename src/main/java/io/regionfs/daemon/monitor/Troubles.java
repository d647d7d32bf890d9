package io.regionfs.daemon.monitor;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.admin.NodeStatus.Trouble;
import io.regionfs.daemon.admin.Remedy;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.Activity;
import io.regionfs.proto.LostStoreFiles;
import io.regionfs.proto.PersistedDirectory;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides what is wrong in the cluster, and says what to do about it. {@code status}, {@code top},
 * the page and the metrics all show this list.
 */
public record Troubles(Deployment deployment) {
  /** Writes fail when the rest is used up. */
  private static final double NEARLY_FULL = 0.95;

  private static final String LOST_STORES =
      "writes through mappings or buffered writes were refused, or may have been lost with a host, in ";

  public static boolean isAboutLostStores(Trouble trouble) {
    return trouble.text().startsWith(LOST_STORES);
  }

  /**
   * @param directory from the root of a mount
   */
  public static boolean isAboutPersisting(Trouble trouble, String directory) {
    return trouble.text().startsWith(notPersisting(directory));
  }

  private static String notPersisting(String directory) {
    return "does not persist " + directory + " to ";
  }

  /**
   * @param files null if the metadata service has not counted them
   * @param metadata the report on the metadata service
   */
  public List<Trouble> of(
      List<ClusterActivity.Host> hosts, @Nullable HurtFiles files, NodeStatus.Service metadata) {
    List<Trouble> found = new ArrayList<>();
    Remedy metaStatus =
        new Remedy(
            "to see the state and version of each replica", deployment.command("meta", "status"));
    if (!metadata.reachable()) {
      found.add(
          Trouble.of(
              "",
              "the metadata service does not answer: paths cannot be looked up or changed, and"
                  + " replicated files wait",
              deployment.startReplicas(),
              metaStatus));
    } else if (metadata.trouble() != null && !metadata.trouble().isEmpty()) {
      String text = "metadata service: " + metadata.trouble();
      found.add(
          metadata.replicas().stream().allMatch(NodeStatus.Replica::reachable)
              ? Trouble.of("", text, metaStatus)
              : Trouble.of("", text, deployment.startReplicas(), metaStatus));
    } else if (files == null) {
      found.add(Trouble.of("", "the metadata service cannot count damaged files", metaStatus));
    }
    for (ClusterActivity.Host host : hosts) {
      if (host.node().alive()) {
        addLiving(host, found);
      }
      if (files != null) {
        int known = found.size();
        addFiles(host.node(), comeback(host.node(), hosts), files, found);
        if (found.size() == known && isMissed(host.node(), hosts, files)) {
          found.add(down(host.node().name()));
        }
      }
    }
    addOrigins(hosts, found);
    if (files != null && files.lostStores().getCount() > 0) {
      found.add(lostStores(files.lostStores()));
    }
    return found;
  }

  private static Trouble lostStores(LostStoreFiles files) {
    List<String> paths = files.getPathsList().stream().map(ByteString::toStringUtf8).toList();
    String some = paths.size() < files.getCount() ? ", such as " : ": ";
    return Trouble.of(
        "",
        LOST_STORES
            + CountFormat.files(files.getCount())
            + (paths.isEmpty() ? "" : some + String.join(", ", paths)),
        Remedy.of(
            "write each file anew or remove it, and first make room if memory or a quota is full; 'sync FILE' accepts one as it is"));
  }

  /** All hosts wait for a hung origin, so it is named once. */
  private static void addOrigins(List<ClusterActivity.Host> hosts, List<Trouble> found) {
    Set<Long> named = new HashSet<>();
    for (ClusterActivity.Host host : hosts) {
      Activity activity =
          Objects.requireNonNullElse(host.activity(), Activity.getDefaultInstance());
      activity
          .getOriginsMap()
          .forEach((cache, counts) -> {
            if (!counts.getUnreachable().isEmpty() && named.add(cache)) {
              found.add(
                  Trouble.of(
                      host.node().name(),
                      "the origin " + counts.getUnreachable(),
                      Remedy.of(
                          "check its server and the way there; files in memory and other caches stay readable")));
            }
          });
    }
  }

  private void addLiving(ClusterActivity.Host host, List<Trouble> found) {
    String name = host.node().name();
    Activity activity = host.activity();
    if (activity == null) {
      found.add(Trouble.of(name, host.failure(), deployment.readLog(name)));
      return;
    }
    if (!activity.getTrouble().isEmpty()) {
      found.add(Trouble.of(name, activity.getTrouble(), deployment.readLog(name)));
    }
    activity.getPersistedList().stream()
        .filter(one -> !one.getFailure().isEmpty())
        .forEach(one -> found.add(notPersisted(name, one)));
    if (activity.getUsedBytes() > NEARLY_FULL * activity.getLentBytes()) {
      found.add(
          Trouble.of(
              name,
              "has used "
                  + SizeFormat.format(activity.getUsedBytes())
                  + " of "
                  + SizeFormat.format(activity.getLentBytes())
                  + " of its memory",
              deployment.addMemory(name),
              new Remedy("to move files to hosts with more room", deployment.command("balance"))));
    }
  }

  private static Trouble notPersisted(String host, PersistedDirectory directory) {
    String loss =
        directory.getGeneration() == 0
            ? "its files"
            : "the changes since generation " + directory.getGeneration();
    return Trouble.of(
        host,
        notPersisting(directory.getPath()) + directory.getTarget() + ": " + directory.getFailure(),
        Remedy.of("fix this before the cluster ends, or " + loss + " are lost"));
  }

  private static boolean isMissed(
      ClusterNode host, List<ClusterActivity.Host> hosts, HurtFiles files) {
    return !host.alive() && files.isSilent(host.id()) && !isReplaced(host, hosts);
  }

  private Trouble down(String name) {
    return Trouble.of(
        name,
        "is down, and was not unmounted",
        deployment.startHost(name),
        new Remedy(
            "files that it was writing may give EIO for some minutes; to give up its buffered writes now",
            deployment.command("meta", "release", name)),
        new Remedy("if it will not come back", deployment.command("host", "forget", name)));
  }

  private static boolean isReplaced(ClusterNode host, List<ClusterActivity.Host> hosts) {
    return !host.alive()
        && hosts.stream()
            .anyMatch(other -> other.node().alive() && other.node().name().equals(host.name()));
  }

  private Remedy comeback(ClusterNode host, List<ClusterActivity.Host> hosts) {
    return isReplaced(host, hosts)
        ? Remedy.of("a new daemon has its name, but not its state directory and its files")
        : deployment.startHost(host.name());
  }

  /** A host that has left for good stays in the list, so it is missed only for what it holds. */
  private void addFiles(ClusterNode host, Remedy comeback, HurtFiles files, List<Trouble> found) {
    String name = host.name();
    long away = files.at(host.id(), FileHealth.AWAY);
    if (away > 0) {
      found.add(
          Trouble.of(
              name,
              (host.alive() ? "does not answer: " : "is down: ")
                  + CountFormat.files(away)
                  + " cannot be read",
              comeback,
              new Remedy(
                  "if the host is lost, remove its files; to list those of all absent hosts",
                  deployment.command("find", "--away")),
              new Remedy(
                  "replace files with an empty part there by copies; to list them",
                  deployment.command("find", "--empty-part")),
              new Remedy("then, to forget the host", deployment.command("host", "forget", name))));
    }
    if (files.holdsDirectories(host.id())) {
      Integer seconds = files.releaseSeconds(host.id());
      found.add(
          Trouble.of(
              name,
              "is down: its delegated directories cannot be used"
                  + (seconds == null ? "" : " until it is back, or for " + seconds + " s more"),
              comeback,
              new Remedy(
                  "to give up its last changes now", deployment.command("meta", "release", name))));
    }
    long lost = files.at(host.id(), FileHealth.LOST);
    if (lost > 0) {
      found.add(
          Trouble.of(
              name,
              "has lost the bytes of " + CountFormat.files(lost),
              new Remedy(
                  "remove them, and restore them from a backup; to list them",
                  deployment.command("find", "--lost")),
              new Remedy(
                  "replace files that have lost an empty part by copies; to list them",
                  deployment.command("find", "--empty-part"))));
    }
    long degraded = files.at(host.id(), FileHealth.DEGRADED);
    if (degraded > 0) {
      found.add(
          Trouble.of(
              name,
              "has " + CountFormat.files(degraded) + " with fewer replicas than requested",
              Remedy.of(
                  "stop no host until the replicas are made; if the number stays, no other host has room,"
                      + " or programs have the files open by passthrough")));
    }
  }
}
