package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.posix.KernelRelease;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.fs.fuse.cache.own.SelfMountCalls;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Handle;
import io.regionfs.fs.fuse.protocol.RequestLayout.SetAttr;
import io.regionfs.fs.fuse.protocol.RequestLayout.Write;
import io.regionfs.fs.fuse.races.SystemCall;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Recognizes the SETATTR request with which the kernel undoes a failed asynchronous write. If the
 * write would have made the file longer, the kernel restores the earlier size, as this host knows
 * it. This would remove bytes that other hosts have appended since. RegionFS has nothing to undo,
 * so it answers the request with the file's current size and changes nothing.
 *
 * <p>The request looks like that of ftruncate(2), but its thread is in another system call:
 * io_submit(2).
 *
 * <p>This is not enough for io_uring, which also has an operation to truncate. There, a request
 * counts as the kernel's own if the thread's last write of the same open file failed.
 *
 * <p>A plain write is undone in the same way if a cached descriptor has got O_DIRECT later.
 *
 * <p>The node may not be allowed to see the system call, and hears nothing of a write from an
 * invalid buffer. Then the size tells, because the kernel asks for the one that it has. With
 * O_DIRECT or after a failed write, a request for that size is refused, which the kernel ignores.
 * The kernel's size is raised first, so that a repeated ftruncate differs from the undoing of a
 * further write. The same holds for any uncached descriptor, unless the thread has just asked for
 * the file's capabilities: ftruncate does that first, and an uncached write never.
 *
 * <p>Thread-safe. Source: fuse_direct_IO in fs/fuse/file.c, do_truncate in fs/open.c.
 */
final class FailedWrites {
  /** Up to Linux 6.12, only writes with O_DIRECT are undone. */
  private static final boolean UNDOES_ANY =
      KernelRelease.of(Path.of("/")).map(release -> release.isAtLeast(6, 13)).orElse(true);

  private static final int QUESTION_SLOTS = 1024;

  /** Who wants a file to have another size. */
  enum Author {
    PROGRAM,
    KERNEL,
    UNKNOWN
  }

  /**
   * @param size the kernel's at that time, if the write may be undone
   */
  private record Failure(long handle, boolean undoable, long size) {}

  private final SelfMountCalls kernel;

  /** By thread: its last write that failed. */
  private final Map<Integer, Failure> failures = new ConcurrentHashMap<>();

  /** The handles in passthrough. The kernel undoes none of their writes. */
  private final Set<Long> passed = ConcurrentHashMap.newKeySet();

  /** The handles whose writes bypass the page cache. */
  private final Set<Long> uncached = ConcurrentHashMap.newKeySet();

  /** The latest questions for capabilities, by {@link #questionOf}. A collision drops one. */
  private final AtomicLongArray questions = new AtomicLongArray(QUESTION_SLOTS);

  /** The handles that were opened or written with O_DIRECT. */
  private final Set<Long> directHandles = ConcurrentHashMap.newKeySet();

  /** By handle: a size that was refused, and that the kernel still has. */
  private final Map<Long, Long> refused = new ConcurrentHashMap<>();

  FailedWrites(SelfMountCalls kernel) {
    this.kernel = kernel;
  }

  void opened(long handle, int flags, boolean passedThrough, boolean cached) {
    if (passedThrough) {
      passed.add(handle);
      return;
    }
    usedWith(handle, flags);
    if (!cached) {
      uncached.add(handle);
    }
  }

  void onCapabilitiesAsked(Request getxattr) {
    long question = questionOf(getxattr);
    questions.set(Math.floorMod(question, QUESTION_SLOTS), question);
  }

  /** Each question counts once. */
  private boolean takeQuestion(Request setattr) {
    long question = questionOf(setattr);
    return questions.compareAndSet(Math.floorMod(question, QUESTION_SLOTS), question, 0);
  }

  private static long questionOf(Request in) {
    return 31 * in.node().value() + in.thread();
  }

  /** Only later requests show what fcntl(2) has changed. */
  void usedWith(long handle, int flags) {
    if ((flags & LibC.O_DIRECT) != 0) {
      directHandles.add(handle);
    }
  }

  /** Called before the thread gets the error. */
  void failed(Request write) {
    boolean undoable = UNDOES_ANY || (write.int32(Write.OPEN_FLAGS) & LibC.O_DIRECT) != 0;
    long size = undoable ? kernel.sizeOf(write.node()) : SelfMountCalls.UNKNOWN_SIZE;
    failures.put(write.thread(), new Failure(write.int64(Handle.HANDLE), undoable, size));
  }

  /** Called when the handle is released. */
  void released(long handle) {
    passed.remove(handle);
    uncached.remove(handle);
    directHandles.remove(handle);
    refused.remove(handle);
    if (!failures.isEmpty()) {
      failures.values().removeIf(failure -> failure.handle == handle);
    }
  }

  /** The kernel, if this request to change attributes only undoes a write that failed. */
  Author authorOf(Request setattr) {
    boolean announced = takeQuestion(setattr);
    int wanted = SetAttr.HAS_SIZE | SetAttr.HAS_HANDLE;
    if ((setattr.int32(SetAttr.VALID) & wanted) != wanted) {
      return Author.PROGRAM;
    }
    long handle = setattr.int64(SetAttr.HANDLE);
    if (passed.contains(handle)) {
      return Author.PROGRAM;
    }
    int thread = setattr.thread();
    Failure last = failures.get(thread);
    Failure failure = last != null && last.handle == handle ? failures.remove(thread) : null;
    Long refusedSize = refused.remove(handle);
    SystemCall call = SystemCall.onceAsleep(thread);
    boolean ring = call.number() == Syscalls.IO_URING_ENTER;
    if (call.number() == Syscalls.IO_SUBMIT
        || SystemCall.isWrite(call.number())
        || (ring && failure != null)) {
      return Author.KERNEL;
    }
    if (call.isKnown()) {
      return Author.PROGRAM;
    }
    if (failure != null && failure.undoable) {
      return mayUndo(setattr, failure) ? Author.UNKNOWN : Author.PROGRAM;
    }
    if (!ring && !directHandles.contains(handle) && (announced || !uncached.contains(handle))) {
      return Author.PROGRAM;
    }
    boolean repeated = refusedSize != null && refusedSize == setattr.offset(SetAttr.SIZE);
    return !repeated && hasKernelsSize(setattr) ? Author.UNKNOWN : Author.PROGRAM;
  }

  /** Lets a program repeat the request even if the kernel's size could not be corrected. */
  void onRefused(Request setattr) {
    if (hasKernelsSize(setattr)) {
      refused.put(setattr.int64(SetAttr.HANDLE), setattr.offset(SetAttr.SIZE));
    }
  }

  private boolean hasKernelsSize(Request setattr) {
    return setattr.offset(SetAttr.SIZE) == kernel.sizeOf(setattr.node());
  }

  /** The kernel has read its size at some time since the failure. */
  private boolean mayUndo(Request setattr, Failure failure) {
    long asked = setattr.offset(SetAttr.SIZE);
    long now = kernel.sizeOf(setattr.node());
    long least = Math.min(failure.size, now);
    return least == SelfMountCalls.UNKNOWN_SIZE
        || (asked >= least && asked <= Math.max(failure.size, now));
  }
}
