package io.regionfs.metadata.state;

import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.proto.SpaceReport;

/** What statfs(2) says below a directory with a quota: the quota is the size. */
public final class QuotaSpace {
  private QuotaSpace() {}

  /**
   * @param id an inode; 0, or one that is not known: no quota applies
   * @param all the memory of the whole cluster
   */
  public static SpaceReport at(Inodes inodes, long id, SpaceReport all) {
    Quotas quotas = inodes.quotas();
    Inode inode = quotas.isEmpty() ? null : inodes.find(id);
    if (inode == null) {
      return all;
    }
    SpaceReport.Builder space = all.toBuilder();
    long bytes = Long.MAX_VALUE;
    long files = Long.MAX_VALUE;
    long nearest = inode instanceof Directory directory ? quotas.within(directory) : inode.quota;
    for (Quota quota : quotas.chain(nearest)) {
      // Of several quotas, the one with the least room counts.
      if (quota.maxBytes != 0 && quota.maxBytes - quota.bytes < bytes) {
        bytes = quota.maxBytes - quota.bytes;
        space.setCapacityBytes(quota.maxBytes).setUsedBytes(quota.bytes);
      }
      if (quota.maxInodes != 0 && quota.maxInodes - quota.inodes < files) {
        files = quota.maxInodes - quota.inodes;
        space.setMaxInodes(quota.maxInodes).setInodes(quota.inodes);
      }
    }
    long free = Math.max(0, all.getCapacityBytes() - all.getUsedBytes());
    return space.setAvailableBytes(Math.min(free, Math.max(0, bytes))).build();
  }
}
