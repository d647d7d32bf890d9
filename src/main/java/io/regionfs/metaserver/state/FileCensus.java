package io.regionfs.metaserver.state;

import io.regionfs.meta.FileLayouts;
import io.regionfs.proto.FileCountsQuery;
import io.regionfs.proto.FileGroup;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FileLayout;
import io.regionfs.proto.FileType;
import io.regionfs.proto.FilesAtQuery;
import io.regionfs.proto.Reply;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Counts files by the nodes that have their bytes, so that the effect of a failed node is known
 * without a walk through all inodes. The counts are derived from the inodes: they are in no
 * snapshot and in no fingerprint.
 */
final class FileCensus {
  /** How many inodes one page examines. Commands wait meanwhile. */
  private static final int PAGE_INODES = 20_000;

  private final Map<Layout, Long> counts = new HashMap<>();

  /** As {@link FileLayout}, but cheap enough to be made for every change of a file. */
  record Layout(
      int home, List<Integer> copies, int replicas, List<Integer> stripes, boolean unreported) {
    // The methods that a record has by itself are slow until the second compiler has seen them.

    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Layout layout
          && home == layout.home
          && replicas == layout.replicas
          && unreported == layout.unreported
          && same(copies, layout.copies)
          && same(stripes, layout.stripes);
    }

    private static boolean same(List<Integer> one, List<Integer> other) {
      return one.isEmpty() ? other.isEmpty() : one.equals(other);
    }

    @Override
    public int hashCode() {
      int hosts = copies.isEmpty() && stripes.isEmpty() ? 0 : Objects.hash(copies, stripes);
      return 31 * (31 * home + hosts) + 2 * replicas + (unreported ? 1 : 0);
    }

    FileLayout message() {
      return FileLayout.newBuilder()
          .setHome(home)
          .addAllCopies(copies)
          .setReplicas(replicas)
          .addAllStripeHosts(stripes)
          .setUnreported(unreported)
          .build();
    }
  }

  /** Null unless the inode is a file that has a name and may have bytes. */
  static @Nullable Layout layoutOf(Inode inode) {
    boolean empty = inode.shownSize() == 0;
    if (inode.type() != FileType.FILE_TYPE_FILE
        || inode.links == 0
        || (empty && !inode.isAtHome())) {
      return null;
    }
    return new Layout(
        inode.home,
        CopyCommands.hosts(inode),
        CopyCommands.wanted(inode),
        StripedFiles.hosts(inode),
        empty);
  }

  void changed(@Nullable Layout before, @Nullable Layout now) {
    if (Objects.equals(before, now)) {
      return;
    }
    if (before != null) {
      counts.computeIfPresent(before, (layout, count) -> count == 1 ? null : count - 1);
    }
    if (now != null) {
      counts.merge(now, 1L, Long::sum);
    }
  }

  Reply count(FileCountsQuery query, Inodes inodes, Nodes nodes) {
    Set<Integer> asked = Set.copyOf(query.getNodesList());
    FileGroups.Builder answer = FileGroups.newBuilder();
    counts.forEach(
        (key, count) -> {
          FileLayout layout = key.message();
          if (layout.getCopiesCount() + 1 < layout.getReplicas()
              || FileLayouts.nodes(layout).stream()
                  .anyMatch(node -> asked.contains(node) || !nodes.isLiving(node))) {
            answer.addGroupsBuilder().setLayout(layout).setCount(count);
          }
        });
    for (Nodes.Member member : nodes.all()) {
      if (!member.isLiving() && inodes.delegations().holdsAny(member.id())) {
        answer.addAbsentWithDirectories(member.id());
      }
    }
    return Reply.newBuilder().setFileGroups(answer).build();
  }

  static Reply list(FilesAtQuery query, Inodes inodes) {
    int node = query.getNode();
    FileGroups.Builder answer = FileGroups.newBuilder().setLastInode(inodes.lastId());
    Map<Layout, FileGroup.Builder> groups = new LinkedHashMap<>();
    boolean any = inodes.countAtHome(node) > 0 || inodes.copiesAt(node) > 0;
    Inode inode = any ? inodes.table().after(query.getAfter()) : null;
    for (int seen = 1; inode != null; seen++) {
      Layout layout = layoutOf(inode);
      if (layout != null
          && (layout.home == node
              || layout.copies.contains(node)
              || layout.stripes.contains(node))) {
        groups
            .computeIfAbsent(layout, key -> FileGroup.newBuilder().setLayout(key.message()))
            .addInodes(inode.id);
      }
      if (seen == PAGE_INODES) {
        answer.setNext(inode.id);
        break;
      }
      inode = inodes.table().after(inode.id);
    }
    groups.values().forEach(group -> answer.addGroups(group.setCount(group.getInodesCount())));
    return Reply.newBuilder().setFileGroups(answer).build();
  }
}
