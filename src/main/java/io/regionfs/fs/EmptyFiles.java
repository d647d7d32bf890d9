package io.regionfs.fs;

import io.regionfs.data.Region;
import io.regionfs.data.Regions;
import io.regionfs.model.Attributes;

/** A file gets its region from its first writer. This makes the region where none does. */
final class EmptyFiles {
  private EmptyFiles() {}

  /** Makes the region of an empty file if it has none, with so many replicas in all. */
  static void makeRegion(Regions regions, Attributes file, int replicas) {
    try (Region region = regions.open(file.inode(), file.layout(), true)) {
      region.noEarlierThan(file.ctime());
      if (replicas > 1) {
        regions.keepCopies(file.inode(), file.layout(), replicas);
      }
    }
  }
}
