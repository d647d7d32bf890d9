package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A file gets its region from its first writer. This makes the region where none does. */
public record EmptyFiles(OpenInodes inodes, Regions regions) {
  private static final Logger LOG = LoggerFactory.getLogger(EmptyFiles.class);

  /**
   * Without backups, an empty file could not be written any more after the loss of its home. If
   * that is lost already, the file is made all the same: it has its name, and its use fails.
   */
  public void replicateNew(Attributes file) {
    if (file.type() != FileType.FILE || file.layout().wanted() <= 1) {
      return;
    }
    try {
      makeRegion(file, file.layout().wanted());
    } catch (FsException e) {
      if (e.errno() != Errno.EIO) {
        throw e;
      }
      LOG.warn("inode {} is made without its replicas: {}", file.inode(), e.getMessage());
    }
  }

  /**
   * Makes the region of an empty file if it has none, with so many replicas in all. The file is
   * open meanwhile: its hosts would keep a region that they made after they heard of its end. Does
   * nothing if the file is gone. It can go meanwhile too, as the open ends with this node's lease.
   */
  @SuppressWarnings("try") // the hold works while it is open
  public void makeRegion(Attributes file, int replicas) {
    try (OpenInodes.Hold hold = inodes.open(file.inode(), false, true)) {
      makeRegionOfOpen(file, replicas);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
  }

  /** The same for a file that the service counts as open. */
  public void makeRegionOfOpen(Attributes file, int replicas) {
    try (Region region = regions.open(file.inode(), file.layout(), true)) {
      region.noEarlierThan(file.ctime());
      if (replicas > 1) {
        regions.keepCopies(file.inode(), file.layout(), replicas);
      }
    }
  }
}
