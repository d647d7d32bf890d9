package io.regionfs.fs.inodes;

import io.regionfs.data.Region;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.threads.Environment;
import java.time.Duration;

/**
 * Opens the files of caches. If the origin has changed and the old bytes are in no memory, the host
 * that notices it gives the name to the new version. The open waits for that and answers ENOENT, as
 * for any file that was replaced after its lookup. So the path is resolved again.
 */
public record OriginOpens(Environment environment, Metadata metadata) {
  private static final Duration TAKE_OVER = Duration.ofSeconds(10);
  private static final Duration PAUSE = Duration.ofMillis(5);

  /** Closes the hold if it fails. */
  public void prepare(OpenInodes.Hold hold, boolean paged) {
    try {
      Region region = hold.inode().regionIfWritten();
      if (region != null) {
        region.prepare(paged);
      }
    } catch (RuntimeException e) {
      hold.closeAfter(e);
      if (e instanceof FsException failure && failure.errno() == Errno.ESTALE) {
        awaitTakeOver(hold.inode().id(), failure);
      }
      throw e;
    }
  }

  private void awaitTakeOver(InodeId file, FsException stale) {
    long start = environment.nanos();
    while (environment.nanos() - start < TAKE_OVER.toNanos()) {
      if (metadata.attributes(file).links() == 0) {
        throw new FsException(Errno.ENOENT, stale.detail(), stale);
      }
      environment.sleep(PAUSE, e -> OpenInode.interrupted(file, e));
    }
  }
}
