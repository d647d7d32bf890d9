package io.regionfs.fs.inodes;

import io.regionfs.meta.Metadata;
import io.regionfs.model.Errno;
import io.regionfs.model.FileHealth;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Marks the files that lack stores into their mappings, because a write-back has failed. Most
 * programs never ask for that error, so copies of the file must find it. The mark is the attribute
 * {@link Metadata#LOST_STORES}. It stays until fsync(2) has reported it, or the file is emptied.
 *
 * <p>Any host may remove a mark, so this class never remembers that it has set one. Thread-safe.
 */
public final class LostStoreMarks {
  private static final Logger LOG = LoggerFactory.getLogger(LostStoreMarks.class);
  private static final byte[] NAME = Metadata.LOST_STORES.getBytes(StandardCharsets.UTF_8);

  private final Metadata metadata;
  private final Executor later;

  /** The marks that the metadata service has not taken yet. */
  private final Map<InodeId, Errno> pending = new ConcurrentHashMap<>();

  /**
   * @param later runs a task after a pause
   */
  LostStoreMarks(Metadata metadata, Executor later) {
    this.metadata = metadata;
    this.later = later;
  }

  /** Returns when the mark is committed or {@linkplain #isPending pending}. */
  public void mark(InodeId file, FsException failure) {
    Errno cause = failure.isLackOfRoom() ? failure.errno() : Errno.EIO;
    try {
      commit(file, cause);
    } catch (FsException e) {
      if (pending.put(file, cause) == null) {
        LOG.warn("Inode {} has lost stores, and cannot be marked yet: {}", file, e.getMessage());
        later.execute(() -> retry(file));
      }
    }
  }

  public boolean isPending(InodeId file) {
    return pending.containsKey(file);
  }

  /** Throws unless all hosts can see this host's marks afterwards. */
  public void commitPending() {
    pending.keySet().forEach(this::commitPending);
  }

  private void commitPending(InodeId file) {
    Errno cause = pending.get(file);
    if (cause != null) {
      commit(file, cause);
      pending.remove(file);
    }
  }

  private void retry(InodeId file) {
    try {
      commitPending(file);
    } catch (FsException e) {
      later.execute(() -> retry(file));
    }
  }

  private void commit(InodeId file, Errno cause) {
    try {
      String earlier = committed(file);
      if (earlier == null || earlier.startsWith(FileHealth.HOST_LOST_MARK)) {
        metadata.setXattr(file, NAME, cause.name().getBytes(StandardCharsets.UTF_8), 0);
        LOG.warn("Inode {} has lost stores into its mapping: {}", file, cause);
      }
      metadata.sync(); // the service counts the marks, also those in delegated directories
    } catch (FsException e) {
      requireAbsence(e);
    }
  }

  /**
   * The error for fsync(2); null if the file has no mark.
   *
   * @param forWriter a writer asks about its own stores, so it is not told of a lost host's
   */
  public @Nullable FsException find(InodeId file, boolean forWriter) {
    Errno waiting = pending.get(file);
    String mark = waiting != null ? waiting.name() : committed(file);
    if (mark == null || (forWriter && mark.startsWith(FileHealth.HOST_LOST_MARK))) {
      return null;
    }
    Errno cause =
        Arrays.stream(Errno.values())
            .filter(errno -> errno.name().equals(mark))
            .findAny()
            .orElse(Errno.EIO);
    return new FsException(cause, "stores into a mapping of inode " + file + " were lost");
  }

  private @Nullable String committed(InodeId file) {
    try {
      return new String(metadata.xattr(file, NAME), StandardCharsets.UTF_8);
    } catch (FsException e) {
      requireAbsence(e);
      return null;
    }
  }

  /** Removes the mark, if there is one. It stays if this host or its caller may not do that. */
  public void clear(InodeId file) {
    pending.remove(file);
    try {
      if (committed(file) != null) {
        metadata.removeXattr(file, NAME);
        metadata.sync();
      }
    } catch (FsException e) {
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
