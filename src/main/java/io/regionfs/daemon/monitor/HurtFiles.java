package io.regionfs.daemon.monitor;

import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.FileHealth.Bytes;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.metadata.FileLayouts;
import io.regionfs.proto.Activity;
import io.regionfs.proto.FileGroup;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FileLayout;
import io.regionfs.proto.LostStoreFiles;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Counts files by their {@link FileHealth}. The metadata service says where the files should be,
 * and each host says which of them it has lost.
 *
 * <p>Hosts report numbers, not names. If two hosts have lost files of the same layout, the smaller
 * set is taken to be a part of the larger one. So a file may count as worse than it is, never as
 * better.
 */
public final class HurtFiles {
  /** The hosts that have answered, and how many files of each layout they have lost. */
  private final Map<Integer, Map<FileLayout, Long>> lostAt = new HashMap<>();

  private final Map<Share, Long> counts = new HashMap<>();
  private final Map<Integer, Long> onlyAt = new HashMap<>();
  private final List<Integer> absentWithDirectories;
  private final List<Integer> silentHosts;
  private final Map<Integer, Integer> releaseSeconds;
  private final LostStoreFiles lostStores;

  /** The files of one health that are reported under one host. */
  private record Share(FileHealth health, int host) {}

  /** The hosts whose files {@code groups} has to include, besides those that have ended. */
  static List<NodeId> suspects(List<ClusterActivity.Host> hosts) {
    return hosts.stream()
        .filter(host -> host.activity() == null || host.activity().getLostCount() > 0)
        .map(host -> host.node().id())
        .toList();
  }

  HurtFiles(List<ClusterActivity.Host> hosts, FileGroups groups) {
    absentWithDirectories = groups.getAbsentWithDirectoriesList();
    silentHosts = groups.getSilentHostsList();
    releaseSeconds = groups.getReleaseSecondsMap();
    lostStores = groups.getLostStores();
    Map<Integer, Long> uncopied = new HashMap<>();
    for (ClusterActivity.Host host : hosts) {
      Activity activity = host.activity();
      if (activity != null) {
        Map<FileLayout, Long> lost = new HashMap<>();
        activity.getLostList().forEach(group -> lost.put(group.getLayout(), group.getCount()));
        lostAt.put(host.node().id().value(), lost);
        uncopied.put(host.node().id().value(), activity.getUncopiedFiles());
      }
    }
    groups.getGroupsList().forEach(this::add);
    uncopied.forEach(
        (home, files) -> counts.merge(new Share(FileHealth.DEGRADED, home), files, Math::max));
  }

  /** Splits a group into sets of files that are lost at the same hosts. */
  private void add(FileGroup group) {
    Layout layout = FileLayouts.layout(group.getLayout());
    for (long done = 0; done < group.getCount(); ) {
      long end = group.getCount();
      Map<NodeId, Bytes> bytes = new HashMap<>();
      for (NodeId host : layout.hosts()) {
        Map<FileLayout, Long> lost = lostAt.get(host.value());
        if (lost == null) {
          bytes.put(host, Bytes.AWAY);
        } else if (done < lost.getOrDefault(group.getLayout(), 0L)) {
          bytes.put(host, Bytes.LOST);
          end = Math.min(end, lost.getOrDefault(group.getLayout(), 0L));
        } else {
          bytes.put(host, Bytes.PRESENT);
        }
      }
      add(
          layout,
          group.getLayout().getUnreported(),
          host -> bytes.getOrDefault(host, Bytes.AWAY),
          end - done);
      done = end;
    }
  }

  private void add(Layout layout, boolean unreported, Function<NodeId, Bytes> bytes, long files) {
    FileHealth.Verdict verdict = FileHealth.of(layout, bytes);
    // A new file gets its backups within milliseconds. If it does not, its primary says so.
    boolean justCreated = unreported && layout.parts().stream().noneMatch(ReplicaSet::hasBackups);
    if (verdict.health() != FileHealth.DEGRADED || !justCreated) {
      counts.merge(new Share(verdict.health(), verdict.host().value()), files, Long::sum);
    }
    if (verdict.health().isReadable()) {
      for (NodeId gone : layout.hosts()) {
        Function<NodeId, Bytes> without =
            host -> host.equals(gone) ? Bytes.AWAY : bytes.apply(host);
        if (!FileHealth.of(layout, without).health().isReadable()) {
          onlyAt.merge(gone.value(), files, Long::sum);
        }
      }
    }
  }

  /** The files that wait for a host, that it has lost, or that it has to make copies of. */
  long at(NodeId host, FileHealth health) {
    return counts.getOrDefault(new Share(health, host.value()), 0L);
  }

  /** Not for {@link FileHealth#WELL}, of which the service counts only some. */
  long total(FileHealth health) {
    return counts.entrySet().stream()
        .filter(share -> share.getKey().health == health)
        .mapToLong(Map.Entry::getValue)
        .sum();
  }

  /**
   * The files that can be read now, and not without this host. The service must have been asked for
   * the host's files.
   */
  public long onlyAt(NodeId host) {
    return onlyAt.getOrDefault(host.value(), 0L);
  }

  LostStoreFiles lostStores() {
    return lostStores;
  }

  boolean hasAbsentHolders() {
    return !absentWithDirectories.isEmpty();
  }

  /** Whether a host's lease has ended although it has not left. */
  boolean isSilent(NodeId host) {
    return silentHosts.contains(host.value());
  }

  /** Whether a host has ended while directories were delegated to it. */
  boolean holdsDirectories(NodeId host) {
    return absentWithDirectories.contains(host.value());
  }

  /**
   * In how many seconds such a host's directories are released; null: an older service never does.
   */
  @Nullable Integer releaseSeconds(NodeId host) {
    return releaseSeconds.get(host.value());
  }
}
