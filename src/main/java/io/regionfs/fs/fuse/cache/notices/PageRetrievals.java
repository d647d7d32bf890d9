package io.regionfs.fs.fuse.cache.notices;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.ReplyLayout;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout;
import io.regionfs.memory.ReadSink;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Gets cached pages back from the kernel. FUSE_NOTIFY_RETRIEVE waits for no lock, and makes the
 * kernel send the pages in a request that needs no reply.
 *
 * <p>Thread-safe. Source: fuse_retrieve in fs/fuse/dev.c.
 */
public final class PageRetrievals {
  private static final int RETRIEVE = 5;

  /** The request waits if a restart has stopped the service. */
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  /** Offsets in the notice, with struct fuse_notify_retrieve_out. */
  private static final int UNIQUE = ReplyLayout.Header.BYTES;

  private static final int INODE = UNIQUE + 8;
  private static final int OFFSET = INODE + 8;
  private static final int LENGTH = OFFSET + 8;
  private static final int END = LENGTH + 8;

  /** In the request, behind struct fuse_notify_retrieve_in. */
  private static final int DATA = RequestLayout.Header.BYTES + 40;

  private record Pending(ReadSink sink, CompletableFuture<Integer> count) {}

  private final FuseChannel channel;
  private final Map<Long, Pending> pending = new ConcurrentHashMap<>();

  /**
   * Numbers of requests: even ones, far above the kernel's. The next process begins later, because
   * it may get the answer to a notice of this one.
   */
  private final AtomicLong numbers = new AtomicLong((1L << 62) + 2 * System.nanoTime());

  /**
   * @param channel the caller closes it, after the last call
   */
  public PageRetrievals(FuseChannel channel) {
    this.channel = channel;
  }

  /** See {@link io.regionfs.fs.pages.PageDropper#retrieve}. Waits for another request. */
  public int retrieve(long inode, long offset, int length, ReadSink sink) {
    long number = numbers.addAndGet(2);
    Pending own = new Pending(sink, new CompletableFuture<>());
    pending.put(number, own);
    if (send(number, inode, offset, length)) {
      var _ = SystemEnvironment.ofProcess().awaitUninterruptibly(own.count, PATIENCE.toNanos());
    }
    return pending.remove(number) != null ? -1 : own.count.join(); // the sink does not wait
  }

  private boolean send(long number, long inode, long offset, int length) {
    long notice = RawMemory.allocate(END);
    try {
      RawMemory.putLong(notice + UNIQUE, number);
      RawMemory.putLong(notice + INODE, inode);
      RawMemory.putLong(notice + OFFSET, offset);
      RawMemory.putLong(notice + LENGTH, length);
      return KernelNotifier.write(channel, notice, RETRIEVE, END) == 0;
    } finally {
      RawMemory.free(notice);
    }
  }

  /** Serves FUSE_NOTIFY_REPLY. */
  public void onReply(Request in) {
    Pending asked = pending.remove(in.unique());
    if (asked != null) {
      int count = Math.max(0, in.length() - DATA);
      try {
        asked.sink.accept(in.buffer().address() + in.inBuffer(DATA), count);
        asked.count.complete(count);
      } catch (RuntimeException | Error e) {
        asked.count.completeExceptionally(e);
      }
    }
  }
}
