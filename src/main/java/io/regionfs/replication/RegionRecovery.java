package io.regionfs.replication;

import io.regionfs.data.Slot;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentRegion;
import org.jspecify.annotations.Nullable;

/** Asks the metadata service about the regions that a former process of this host has left. */
public record RegionRecovery(LentMemory memory, FileHomes homes) {
  /**
   * Finds out whether a region belongs here, if it was moving when the former process ended, or if
   * a copy may have replaced it since. Until then nobody can use it. It keeps the copies that it
   * had, and gets those that it should have.
   */
  public void settle(InodeId inode, LentRegion region) {
    boolean certain = region.slot().state() == Slot.ALONE;
    if (certain && !region.slot().wantsCopies()) {
      return;
    }
    Attributes file = certain || RegionMoves.isHere(inode, homes) ? attributes(inode) : null;
    if (certain) {
      keepCopies(file);
    } else if (file == null || !file.isAt(homes.self())) {
      memory.abandon(inode, region);
    } else if (file.copies().hosts().isEmpty()) {
      keepCopies(file);
      region.transit().resume();
    } else {
      memory.keeper().inherit(region, file, false, () -> {});
    }
  }

  private void keepCopies(@Nullable Attributes file) {
    if (file != null && file.copies().wanted() > 1) {
      memory.keeper().keepLater(file.inode(), file.copies().wanted());
    }
  }

  /** Null if the file is gone, or the service does not know it yet. */
  private @Nullable Attributes attributes(InodeId inode) {
    try {
      return homes.attributes(inode);
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        return null;
      }
      throw e;
    }
  }
}
