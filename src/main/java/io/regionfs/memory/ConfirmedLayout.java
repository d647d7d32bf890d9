package io.regionfs.memory;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * The layout under which the regions of a file are made. A host makes no region of a file that has
 * left it, or was deleted, but its next process does not know of that. Nor does a host know which
 * regions it has lost with its memory. So a late attempt asks the service first. For one thread at
 * a time.
 */
public final class ConfirmedLayout {
  /** Less than a node needs to start again. */
  private static final long VALID_NANOS = Duration.ofMillis(250).toNanos();

  private final Environment environment;
  private final Metadata metadata;
  private final InodeId inode;
  private long askedAt;
  private boolean written;

  /** For layouts that the service tells from now on. */
  public ConfirmedLayout(Environment environment, Metadata metadata, InodeId inode) {
    this.environment = environment;
    this.metadata = metadata;
    this.inode = inode;
    this.askedAt = environment.nanos();
  }

  /** The known layout, or the service's if that may be too old. ENOENT if the file is gone. */
  public Layout refresh(Layout known) {
    long now = environment.nanos();
    if (now - askedAt <= VALID_NANOS) {
      return known;
    }
    Attributes file = metadata.attributes(inode);
    askedAt = now;
    written = file.size() > 0;
    return file.layout();
  }

  /** Whether the file had bytes when the service was last asked. A missing region is then lost. */
  public boolean isWritten() {
    return written;
  }

  /**
   * Each attempt of the operation fails if a primary of this layout has been replaced, or the file
   * is written.
   */
  public <T> T whileValid(Layout layout, Supplier<T> operation) {
    List<T> result = new ArrayList<>(1);
    AttemptGuard.runAlso(
        () -> {
          Layout now = refresh(layout);
          if (written || !now.primaries().containsAll(layout.primaries())) {
            throw new NotPrimaryException(inode, now.version());
          }
        },
        () -> result.add(operation.get()));
    return result.get(0);
  }
}
