package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.LockRanges;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.restart.HandleRecords;
import io.regionfs.base.restart.LockRecords;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.PassThrough;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The files that the kernel has opened through an earlier process, opened again in this one. */
public final class InheritedFiles {
  private static final Logger LOG = LoggerFactory.getLogger(InheritedFiles.class);

  /** So many opens share a commit. */
  private static final int THREADS = 32;

  private static final int SET_ID = 06000;
  private static final byte[] CAPABILITY =
      "security.capability".getBytes(StandardCharsets.US_ASCII);

  private final FileSystem fileSystem;
  private final Map<HandleRecords.File, OpenFile> files = new ConcurrentHashMap<>();

  private InheritedFiles(FileSystem fileSystem) {
    this.fileSystem = fileSystem;
  }

  public static InheritedFiles reopen(FileSystem fileSystem, HandleRecords records)
      throws IOException, InterruptedException {
    InheritedFiles inherited = new InheritedFiles(fileSystem);
    List<Callable<Boolean>> opens = new ArrayList<>();
    records.files().stream()
        .collect(Collectors.groupingBy(HandleRecords.File::inode))
        .values()
        .forEach(handles -> opens.add(() -> inherited.reopen(handles)));
    ExecutorService threads =
        Executors.newFixedThreadPool(THREADS, DaemonThreads.numbered("fuse-reopen"));
    try {
      for (Future<Boolean> open : threads.invokeAll(opens)) {
        open.get();
      }
      return inherited;
    } catch (ExecutionException e) {
      throw new IOException("the open files cannot be opened again: " + e.getCause(), e);
    } finally {
      threads.shutdownNow();
    }
  }

  /** The handles of one inode. Writers come first, whose open counts for the readers too. */
  private boolean reopen(List<HandleRecords.File> handles) {
    handles.stream()
        .sorted(Comparator.comparing(known -> !known.isWritten()))
        .forEachOrdered(known -> files.put(known, reopen(known)));
    return true;
  }

  private OpenFile reopen(HandleRecords.File known) {
    try {
      return fileSystem.resume(
          known.inode(),
          known.flags() & ~LibC.O_TRUNC,
          new Caller(0, 0, known.thread()),
          known.backingId() != PassThrough.NONE);
    } catch (FsException e) {
      if (e.isOutcomeUnknown()) {
        throw e;
      }
      LOG.warn(
          "Inode {} cannot be opened again, so its programs get ESTALE: {}",
          known.inode(),
          e.getMessage());
      return new LostFile(known.inode());
    }
  }

  public Map<HandleRecords.File, OpenFile> files() {
    return files;
  }

  /**
   * @param lost the owners whose locks the service has dropped
   */
  public void resumeLocks(LockRecords records, Set<LockRecords.Owner> lost) {
    Map<Long, OpenFile> byHandle = new HashMap<>();
    files.forEach((known, file) -> byHandle.put(known.handle(), file));
    for (LockRecords.Lock lock : records.inherited()) {
      OpenFile file = byHandle.get(lock.handle());
      if (file != null) {
        LockRanges.Range range = lock.range();
        LockRequest.Kind kind =
            range.exclusive() ? LockRequest.Kind.EXCLUSIVE : LockRequest.Kind.SHARED;
        file.resumeLock(
            new LockRequest(
                lock.owner().number(),
                lock.owner().flock(),
                kind,
                range.first(),
                range.last(),
                lock.pid()),
            lost.contains(lock.owner()));
      }
    }
    records.dropInherited();
  }

  /**
   * Makes up for the recalls that no process has passed on to the kernel. Needs requests to be
   * served.
   */
  public void refresh(KernelCaches caches) {
    Set<InodeId> dropped = new HashSet<>();
    files.forEach((known, file) -> {
      if (known.backingId() == PassThrough.NONE && dropped.add(known.inode())) {
        file.dropPages(0, Long.MAX_VALUE);
      } else if (known.backingId() != PassThrough.NONE
          && known.isWritten()
          && hasPrivileges(known.inode())) {
        caches.refresh(known.inode());
      }
    });
  }

  private boolean hasPrivileges(InodeId inode) {
    try {
      return (fileSystem.attributes(inode).mode() & SET_ID) != 0
          || fileSystem.xattr(inode, CAPABILITY).length > 0;
    } catch (FsException e) {
      return false; // it has no capability, or is gone
    }
  }
}
