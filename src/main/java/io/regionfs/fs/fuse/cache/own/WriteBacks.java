package io.regionfs.fs.fuse.cache.own;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Handle;
import io.regionfs.fs.fuse.transport.RequestGate;
import io.regionfs.memory.WrittenRanges.Range;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Has the kernel write back the changed pages of a file, and keep them. FUSE has only a notice that
 * also drops them. After that, the program would fault on each page again, and a direct read into
 * its mapping could end in a page that no longer belongs to the file.
 *
 * <p>So the node opens the file in its own mount and flushes it. This class answers the requests of
 * that descriptor and of its open. The filesystem does not see them, so they wait for no page, and
 * a write that holds one can wait for them. Thread-safe.
 */
public final class WriteBacks {
  /** No file of a program has this handle. It needs no state, so it survives a restart. */
  private static final long HANDLE = 0;

  private final KernelNotifier notifier;
  private final SelfMountCalls selfMountCalls;
  private final RequestGate gate;
  private final Runnable waiting;

  /** Always isolated: a killed node cannot answer a flush, and no signal ends that wait. */
  private final SelfMountDescriptors descriptors;

  private final Executor closing = DaemonThreads.pool(8, "fuse-write-back");
  private final AtomicInteger inFlight = new AtomicInteger();
  private final Map<InodeId, Opened> files = new ConcurrentHashMap<>();

  /** By the id of a thread: the file that it is opening. */
  private final Map<Integer, InodeId> opening = new ConcurrentHashMap<>();

  private volatile boolean stopped;
  private volatile boolean keepsOpen = true;

  /**
   * @param users the calls in progress, and one for {@link #files}
   */
  private record Opened(int descriptor, AtomicInteger users) {}

  /**
   * @param waiting called when the calling thread begins to wait for the answers to requests
   */
  public WriteBacks(
      KernelNotifier notifier, SelfMountCalls selfMountCalls, RequestGate gate, Runnable waiting) {
    this.notifier = notifier;
    this.selfMountCalls = selfMountCalls;
    this.gate = gate;
    this.waiting = waiting;
    this.descriptors = new SelfMountDescriptors(gate);
  }

  public SelfMountDescriptors descriptors() {
    return descriptors;
  }

  /** See {@link io.regionfs.fs.pages.PageDropper#tryWriteBack}. */
  public boolean tryWriteBack(InodeId inode) {
    return tryWriteBack(inode, descriptors::flush);
  }

  /** The same for a range. Before Linux 6.16, its WRITE requests may still be under way. */
  public boolean tryWriteBack(InodeId inode, Range range) {
    return tryWriteBack(inode, file -> descriptors.sync(file, range));
  }

  /**
   * From Linux 6.16, waits until the write-backs that have begun in a range are answered. Returns
   * false if that fails.
   */
  public boolean tryAwait(InodeId inode, Range range) {
    try {
      return tryWriteBack(inode, file -> descriptors.awaitWriting(file, range));
    } catch (FsException e) {
      return false; // the program's own descriptor reports the failure
    }
  }

  /**
   * @param call takes the descriptor, and returns 0 or the negated errno
   */
  private boolean tryWriteBack(InodeId inode, IntUnaryOperator call) {
    int errno = Errno.EBADF.code();
    inFlight.incrementAndGet();
    try {
      waiting.run();
      Opened file = use(inode);
      file = file != null || stopped ? file : open(inode);
      if (file != null) {
        errno = -call.applyAsInt(file.descriptor);
        release(file);
      }
    } finally {
      inFlight.decrementAndGet();
    }
    if (!keepsOpen || errno == Errno.EBADF.code()) {
      end(inode);
    }
    if (errno != 0 && errno != Errno.EBADF.code()) {
      throw new FsException(
          errno == Errno.ENOSPC.code() ? Errno.ENOSPC : Errno.EIO,
          "mapped pages of inode " + inode + " were not written back");
    }
    return errno == 0;
  }

  /** See {@link io.regionfs.fs.pages.PageDropper#startWriteBacks}. */
  public Set<InodeId> start(List<InodeId> inodes) {
    Map<InodeId, Opened> open = new HashMap<>();
    inodes.forEach(inode -> open.computeIfAbsent(inode, this::use));
    descriptors.startWriting(open.values().stream().mapToInt(Opened::descriptor).toArray());
    open.values().forEach(this::release);
    return open.keySet();
  }

  private @Nullable Opened use(InodeId inode) {
    Opened file = files.get(inode);
    return file != null && file.users.getAndUpdate(users -> users == 0 ? 0 : users + 1) > 0
        ? file
        : null;
  }

  private @Nullable Opened open(InodeId inode) {
    int path = selfMountCalls.openFile(inode);
    if (path < 0) {
      return null;
    }
    gate.enterNeeded(); // until it is closed: the end of the process would flush it
    int self = LibC.INSTANCE.gettid();
    opening.put(self, inode);
    // With O_NONBLOCK, the open does not wait for a program's F_SETLEASE.
    int descriptor = descriptors.open(selfMountCalls.descriptors.pathOf(path), LibC.O_NONBLOCK);
    opening.remove(self);
    selfMountCalls.descriptors.close(path);
    if (descriptor < 0) {
      gate.leave();
      return null;
    }
    Opened file = new Opened(descriptor, new AtomicInteger(2));
    release(files.put(inode, file));
    return file;
  }

  private void release(@Nullable Opened file) {
    if (file != null && file.users.decrementAndGet() == 0) {
      closing.execute(() -> {
        descriptors.close(file.descriptor);
        gate.leave();
      });
    }
  }

  /** The number of threads that wait for a write-back. */
  public int inFlight() {
    return inFlight.get();
  }

  /** Closes the node's descriptor of the file, which keeps the mount busy. Does not wait. */
  public void end(InodeId inode) {
    release(files.remove(inode));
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
      files.keySet().forEach(this::end);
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
    InodeId opened = opening.isEmpty() ? null : opening.get(descriptors.callerOf(in.thread()));
    if (opened == null
        || (opcode != Opcode.GETATTR && opcode != Opcode.OPEN)
        || !opened.equals(in.node())) {
      return false;
    }
    out.begin(in.unique());
    if (opcode == Opcode.GETATTR) { // the kernel checks the rights
      Placeholders.send(notifier, out, opened, FileType.FILE);
    } else {
      sendOpened(out);
    }
    return true;
  }

  private static void sendOpened(Reply out) {
    int at = ReplyLayout.Header.BYTES;
    out.int64(at + ReplyLayout.Open.HANDLE, HANDLE);
    out.int32(
        at + ReplyLayout.Open.FLAGS, ReplyLayout.Open.DIRECT_IO | ReplyLayout.Open.KEEP_CACHE);
    out.int32(at + ReplyLayout.Open.BACKING_ID, 0);
    out.send(at + ReplyLayout.Open.BYTES);
  }
}
