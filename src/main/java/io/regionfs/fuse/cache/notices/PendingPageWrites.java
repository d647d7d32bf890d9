package io.regionfs.fuse.cache.notices;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.fuse.protocol.Opcode;
import io.regionfs.fuse.protocol.Request;
import io.regionfs.fuse.protocol.RequestLayout.Write;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * The WRITE requests that bring back changed pages of mappings and have not been answered yet.
 * Before Linux 6.16 the kernel does not wait for them when it drops a page: it sends a copy of the
 * page and at once considers the page clean.
 *
 * <p>Thread-safe.
 */
public final class PendingPageWrites {
  private final Map<Long, Long> inodes = new ConcurrentHashMap<>();

  /** False if the kernel waits itself. Then no request is recorded. */
  private volatile boolean noted;

  @GuardedBy("this")
  private int waiting;

  /** From now on requests are recorded. Called before programs use the mount. */
  void note() {
    noted = true;
  }

  /** Called when a request was received. */
  public void begin(Request request) {
    if (noted && bringsPages(request)) {
      inodes.put(request.unique(), request.node().value());
    }
  }

  public static boolean bringsPages(Request request) {
    return request.length() >= Write.DATA
        && request.opcode() == Opcode.WRITE
        && (request.int32(Write.WRITE_FLAGS) & Write.FROM_CACHE) != 0;
  }

  /** Called when a request, of whatever kind, was served. */
  public void end(long request) {
    if (noted && inodes.remove(request) != null) {
      synchronized (this) {
        if (waiting > 0) {
          notifyAll();
        }
      }
    }
  }

  /**
   * Waits until the page writes of this file that have been received by now are served. If the
   * thread is interrupted, it goes on waiting and restores the interrupt at the end.
   *
   * @param deadline by {@link System#nanoTime}
   * @return false if the deadline has passed before
   */
  boolean await(long inode, long deadline) {
    Set<Long> requests =
        inodes.entrySet().stream()
            .filter(entry -> entry.getValue() == inode)
            .map(Map.Entry::getKey)
            .collect(Collectors.toSet());
    return requests.isEmpty() || await(requests, deadline);
  }

  private synchronized boolean await(Set<Long> requests, long deadline) {
    boolean interrupted = false;
    waiting++;
    try {
      while (requests.stream().anyMatch(inodes::containsKey)) {
        long left = deadline - System.nanoTime();
        if (left <= 0) {
          return false;
        }
        try {
          TimeUnit.NANOSECONDS.timedWait(this, left);
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
      return true;
    } finally {
      waiting--;
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
