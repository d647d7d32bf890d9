package io.regionfs.fuse;

import io.regionfs.fuse.protocol.Request;
import io.regionfs.fuse.protocol.RequestLayout.SetAttr;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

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
 * <p>Thread-safe. Source: fuse_direct_IO in fs/fuse/file.c.
 */
final class FailedWrites {
  /** By thread: the handle of its last write that failed. */
  private final Map<Integer, Long> handles = new ConcurrentHashMap<>();

  /** Called before the thread gets the error. */
  void failed(int thread, long handle) {
    handles.put(thread, handle);
  }

  /** Called when the handle is released. */
  void released(long handle) {
    if (!handles.isEmpty()) {
      handles.values().removeIf(failed -> failed == handle);
    }
  }

  /** Whether this request to change attributes only undoes a write that failed. */
  boolean isUndoneBy(Request setattr) {
    int wanted = SetAttr.HAS_SIZE | SetAttr.HAS_HANDLE;
    if ((setattr.int32(SetAttr.VALID) & wanted) != wanted) {
      return false;
    }
    int thread = setattr.thread();
    boolean failed = handles.remove(thread, setattr.int64(SetAttr.HANDLE));
    long call = SystemCall.of(thread).number();
    return call == SystemCall.IO_SUBMIT
        || (failed && (call == SystemCall.IO_URING_ENTER || SystemCall.isWrite(call)));
  }
}
