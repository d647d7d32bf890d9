package io.regionfs.fs.pages;

import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;

/** The bytes for one READ of pages, if they were fetched before it came. */
@FunctionalInterface
public interface FetchedBytes {
  FetchedBytes NONE = (region, bounceBuffer, sink) -> false;

  /**
   * Gives the sink what a read of the region would give it now. The memory does not change during
   * that call. EINTR.
   *
   * @param region from which further bytes may be fetched, until the file's last close
   * @return false if the caller has to read the region
   */
  boolean tryRead(Region region, TransferBuffer bounceBuffer, ReadSink sink);
}
