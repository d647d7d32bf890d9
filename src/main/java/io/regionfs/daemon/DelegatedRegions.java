package io.regionfs.daemon;

import io.regionfs.delegation.OwnRegions;
import io.regionfs.model.InodeId;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentRegion;
import java.util.OptionalLong;

/** The memory that this host lends, for its delegated directories. */
record DelegatedRegions(LentMemory lent) implements OwnRegions {
  @Override
  public void make(InodeId file) {
    lent.make(file);
  }

  @Override
  public OptionalLong allocatedBytes(InodeId file) {
    LentRegion region = lent.findOrNull(file);
    return region == null ? OptionalLong.empty() : OptionalLong.of(region.stat().allocatedBytes());
  }
}
