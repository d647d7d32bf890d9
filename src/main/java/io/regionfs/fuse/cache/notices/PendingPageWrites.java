package io.regionfs.fuse.cache.notices;

import io.regionfs.fuse.protocol.Opcode;
import io.regionfs.fuse.protocol.Request;
import io.regionfs.fuse.protocol.RequestLayout.Write;
import io.regionfs.threads.SystemEnvironment;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The WRITE requests that bring back changed pages of mappings and have not been answered yet.
 * Before Linux 6.16 the kernel does not wait for them when it drops a page: it sends a copy of the
 * page and at once considers the page clean.
 *
 * <p>Thread-safe.
 */
public final class PendingPageWrites {
  private record Pending(long inode, CompletableFuture<Boolean> served) {}

  private final Map<Long, Pending> requests = new ConcurrentHashMap<>();

  /** False if the kernel waits itself. Then no request is recorded. */
  private volatile boolean noted;

  /** From now on requests are recorded. Called before programs use the mount. */
  void note() {
    noted = true;
  }

  /** Called when a request was received. */
  public void begin(Request request) {
    if (noted && bringsPages(request)) {
      requests.put(
          request.unique(), new Pending(request.node().value(), new CompletableFuture<>()));
    }
  }

  public static boolean bringsPages(Request request) {
    return request.length() >= Write.DATA
        && request.opcode() == Opcode.WRITE
        && (request.int32(Write.WRITE_FLAGS) & Write.FROM_CACHE) != 0;
  }

  /** Called when a request, of whatever kind, was served. */
  public void end(long request) {
    Pending write = noted ? requests.remove(request) : null;
    if (write != null) {
      write.served.complete(true);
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
    var served =
        requests.values().stream().filter(write -> write.inode == inode).map(Pending::served);
    return SystemEnvironment.ofProcess()
        .awaitUninterruptibly(
            CompletableFuture.allOf(served.toArray(CompletableFuture<?>[]::new)),
            deadline - System.nanoTime());
  }
}
