package io.regionfs.fs.fuse.cache.notices;

import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Write;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * The WRITE requests that bring back changed pages of mappings and have not been answered yet.
 * Before Linux 6.16 the kernel does not wait for them when it drops a page: it sends a copy of the
 * page and at once considers the page clean.
 *
 * <p>Thread-safe.
 */
public final class PendingPageWrites {
  private record Pending(long inode, long offset, int length, CompletableFuture<Boolean> served) {}

  private final Map<Long, Pending> requests = new ConcurrentHashMap<>();

  private final Set<Watch> watches = ConcurrentHashMap.newKeySet();
  private final AtomicLong begun = new AtomicLong();
  private final AtomicLong ended = new AtomicLong();

  /** False if the kernel waits itself. Then no request is recorded. */
  private volatile boolean noted;

  /** From now on requests are recorded. Called before programs use the mount. */
  void note() {
    noted = true;
  }

  /** Called when a request was received. */
  public void begin(Request request) {
    if (noted && bringsPages(request)) {
      begun.incrementAndGet();
      requests.put(
          request.unique(),
          new Pending(
              request.node().value(),
              request.int64(Write.OFFSET),
              request.length() - Write.DATA,
              new CompletableFuture<>()));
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
      watches.forEach(watch -> watch.onServed(write));
      ended.incrementAndGet();
      write.served.complete(true);
    }
  }

  /** How many have been received so far. */
  long begun() {
    return begun.get();
  }

  /** How many have been served so far. */
  long ended() {
    return ended.get();
  }

  /** Completes when those of a file that have been received by now are served. */
  CompletableFuture<?> ofFile(long inode) {
    return CompletableFuture.allOf(served(write -> write.inode == inode));
  }

  /** Completes when any is served, and at once if there is none. */
  CompletableFuture<?> nextEnd() {
    CompletableFuture<?>[] all = served(write -> true);
    return all.length == 0 ? CompletableFuture.completedFuture(true) : CompletableFuture.anyOf(all);
  }

  private CompletableFuture<?>[] served(Predicate<Pending> which) {
    return requests.values().stream()
        .filter(which)
        .map(Pending::served)
        .toArray(CompletableFuture<?>[]::new);
  }

  /** The caller closes the result. */
  Watch watch(long inode, long offset, long length) {
    Watch watch =
        new Watch(write ->
            write.inode == inode
                && write.offset + write.length > offset
                && write.offset - offset < length);
    watches.add(watch);
    return watch;
  }

  /** Notices the writes of one range. */
  final class Watch implements AutoCloseable {
    private final Predicate<Pending> concerns;
    private final AtomicBoolean seen = new AtomicBoolean();

    private Watch(Predicate<Pending> concerns) {
      this.concerns = concerns;
    }

    private void onServed(Pending write) {
      if (concerns.test(write)) {
        seen.set(true);
      }
    }

    /** Whether one was served since the last call. */
    boolean takeSeen() {
      return seen.getAndSet(false);
    }

    @Override
    public void close() {
      watches.remove(this);
    }
  }
}
