package io.regionfs.fs.inodes;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.LossMark;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sets, reads and removes the marks of files that have lost stores. The mark is the attribute
 * {@link Metadata#LOST_STORES}. It stays until fsync(2) has reported it, or the file is emptied.
 * {@link FileLosses} has its effects.
 *
 * <p>Any host may remove a mark, so this class never remembers that it has set one. Thread-safe.
 */
public final class LostStoreMarks {
  private static final Logger LOG = LoggerFactory.getLogger(LostStoreMarks.class);
  private static final byte[] NAME = Metadata.LOST_STORES.getBytes(StandardCharsets.UTF_8);

  private final Metadata metadata;
  private final UnreportedLosses unreported;
  private final Executor later;

  /** The marks that the metadata service has not taken yet. */
  private final Map<InodeId, Pending> pending = new ConcurrentHashMap<>();

  private record Pending(LossMark mark, boolean isReported) {}

  /**
   * @param later runs a task after a pause
   */
  LostStoreMarks(Metadata metadata, Executor later) {
    this.metadata = metadata;
    this.unreported = new UnreportedLosses(metadata);
    this.later = later;
  }

  /** Returns when the mark is committed or {@linkplain #isPending pending}. */
  void mark(InodeId file, LossMark mark) {
    Pending wanted = new Pending(mark, false);
    try {
      commit(file, wanted);
    } catch (FsException e) {
      Pending earlier = pending.putIfAbsent(file, wanted);
      if (earlier == null) {
        LOG.warn("Inode {} has lost writes, and cannot be marked yet: {}", file, e.getMessage());
        later.execute(() -> retry(file));
      } else if (mark.blocksFile()) {
        pending.replace(file, wanted);
      }
    }
  }

  boolean isPending(InodeId file) {
    return pending.containsKey(file);
  }

  /** Throws unless all hosts can see this host's marks afterwards. */
  public void commitPending() {
    pending.keySet().forEach(this::commitPending);
  }

  private void commitPending(InodeId file) {
    for (Pending next = pending.get(file); next != null; next = pending.get(file)) {
      commit(file, next);
      pending.remove(file, next);
    }
  }

  private void retry(InodeId file) {
    try {
      commitPending(file);
    } catch (FsException e) {
      later.execute(() -> retry(file));
    }
  }

  /** The record comes first, so that whoever reports the mark finds it. */
  private void commit(InodeId file, Pending wanted) {
    try {
      LossMark earlier = committed(file);
      if (earlier == null
          || earlier.isOfLostHost()
          || (wanted.mark.blocksFile() && !earlier.blocksFile())) {
        if (!wanted.isReported) {
          unreported.add(file);
        }
        metadata.setXattr(file, NAME, wanted.mark.text().getBytes(StandardCharsets.UTF_8), 0);
        LOG.warn("Inode {} has lost writes: {}", file, wanted.mark.text());
      }
      metadata.sync(); // the service counts the marks, also those in delegated directories
    } catch (FsException e) {
      requireAbsence(e);
    }
  }

  /** Null if the file has no mark. */
  @Nullable LossMark find(InodeId file) {
    Pending waiting = pending.get(file);
    return waiting != null ? waiting.mark : committed(file);
  }

  private @Nullable LossMark committed(InodeId file) {
    try {
      return new LossMark(new String(metadata.xattr(file, NAME), StandardCharsets.UTF_8));
    } catch (FsException e) {
      requireAbsence(e);
      return null;
    }
  }

  /** A program gets an error for the file's lost stores. */
  void onReported(InodeId file) {
    pending.computeIfPresent(file, (_, waiting) -> new Pending(waiting.mark, true));
    unreported.remove(file); // a pending mark may have its record already
  }

  /** Removes the mark, if there is one. It stays if this host may not do that. */
  void clear(InodeId file) {
    try {
      commitPending(file); // an unreported loss needs its record
      if (committed(file) != null) {
        boolean _ =
            metadata.onOwnBehalf(() -> {
              metadata.removeXattr(file, NAME);
              return true;
            });
        metadata.sync();
      }
    } catch (FsException e) {
      pending.remove(file);
      LOG.debug("Inode {} may keep its mark of lost stores: {}", file, e.getMessage());
    }
  }

  /** Throws unless the failure says that there is no such mark or file. */
  private static void requireAbsence(FsException failure) {
    if (failure.errno() != Errno.ENODATA && failure.errno() != Errno.ENOENT) {
      throw failure;
    }
  }
}
