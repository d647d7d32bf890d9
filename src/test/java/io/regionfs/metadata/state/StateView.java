package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.InodeTable;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quotas;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Facts of a committed state, for the simulator's model. It uses none of the service's rules. */
public record StateView(Namespace state) {
  public List<InodeId> files() {
    List<InodeId> files = new ArrayList<>();
    InodeTable table = state.inodes().table();
    for (Inode one = table.after(0); one != null; one = table.after(one.id)) {
      if (one.home() != 0) {
        files.add(new InodeId(one.id));
      }
    }
    return files;
  }

  public Optional<InodeId> find(InodeId parent, Name name) {
    return state.inodes().find(parent.value()) instanceof Directory directory
        ? Optional.ofNullable(directory.find(ByteString.copyFrom(name.bytes())))
            .map(entry -> new InodeId(entry.inode))
        : Optional.empty();
  }

  /** The inode, and for a directory those above it. */
  public List<InodeId> wayUp(InodeId inode) {
    List<InodeId> way = new ArrayList<>(List.of(inode));
    if (!inode.equals(InodeId.ROOT)
        && state.inodes().find(inode.value()) instanceof Directory directory) {
      way.addAll(wayUp(new InodeId(directory.parent)));
    }
    return way;
  }

  /** Whether another host has a whole part of this file, or of one below this directory. */
  public boolean leadsToOthersThan(NodeId host, InodeId inode) {
    if (state.inodes().find(inode.value()) instanceof Directory directory) {
      List<InodeId> below = new ArrayList<>();
      directory.visitAfter(0, entry -> below.add(new InodeId(entry.inode)));
      return below.stream().anyMatch(one -> leadsToOthersThan(host, one));
    }
    return state.layoutOf(inode.value()).parts().stream()
        .flatMap(part -> part.upToDate().stream())
        .anyMatch(one -> !one.equals(host) && !one.equals(NodeId.NONE));
  }

  /** The hosts that keep the node's journal and have not sent it. */
  public List<NodeId> journalBackups(NodeId node) {
    return state.inodes().delegations().unheardBackups(node.value()).stream()
        .map(NodeId::new)
        .toList();
  }

  /**
   * Whether a quota over the inode, or over what is in it, has less left. Allowances count as used.
   */
  public boolean lacksQuota(InodeId id, long inodes, long bytes) {
    Quotas quotas = state.inodes().quotas();
    Inode inode = state.inodes().find(id.value());
    if (inode == null) {
      return false;
    }
    long nearest = inode instanceof Directory directory ? quotas.within(directory) : inode.quota;
    return !new Quota.Use(inodes, bytes).fitsInto(quotas.left(quotas.chain(nearest)));
  }
}
