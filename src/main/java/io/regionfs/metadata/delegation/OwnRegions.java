package io.regionfs.metadata.delegation;

import io.regionfs.base.model.InodeId;
import java.util.OptionalLong;

/** The regions of files in delegated directories whose home is this host. */
public interface OwnRegions {
  /** Makes the region of a new file. */
  void make(InodeId file);

  /** Frees the region of a file that has not come to exist, if there is one. */
  void drop(InodeId file);

  /** The memory that a file uses; empty if this host has no region of it. */
  OptionalLong allocatedBytes(InodeId file);
}
