package io.regionfs.fs.fuse;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.memory.AnonymousBuffer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** The kernel's side of a connection, in memory. */
public final class FakeChannel implements FuseChannel {
  /** The notice that raises a size. Its last byte is not accessible. */
  public static final int STORE = 4;

  private static final int SECONDS = 60;
  private static final byte[] NO_MORE = new byte[0];

  private final BlockingQueue<byte[]> requests = new LinkedBlockingQueue<>();
  private final BlockingQueue<ByteBuffer> replies = new LinkedBlockingQueue<>();

  /** What was said without a request. */
  public final Queue<ByteBuffer> notifier = new ConcurrentLinkedQueue<>();

  /** What {@link #tell} says: an errno, or 0. */
  public volatile int refusal;

  /** Runs in {@link #tell}, after the notice was added. */
  public volatile Runnable duringNotice = () -> {};

  /** What {@link #send} says: whether the kernel still wants replies. */
  public volatile boolean wanted = true;

  public void request(RequestBuilder request) {
    try (AnonymousBuffer buffer = new AnonymousBuffer(FuseLimits.BUFFER_BYTES)) {
      byte[] bytes = new byte[request.into(buffer)];
      RawMemory.get(buffer.address(), bytes, 0, bytes.length);
      requests.add(bytes);
    }
  }

  public void end() {
    requests.add(NO_MORE);
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // NO_MORE is a mark
  public int receive(long address, int capacity) {
    try {
      byte[] request = requests.take();
      if (request == NO_MORE) {
        requests.add(NO_MORE);
        return END;
      }
      RawMemory.put(address, request, 0, request.length);
      return request.length;
    } catch (InterruptedException e) {
      throw new IllegalStateException("an interrupt was left behind", e);
    }
  }

  @Override
  public boolean send(long vectors, int count) {
    int total = 0;
    for (int i = 0; i < count; i++) {
      total += (int) RawMemory.getLong(vectors + 16L * i + 8);
    }
    byte[] reply = new byte[total];
    int at = 0;
    for (int i = 0; i < count; i++) {
      int length = (int) RawMemory.getLong(vectors + 16L * i + 8);
      RawMemory.get(RawMemory.getLong(vectors + 16L * i), reply, at, length);
      at += length;
    }
    replies.add(ByteBuffer.wrap(reply).order(ByteOrder.nativeOrder()));
    return wanted;
  }

  @Override
  public int tell(long address, int bytes) {
    byte[] notice = new byte[bytes];
    int unreadable = RawMemory.getInt(address + 4) == STORE ? 1 : 0;
    RawMemory.get(address, notice, 0, bytes - unreadable);
    notifier.add(ByteBuffer.wrap(notice).order(ByteOrder.nativeOrder()));
    duringNotice.run();
    return refusal;
  }

  /** Files that were given away, by their id; a descriptor that is not positive is refused. */
  public final Map<Integer, Integer> backings = new ConcurrentHashMap<>();

  private final AtomicInteger lastBacking = new AtomicInteger();

  @Override
  public int openBacking(int fd) {
    if (fd <= 0) {
      return -9;
    }
    int id = lastBacking.incrementAndGet();
    backings.put(id, fd);
    return id;
  }

  @Override
  public void closeBacking(int id) {
    if (backings.remove(id) == null) {
      throw new IllegalStateException("no backing file " + id);
    }
  }

  /** The next reply, or null if there is none now. */
  public @Nullable ByteBuffer reply() {
    return replies.poll();
  }

  /** The next reply, which has to come. */
  public ByteBuffer awaitReply() throws InterruptedException {
    ByteBuffer reply = replies.poll(SECONDS, TimeUnit.SECONDS);
    if (reply == null) {
      throw new AssertionError("no reply");
    }
    return reply;
  }
}
