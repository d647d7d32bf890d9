package io.regionfs.fuse.cache.own;

import io.regionfs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fuse.protocol.Opcode;
import io.regionfs.fuse.protocol.Reply;
import io.regionfs.fuse.protocol.ReplyLayout;
import io.regionfs.fuse.protocol.Request;
import io.regionfs.fuse.protocol.RequestLayout.Handle;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.threads.DaemonThreads;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ToIntFunction;

/**
 * Has the kernel write back the changed pages of a file, and keep them. FUSE has only a notice that
 * also drops them. After that, the program would fault on each page again, and a direct read into
 * its mapping could end in a page that no longer belongs to the file.
 *
 * <p>So the node opens the file in its own mount ({@link WriteBackThread}). This class answers the
 * requests of that descriptor. The filesystem does not see them. Thread-safe, without locks.
 */
public final class WriteBacks {
  /** No file of a program has this handle. It needs no state, so it survives a restart. */
  private static final long HANDLE = 0;

  /** Each takes a thread. Further files are opened for each write-back. */
  private static final int MOST_OPEN = 256;

  private final KernelNotifier notifier;
  private final OwnDescriptors descriptors;
  private final ToIntFunction<InodeId> reach;
  private final Runnable waiting;
  private final AtomicInteger inFlight = new AtomicInteger();
  private final Map<InodeId, WriteBackThread> threads = new ConcurrentHashMap<>();

  /** By the id of a thread: the file that it is opening. */
  private final Map<Integer, InodeId> opening = new ConcurrentHashMap<>();

  private volatile boolean stopped;
  private volatile boolean keepsOpen = true;

  /**
   * @param reach returns an O_PATH descriptor of a file, or a negative number
   * @param waiting called when the calling thread begins to wait for the answers to requests
   */
  public WriteBacks(
      KernelNotifier notifier,
      OwnDescriptors descriptors,
      ToIntFunction<InodeId> reach,
      Runnable waiting) {
    this.waiting = waiting;
    this.notifier = notifier;
    this.descriptors = descriptors;
    this.reach = reach;
  }

  /** See {@link io.regionfs.fs.pages.PageDropper#tryWriteBack}. */
  public boolean tryWriteBack(InodeId inode) {
    if (stopped) {
      return false;
    }
    WriteBackThread thread = threads.computeIfAbsent(inode, this::start);
    int errno = 0;
    inFlight.incrementAndGet();
    try {
      waiting.run();
      errno = thread.writeBack().get();
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted at the pages of inode " + inode, e);
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    } finally {
      inFlight.decrementAndGet();
      if (errno == WriteBackThread.NOT_OPEN || !keepsOpen || threads.size() > MOST_OPEN) {
        threads.remove(inode, thread);
        thread.stop();
      }
    }
    if (errno > 0) {
      throw new FsException(
          errno == Errno.ENOSPC.code() ? Errno.ENOSPC : Errno.EIO,
          "mapped pages of inode " + inode + " were not written back");
    }
    return errno == 0;
  }

  /** The number of threads that wait for a write-back. */
  public int inFlight() {
    return inFlight.get();
  }

  private WriteBackThread start(InodeId inode) {
    WriteBackThread thread = new WriteBackThread(inode, descriptors, reach, opening);
    DaemonThreads.start(thread, "fuse-write-back");
    return thread;
  }

  /** Closes the node's descriptor of the file, which keeps the mount busy. Does not wait. */
  public void end(InodeId inode) {
    WriteBackThread thread = threads.remove(inode);
    if (thread != null) {
      thread.stop();
    }
  }

  /** The mount is about to be closed. */
  public void stop() {
    stopped = true;
    keepOpen(false);
  }

  /** Whether files stay open between write-backs. A planned restart waits until none is open. */
  public void keepOpen(boolean keep) {
    keepsOpen = keep && !stopped;
    if (!keep) {
      threads.keySet().forEach(this::end);
    }
  }

  /** Answers the request if it is about one of the node's descriptors. */
  public boolean tryAnswer(Request in, Reply out) {
    if (in.length() < Handle.HANDLE + Long.BYTES) {
      return false;
    }
    int opcode = in.opcode();
    if ((opcode == Opcode.FLUSH || opcode == Opcode.RELEASE) && in.int64(Handle.HANDLE) == HANDLE) {
      out.begin(in.unique());
      out.send();
      return true;
    }
    InodeId opened = opening.isEmpty() ? null : opening.get(in.thread());
    if (opened == null) {
      return false;
    }
    if (opcode != Opcode.OPEN || !opened.equals(in.node())) {
      // The kernel discards the attributes in the answer then. For a new mtime it would drop pages.
      boolean unused = notifier.dropAttributes(opened.value());
      return false;
    }
    int at = ReplyLayout.Header.BYTES;
    out.begin(in.unique());
    out.int64(at + ReplyLayout.Open.HANDLE, HANDLE);
    out.int32(
        at + ReplyLayout.Open.FLAGS, ReplyLayout.Open.DIRECT_IO | ReplyLayout.Open.KEEP_CACHE);
    out.int32(at + ReplyLayout.Open.BACKING_ID, 0);
    out.send(at + ReplyLayout.Open.BYTES);
    return true;
  }
}
