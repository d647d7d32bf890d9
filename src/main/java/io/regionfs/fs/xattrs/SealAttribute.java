package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Seal;
import io.regionfs.base.model.UserInput;
import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.Environment;
import io.regionfs.fs.inodes.DeferredCloses;
import io.regionfs.fs.inodes.OpenInode;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;

/**
 * The attribute {@code regionfs.sealed}: "1" on a sealed file and on a directory that seals its new
 * files, "pending" on a file that is sealed at its last close.
 */
public final class SealAttribute {
  private static final byte[] NAME = Metadata.SEALED.getBytes(StandardCharsets.UTF_8);
  private static final String SEALED = "1";
  private static final String PENDING = "pending";

  /**
   * close(2) returns before the kernel tells the node, and {@link DeferredCloses} holds closes
   * back. So a file may seem open for this long after a program has closed it.
   */
  private static final long CLOSING_NANOS = TimeUnit.MILLISECONDS.toNanos(300);

  /** If the last closes have overlapped, the service settles the file a second later. */
  private static final long SETTLING_NANOS = TimeUnit.SECONDS.toNanos(3);

  private static final Backoff BACKOFF = Backoff.ofMillis(1, 32);

  private final Environment environment;
  private final Metadata metadata;
  private final DeferredCloses closes;

  public SealAttribute(Environment environment, Metadata metadata, DeferredCloses closes) {
    this.environment = environment;
    this.metadata = metadata;
    this.closes = closes;
  }

  byte[] get(InodeId inode) {
    return (stored(inode).equals(SEALED) ? SEALED : PENDING).getBytes(StandardCharsets.UTF_8);
  }

  private String stored(InodeId inode) {
    return new String(metadata.xattr(inode, NAME), StandardCharsets.UTF_8);
  }

  /**
   * Takes a switch, and both values that {@link #get} returns, so that a copy can get its
   * original's.
   */
  void set(InodeId inode, byte[] value) {
    String text = new String(value, StandardCharsets.UTF_8);
    boolean seals =
        UserInput.is(text, PENDING)
            || UserInput.truth(text)
                .orElseThrow(
                    () -> AttributeRefusal.of(Metadata.SEALED, Errno.EINVAL, "it can be 1 or 0"));
    if (!seals) {
      removeIfSet(inode);
      return;
    }
    closes.sendAll();
    if (!metadata.attributes(inode).isSealed()) {
      metadata.setXattr(inode, NAME, SEALED.getBytes(StandardCharsets.UTF_8), 0);
      awaitLastClose(inode);
    }
  }

  void remove(InodeId inode) {
    metadata.removeXattr(inode, NAME);
  }

  private void removeIfSet(InodeId inode) {
    try {
      remove(inode);
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA) {
        throw e;
      }
    }
  }

  /** Waits for a close that may be on its way, and that would seal the file. */
  public void awaitLastClose(InodeId file) {
    long start = environment.nanos();
    for (int looks = 1;
        metadata.attributes(file).seal() == Seal.PENDING
            && mayBeSealedSoon(file, environment.nanos() - start);
        looks++) {
      environment.sleep(BACKOFF.pause(looks), e -> OpenInode.interrupted(file, e));
    }
  }

  private boolean mayBeSealedSoon(InodeId file, long waited) {
    return waited < CLOSING_NANOS
        || (waited < SETTLING_NANOS && stored(file).equals(Metadata.SEALED_WHEN_SETTLED));
  }
}
