package io.regionfs.metadata.state.records;

import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.FileLayouts;
import io.regionfs.proto.FileCountsQuery;
import io.regionfs.proto.FileGroup;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FileLayout;
import io.regionfs.proto.FileType;
import io.regionfs.proto.FilesAtQuery;
import io.regionfs.proto.Reply;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Counts files by the nodes that have their bytes, so that the effect of a failed node is known
 * without a walk through all inodes. The counts are derived from the inodes: they are in no
 * snapshot and in no fingerprint.
 */
public final class FileCensus {
  /** How many inodes one page examines. Commands wait meanwhile. */
  private static final int PAGE_INODES = 20_000;

  private final Map<Group, Long> counts = new HashMap<>();

  /** As {@link FileLayout}, but cheap enough to be made for every change of a file. */
  record Group(Layout layout, boolean unreported) {
    // The methods that a record has by itself are slow until the second compiler has seen them.
    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Group group
          && unreported == group.unreported
          && layout.equals(group.layout);
    }

    @Override
    public int hashCode() {
      return 2 * layout.hashCode() + (unreported ? 1 : 0);
    }

    FileLayout message() {
      return FileLayouts.message(layout, unreported);
    }
  }

  /** Null unless the inode is a file that has a name and a home, and may have bytes. */
  static @Nullable Group groupOf(Inode inode) {
    return inode.links == 0 ? null : groupWhateverItsNames(inode);
  }

  private static @Nullable Group groupWhateverItsNames(Inode inode) {
    boolean empty = inode.shownSize() == 0;
    if (inode.type() != FileType.FILE_TYPE_FILE
        || inode.home() == 0
        || (empty && !inode.isAtHome())) {
      return null;
    }
    return new Group(upToDate(inode.layout()), empty);
  }

  /** Without the version and the syncing hosts, which say nothing about where bytes are safe. */
  private static Layout upToDate(Layout layout) {
    Layout rest = layout.withVersion(0);
    for (int i = 0; i < layout.parts().size(); i++) {
      for (NodeId host : layout.part(i).syncing()) {
        rest = rest.withPart(i, rest.part(i).without(host));
      }
    }
    return rest;
  }

  void changed(@Nullable Group before, @Nullable Group now) {
    if (Objects.equals(before, now)) {
      return;
    }
    if (before != null) {
      counts.computeIfPresent(before, (group, count) -> count == 1 ? null : count - 1);
    }
    if (now != null) {
      counts.merge(now, 1L, Long::sum);
    }
  }

  public Reply count(FileCountsQuery query, Inodes inodes, Nodes nodes) {
    Set<Integer> asked = Set.copyOf(query.getNodesList());
    FileGroups.Builder answer = FileGroups.newBuilder();
    counts.forEach((key, count) -> {
      if (key.layout.parts().stream().anyMatch(ReplicaSet::lacksReplicas)
          || key.layout.hosts().stream()
              .map(NodeId::value)
              .anyMatch(node -> asked.contains(node) || !nodes.isLiving(node))) {
        answer.addGroupsBuilder().setLayout(key.message()).setCount(count);
      }
    });
    for (Nodes.Member member : nodes.all()) {
      if (!member.isLiving() && inodes.delegations().holdsAny(member.id())) {
        answer.addAbsentWithDirectories(member.id());
      }
      if (member.isSilentHost()) {
        answer.addSilentHosts(member.id());
      }
    }
    return Reply.newBuilder().setFileGroups(answer).build();
  }

  public static Reply list(FilesAtQuery query, Inodes inodes) {
    int node = query.getNode();
    FileGroups.Builder answer = FileGroups.newBuilder().setLastInode(inodes.lastId());
    Map<Group, FileGroup.Builder> groups = new LinkedHashMap<>();
    boolean any = inodes.countAtHome(node) > 0 || inodes.layouts().backupsAt(node) > 0;
    Inode inode = any ? inodes.table().after(query.getAfter()) : null;
    for (int seen = 1; inode != null; seen++) {
      Group group = groupWhateverItsNames(inode);
      if (group != null && group.layout.partOf(new NodeId(node)) >= 0) {
        if (inode.links > 0) {
          groups
              .computeIfAbsent(group, key -> FileGroup.newBuilder().setLayout(key.message()))
              .addInodes(inode.id);
        } else if (group.unreported) {
          answer.addUnnamedUnreported(inode.id);
        }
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
