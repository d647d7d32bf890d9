package io.regionfs.daemon.monitor;

import com.google.protobuf.ByteString;
import io.regionfs.client.OwnLockUses;
import io.regionfs.daemon.admin.Locks;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.daemon.monitor.activity.ObjectLabel;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.ActivityQuery;
import io.regionfs.proto.LockUse;
import io.regionfs.proto.LockUseQuery;
import io.regionfs.proto.LockUses;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Puts the hosts' answers about locks and waits together. Serves one report, on one thread. */
final class ClusterLocks {
  private static final int MOST_LABELS = 500;

  private final List<Used> all = new ArrayList<>();
  private final List<String> silent = new ArrayList<>();

  /** The hosts that have more than they have listed. */
  private final List<ClusterNode> shortened = new ArrayList<>();

  /** As the hosts have last seen them. */
  private final Map<Long, ByteString> paths = new HashMap<>();

  /** The hosts with a mount that have answered. */
  private final List<ClusterNode> homes = new ArrayList<>();

  /** By inode, as in {@link ObjectLabel}. */
  private final Map<Long, Long> labels = new HashMap<>();

  private long total;

  private record Used(ClusterNode host, LockUse use) {
    long inode() {
      return use.getInode();
    }
  }

  /**
   * @param answers to a {@link #query}
   */
  ClusterLocks(List<ClusterActivity.Host> answers) {
    for (ClusterActivity.Host host : answers) {
      if (host.activity() != null && host.activity().hasLocks()) {
        LockUses own = host.activity().getLocks();
        add(host.node(), own);
        total += own.getTotal();
        if (!host.node().program()) {
          homes.add(host.node());
        }
        if (own.getTotal() > own.getUsesCount()) {
          shortened.add(host.node());
        }
      } else if (host.node().alive()) {
        silent.add(host.node().name());
      }
    }
  }

  /**
   * @param inodes empty: all files
   */
  static ActivityQuery.Builder query(Iterable<Long> inodes) {
    return ActivityQuery.newBuilder().setLocks(LockUseQuery.newBuilder().addAllInodes(inodes));
  }

  private void add(ClusterNode host, LockUses own) {
    own.getUsesList().forEach(use -> all.add(new Used(host, use)));
    paths.putAll(own.getPathsMap());
  }

  /** A host with many locks cannot know for which of them others wait, so it is asked again. */
  void findHolders(BiFunction<List<ClusterNode>, ActivityQuery, List<ClusterActivity.Host>> ask) {
    Set<Long> awaited = awaited();
    if (awaited.isEmpty() || shortened.isEmpty()) {
      return;
    }
    for (ClusterActivity.Host host : ask.apply(shortened, query(awaited).build())) {
      if (host.activity() != null) {
        all.removeIf(used -> used.host.equals(host.node()) && awaited.contains(used.inode()));
        add(host.node(), host.activity().getLocks());
      }
    }
  }

  /** Asks the files' homes which of the files are queues, barriers or other objects. */
  void findObjects(BiFunction<List<ClusterNode>, ActivityQuery, List<ClusterActivity.Host>> ask) {
    List<Long> inodes = sorted().stream().map(Used::inode).distinct().limit(MOST_LABELS).toList();
    if (inodes.isEmpty()) {
      return;
    }
    ActivityQuery query = ActivityQuery.newBuilder().addAllLabelsOf(inodes).build();
    for (ClusterActivity.Host host : ask.apply(homes, query)) {
      if (host.activity() != null) {
        labels.putAll(host.activity().getLabelsMap());
      }
    }
  }

  /** No object takes a flock, and counters and events take no lock at all. */
  private @Nullable String objectOf(LockUse use) {
    String kind = ObjectLabel.kindOf(labels.getOrDefault(use.getInode(), 0L));
    return switch (use.getKind()) {
      case WORD_CHANGE, WORD_AT_LEAST -> use.getParty() ? "barrier" : kind;
      case FCNTL -> "counter".equals(kind) || "event".equals(kind) ? null : kind;
      case FLOCK, UNRECOGNIZED -> null;
    };
  }

  private Set<Long> awaited() {
    return all.stream()
        .filter(used -> used.use.getWaits())
        .map(Used::inode)
        .collect(Collectors.toSet());
  }

  /**
   * @param service tells the present paths of those inodes for which it knows one
   */
  Locks named(int most, Function<List<Long>, Map<Long, ByteString>> service) {
    List<Used> shown = sorted().stream().limit(most).toList();
    if (!shown.isEmpty()) {
      paths.putAll(service.apply(shown.stream().map(Used::inode).distinct().toList()));
    }
    return locks(shown, paths);
  }

  /** For a viewer who has named the file. Its other names may be hidden from them. */
  Locks unnamed() {
    return locks(sorted(), Map.of());
  }

  private List<Used> sorted() {
    Set<Long> awaited = awaited();
    return all.stream()
        .sorted(
            Comparator.comparing(
                    (Used used) -> Locks.Use.tracksUser(used.use.getWaits(), objectOf(used.use)))
                .thenComparing(used -> !awaited.contains(used.inode()))
                .thenComparingLong(Used::inode)
                .thenComparing(used -> used.use.getWaits())
                .thenComparing(Used::use, OwnLockUses.OLDEST_FIRST))
        .toList();
  }

  private Locks locks(List<Used> shown, Map<Long, ByteString> names) {
    return new Locks(
        shown.stream()
            .map(used -> use(used, names.getOrDefault(used.inode(), ByteString.EMPTY)))
            .toList(),
        Math.max(0, total - shown.size()),
        List.copyOf(silent));
  }

  private Locks.Use use(Used used, ByteString path) {
    LockUse use = used.use;
    boolean isWord =
        use.getKind() == LockUse.Kind.WORD_CHANGE || use.getKind() == LockUse.Kind.WORD_AT_LEAST;
    return new Locks.Use(
        use.getInode(),
        ActivityReport.path(path),
        used.host.name(),
        use.getWaits(),
        use.getKind().name().toLowerCase(Locale.ROOT),
        objectOf(use),
        use.getExclusive(),
        use.getFirst(),
        use.getLast() == Long.MAX_VALUE ? null : use.getLast(),
        isWord ? Long.toUnsignedString(use.getOperand()) : null,
        use.getCount(),
        use.getProcessesList().stream().map(Integer::longValue).toList(),
        use.hasAgeMillis() ? use.getAgeMillis() : null);
  }
}
