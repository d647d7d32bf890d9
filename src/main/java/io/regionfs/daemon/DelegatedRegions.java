package io.regionfs.daemon;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.ReplicaRole;
import io.regionfs.metadata.delegation.OwnRegions;
import java.util.OptionalLong;

/** The memory that this host lends, for its delegated directories. */
record DelegatedRegions(LentMemory lent) implements OwnRegions {
  @Override
  public void make(InodeId file) {
    lent.make(file);
  }

  @Override
  public void drop(InodeId file) {
    lent.drop(file);
  }

  @Override
  public OptionalLong allocatedBytes(InodeId file) {
    LentRegion region = lent.findOrNull(file);
    if (region == null) {
      return OptionalLong.empty();
    }
    // A region with backups refuses everything until the service has said whose it is.
    boolean refuses = region.role().is(ReplicaRole.UNDECIDED);
    return OptionalLong.of((refuses ? region.slot().stat() : region.stat()).allocatedBytes());
  }
}
