package io.regionfs.fs.inodes;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.Region;
import io.regionfs.metadata.Metadata;
import java.time.Duration;

/**
 * Opens the files of caches. If the origin has changed and the old bytes are in no memory, the host
 * that notices it gives the name to the new version. The open waits for that and answers ENOENT, as
 * for any file that was replaced after its lookup. So the path is resolved again.
 */
public record OriginOpens(Environment environment, Metadata metadata) {
  private static final Duration TAKE_OVER = Duration.ofSeconds(10);
  private static final Duration PAUSE = Duration.ofMillis(5);

  /**
   * Closes the hold if it fails.
   *
   * @param empties whether the open truncates the file, and so needs nothing of the origin
   */
  public void prepare(OpenInodes.Hold hold, boolean paged, boolean empties) {
    try {
      Region region = hold.inode().regionIfWritten();
      if (region != null && !empties) {
        region.prepare(paged);
      }
    } catch (RuntimeException e) {
      throw closeAfter(hold, e);
    }
  }

  /** Returns what to throw: ENOENT instead of an origin's ESTALE, once the name has passed on. */
  RuntimeException closeAfter(OpenInodes.Hold hold, RuntimeException failure) {
    boolean hasOrigin = hold.inode().hasOrigin();
    hold.closeAfter(failure);
    if (hasOrigin && failure instanceof FsException stale && stale.errno() == Errno.ESTALE) {
      InodeId file = hold.inode().id();
      for (long start = environment.nanos(); environment.nanos() - start < TAKE_OVER.toNanos(); ) {
        if (metadata.attributes(file).links() == 0) {
          return new FsException(Errno.ENOENT, stale.detail(), stale);
        }
        environment.sleep(PAUSE, e -> OpenInode.interrupted(file, e));
      }
    }
    return failure;
  }
}
