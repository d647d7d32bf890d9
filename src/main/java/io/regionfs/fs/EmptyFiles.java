package io.regionfs.fs;

import io.regionfs.data.Region;
import io.regionfs.data.Regions;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;

/** A file gets its region from its first writer. This makes the region where none does. */
record EmptyFiles(OpenInodes inodes, Regions regions) {
  /**
   * Makes the region of an empty file if it has none, with so many replicas in all. The file is
   * open meanwhile: its hosts would keep a region that they made after they heard of its end. Does
   * nothing if the file is gone. It can go meanwhile too, as the open ends with this node's lease.
   */
  @SuppressWarnings("try") // the hold works while it is open
  void makeRegion(Attributes file, int replicas) {
    try (OpenInodes.Hold hold = inodes.open(file.inode(), false, true)) {
      makeRegionOfOpen(file, replicas);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
  }

  /** The same for a file that the service counts as open. */
  void makeRegionOfOpen(Attributes file, int replicas) {
    try (Region region = regions.open(file.inode(), file.layout(), true)) {
      region.noEarlierThan(file.ctime());
      if (replicas > 1) {
        regions.keepCopies(file.inode(), file.layout(), replicas);
      }
    }
  }
}
