package io.regionfs.data;

import io.regionfs.meta.Metadata;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NotPrimaryException;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * The layout under which the regions of a file are made. A host makes no region of a file that has
 * left it, or was deleted, but its next process does not know of that. So a late attempt asks the
 * service first. For one thread at a time.
 */
public final class ConfirmedLayout {
  /** Less than a node needs to start again. */
  private static final long VALID_NANOS = Duration.ofMillis(250).toNanos();

  private final Environment environment;
  private final Metadata metadata;
  private final InodeId inode;
  private long askedAt;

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
    Layout layout = metadata.attributes(inode).layout();
    askedAt = now;
    return layout;
  }

  /** Each attempt of the operation fails if a primary of this layout has been replaced. */
  <T> T whileValid(Layout layout, Supplier<T> operation) {
    List<T> result = new ArrayList<>(1);
    AttemptGuard.runAlso(
        () -> {
          Layout now = refresh(layout);
          if (!now.primaries().containsAll(layout.primaries())) {
            throw new NotPrimaryException(inode, now.version());
          }
        },
        () -> result.add(operation.get()));
    return result.get(0);
  }
}
