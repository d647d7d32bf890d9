package io.regionfs.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import io.regionfs.store.PieceClaim;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Reads the small files of caches from their keepers, with one call on the program's thread and
 * without a cached copy. A data set that is larger than this host would evict such a copy before
 * its next use.
 *
 * <p>The open fetches the bytes, because only an open can still go on to a new version of the
 * origin. Safe for use by many threads.
 */
final class KeeperReads {
  /**
   * After so many opens without a read, the kernel probably has the pages. Opens then only ask
   * whether the keeper has the file.
   */
  private static final int UNREAD_OPENS = 32;

  /** Of open files. Further ones are fetched for each read. */
  private static final long MOST_HELD_BYTES =
      Math.min(64 << 20, Runtime.getRuntime().maxMemory() / 16);

  private final SealedFiles files;
  private final CachedReplicas cached;
  private final AtomicLong heldBytes = new AtomicLong();

  /** Files that were closed unread since the last read. */
  private final AtomicLong unread = new AtomicLong();

  KeeperReads(SealedFiles files, CachedReplicas cached) {
    this.files = files;
    this.cached = cached;
  }

  /** Null unless the file is read in this way. */
  @Nullable Reader open(Attributes file, Upstream upstream) {
    if (!file.hasOrigin() || file.size() == 0 || !Upstream.isSmall(file)) {
      return null;
    }
    NodeId keeper = files.peers().keeperOf(file, 0);
    return keeper.equals(files.peers().self()) ? null : new Reader(file, keeper, upstream);
  }

  /** The reads of one open file. */
  final class Reader {
    private final Attributes file;
    private final NodeId keeper;
    private final Upstream upstream;

    /**
     * The address of the file's bytes, or 0. On the heap, a few dozen samples would cause a
     * collection.
     */
    @GuardedBy("this")
    private long held;

    @GuardedBy("this")
    private boolean closed;

    private volatile boolean wasRead;

    private Reader(Attributes file, NodeId keeper, Upstream upstream) {
      this.file = file;
      this.keeper = keeper;
      this.upstream = upstream;
    }

    /** ESTALE if no host has this version, and the origin has another. */
    void prepare() {
      boolean wanted = unread.get() < UNREAD_OPENS && hasRoom();
      if (!isHeld() && (wanted || !isKept())) {
        hold(fetch());
      }
    }

    private boolean hasRoom() {
      return heldBytes.get() + file.size() <= MOST_HELD_BYTES;
    }

    private boolean isKept() {
      return !files.peers().isSilent(keeper)
          && files.peers().regions().readSmallCached(file.inode(), keeper, null);
    }

    /** Reads a range within the file to the start of the buffer. */
    void read(long offset, int length, TransferBuffer buffer) {
      wasRead = true;
      unread.set(0);
      if (!copyHeld(offset, length, buffer)) {
        long bytes = fetch();
        Memory.copy(bytes + offset, buffer.address(), length);
        hold(bytes);
      }
    }

    private synchronized boolean isHeld() {
      return held != 0;
    }

    private synchronized boolean copyHeld(long offset, int length, TransferBuffer buffer) {
      if (held != 0) {
        Memory.copy(held + offset, buffer.address(), length);
      }
      return held != 0;
    }

    /** Returns memory with the bytes, which the caller passes to {@link #hold}. */
    private long fetch() {
      long bytes = Memory.allocate(file.size());
      try {
        fetchTo(bytes);
        return bytes;
      } catch (RuntimeException e) {
        Memory.free(bytes);
        throw e;
      }
    }

    private void fetchTo(long bytes) {
      if (!files.peers().isSilent(keeper)
          && files.peers().regions().readSmallCached(file, keeper, bytes)) {
        cached.counts().peerBytes().add(file.size());
        return;
      }
      files.withBuffer(
          buffer -> {
            upstream.read(0, (int) file.size(), buffer);
            Memory.copy(buffer.address(), bytes, file.size());
            if (upstream.hasReadOrigin()) {
              keepInstead(buffer);
            }
          });
    }

    /** The keeper is silent, or has no room. */
    private void keepInstead(TransferBuffer bytes) {
      CachedReplica replica = files.admit(PieceClaim.of(file, 0, PieceClaim.Reason.NEEDED));
      if (replica != null) {
        replica.put(0, bytes.address());
        cached.onLoadFromOrigin(replica, 0);
        var unused = files.peers().join(file, replica.number(), 0, false);
      }
    }

    private synchronized void hold(long bytes) {
      if (held == 0 && !closed && hasRoom()) {
        held = bytes;
        heldBytes.addAndGet(file.size());
      } else {
        Memory.free(bytes);
      }
    }

    synchronized void close() {
      closed = true;
      if (held != 0) {
        Memory.free(held);
        held = 0;
        heldBytes.addAndGet(-file.size());
      }
      if (!wasRead) {
        unread.incrementAndGet();
      }
    }
  }
}
