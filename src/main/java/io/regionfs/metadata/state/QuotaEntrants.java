package io.regionfs.metadata.state;

import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.metadata.state.commands.Renames;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Inodes.Step;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.proto.SetAttributes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The inodes that a rename, link or chown would put under a further quota of memory. */
public final class QuotaEntrants {
  private final Inodes inodes;
  private final Quotas quotas;
  private final List<Inode> entering = new ArrayList<>(0);

  QuotaEntrants(Inodes inodes, CommandDescription command) {
    this.inodes = inodes;
    this.quotas = inodes.quotas();
    ChangedName source = command.source();
    ChangedName target = command.target();
    if (target == null) {
      given(command.operation().getSetAttributes());
    } else if (!quotas.isEmpty()) {
      moved(Footprint.moved(inodes, command), target.directory());
      if (source != null && command.operation().getRename().getFlags() == Renames.EXCHANGE) {
        moved(inodes.behind(target), source.directory());
      }
    }
  }

  private void moved(@Nullable Inode inode, long parent) {
    if (inode != null && inodes.find(parent) instanceof Directory to) {
      List<Quota> entered = quotas.chain(quotas.within(to));
      entered.removeAll(quotas.chain(inode.quota));
      if (entered.stream().anyMatch(quota -> quota.maxBytes != 0)) {
        entering.add(inode);
      }
    }
  }

  private void given(SetAttributes change) {
    Inode inode = change.hasUid() ? inodes.find(change.getInode()) : null;
    if (inode != null && !inode.isDirectory() && quotas.limitBytes(0, change.getUid())) {
      entering.add(inode);
    }
  }

  public boolean isEmpty() {
    return entering.isEmpty();
  }

  /** The files among and below them whose memory only their primaries know, with these hosts. */
  public Map<Long, List<NodeId>> unmeasured() {
    Map<Long, List<NodeId>> files = new LinkedHashMap<>();
    inodes.walk(
        entering,
        inode -> {
          if (!inode.isDirectory() && quotas.isUnmeasured(inode)) {
            files.put(inode.id, inode.layout().primaries());
          }
          return Step.ENTER;
        });
    return files;
  }
}
