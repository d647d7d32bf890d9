package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.VersionGate;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/**
 * Turns an origin's file in a writable cache into an ordinary one before its first change, as the
 * copy-up of overlayfs does. It stays the same inode, so all descriptors, mappings and locks on all
 * hosts stay with it. A copy that fails leaves the file as it was. Safe for use by many threads.
 *
 * <p>Hosts take turns under a lock, so that a file is copied once. That only saves work and memory:
 * each attempt raises the version of the file's layout, which fences the earlier ones.
 */
public final class CopyUps {
  /** For a change that keeps all bytes. */
  public static final long WHOLE = Long.MAX_VALUE;

  /** With their pauses they outlast a lease, after which a dead host is not chosen any more. */
  private static final int MOST_ATTEMPTS = 16;

  private static final Duration PAUSE = Duration.ofSeconds(1);
  private static final byte[] CACHE = Metadata.CACHE.getBytes(StandardCharsets.UTF_8);
  private static final byte[] ORIGIN = Metadata.ORIGIN.getBytes(StandardCharsets.UTF_8);

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final int replicas;

  /**
   * @param replicas on how many hosts a copy should be
   */
  public CopyUps(Environment environment, Metadata metadata, Regions regions, int replicas) {
    this.environment = environment;
    this.metadata = metadata;
    this.regions = regions;
    this.replicas = replicas;
  }

  /**
   * For an inode that has shown an origin: whether programs can change it, or have done so. False
   * in a read-only cache.
   */
  public boolean isChangeable(InodeId inode) {
    byte[] place;
    try {
      place = metadata.xattr(inode, ORIGIN);
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA) {
        throw e;
      }
      return true;
    }
    try {
      return ProtoConversions.isWritable(metadata.xattr(ProtoConversions.cacheOf(place), CACHE));
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.ENODATA) {
        throw e;
      }
      return false; // the cache has been removed
    }
  }

  /**
   * Returns when the file has no origin any more. The caller has it open. ESTALE if this version is
   * in no memory and no longer at the origin, or if the cache shows a later one.
   *
   * @param keptBytes how many of the first bytes the coming change needs
   */
  void copy(InodeId file, long keptBytes) {
    if (!metadata.attributes(file).hasOrigin()) {
      return;
    }
    try {
      metadata.requireVersionFor(VersionGate.COPY_UP);
    } catch (FsException e) {
      throw e.errno() == Errno.EOPNOTSUPP ? new FsException(Errno.EROFS, e.detail(), e) : e;
    }
    Lock turn = Lock.turnToCopy(environment.random().nextLong());
    metadata.lock(file, turn, true, place -> {});
    try {
      repeatAttempts(file, keptBytes);
    } finally {
      metadata.unlock(file, turn);
    }
  }

  private void repeatAttempts(InodeId file, long keptBytes) {
    for (int attempt = 1; ; attempt++) {
      try {
        attempt(file, keptBytes);
        return;
      } catch (FsException e) {
        if (e.errno() != Errno.EAGAIN) {
          throw e;
        }
        if (attempt == MOST_ATTEMPTS) {
          throw new FsException(Errno.EIO, "file " + file + " is not copied: " + e.detail(), e);
        }
      }
      environment.sleep(PAUSE, e -> OpenInode.interrupted(file, e));
    }
  }

  private void attempt(InodeId id, long keptBytes) {
    Attributes seen = metadata.attributes(id);
    if (!seen.hasOrigin()) {
      return;
    }
    long size = Math.min(keptBytes, seen.size());
    Attributes file = metadata.beginCopyUp(id, Math.min(size, seen.allocatedBytes()));
    try {
      if (file.hasOrigin()) {
        regions.copyOrigin(
            file, size, replicas, (filled, bytes) -> metadata.copyUp(id, filled, size, bytes));
      }
    } catch (FsException e) {
      if (e.isOutcomeUnknown() || metadata.attributes(id).hasOrigin()) {
        throw e;
      } // else this host has lost its turn with its lease, and another one has made the copy
    }
  }
}
