package io.regionfs.daemon;

import io.regionfs.meta.Membership;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.AttributeChange.Kill;
import io.regionfs.model.Attributes;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.placement.Placer;
import io.regionfs.proto.FileGroups;
import io.regionfs.replication.FileHomes;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The homes of files as the metadata service has them.
 *
 * @param metadata waits until the service answers
 */
record FileHomesAtService(MetadataClient metadata, Membership membership) implements FileHomes {
  @Override
  public NodeId self() {
    return membership.node();
  }

  @Override
  public Attributes attributes(InodeId file) {
    return metadata.attributes(file);
  }

  @Override
  public void move(InodeId file, Instant ctime, NodeId to) {
    metadata.move(file, ctime, self(), to);
  }

  @Override
  public Attributes touch(InodeId file) {
    return metadata.setAttributes(file, AttributeChange.of(Kill.NOTHING));
  }

  @Override
  public FileGroups filesHere(long after) {
    return metadata.filesAt(self(), after);
  }

  @Override
  public boolean isAlive(NodeId node) {
    return metadata.isAlive(node);
  }

  @Override
  public long lease() {
    return membership.isLeaseHeld() ? membership.lostLeases() : -1;
  }

  @Override
  public void setCopies(InodeId file, List<NodeId> copies) {
    metadata.setCopies(file, self(), copies);
  }

  @Override
  public Attributes takeHome(InodeId file, NodeId from, boolean lost) {
    return metadata.takeHome(file, from, self(), lost);
  }

  @Override
  public @Nullable NodeId placeForCopy(long bytes, Set<NodeId> except) {
    return Placer.among(metadata.recentNodes())
        .except(except)
        .except(List.of(self()))
        .emptiest(1, bytes)
        .stream()
        .findFirst()
        .orElse(null);
  }
}
