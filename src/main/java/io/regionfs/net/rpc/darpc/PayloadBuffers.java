package io.regionfs.net.rpc.darpc;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.impl.NatObject;
import io.regionfs.base.posix.LibC;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.soft.SoftDevice;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registered memory for payloads, which all connections of a protection domain share. Buffers are
 * made when they are needed, and freed when they have not been for a while. Thread-safe.
 */
final class PayloadBuffers implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PayloadBuffers.class);

  private static final long MOST_BYTES = 64 << 20;

  /** So long an unused buffer stays, and no buffer is made after the device has refused one. */
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final IbvPd domain;
  private final boolean forTargets;
  private final long mostBytes;

  /** The latest is the first, because its memory is still in the processor's caches. */
  @GuardedBy("this")
  private final Deque<Buffer> shortOnes = new ArrayDeque<>();

  @GuardedBy("this")
  private final Deque<Buffer> longOnes = new ArrayDeque<>();

  @GuardedBy("this")
  private long bytes;

  @GuardedBy("this")
  private boolean closed;

  private volatile long refusedAt = System.nanoTime() - PAUSE_NANOS;

  /** It is used again when all who hold it have released it. */
  final class Buffer {
    final long address;
    final int localKey;
    final int remoteKey;
    private final int capacity;
    private final IbvMr region;
    private final AtomicInteger holders = new AtomicInteger();
    private long releasedAt; // guarded by the pool

    private Buffer(long address, int capacity, IbvMr region) {
      this.address = address;
      this.capacity = capacity;
      this.region = region;
      localKey = region.getLkey();
      remoteKey = region.getRkey();
    }

    void hold() {
      holders.incrementAndGet();
    }

    void release() {
      int left = holders.decrementAndGet();
      assert left >= 0;
      if (left == 0 && !tryKeep(this)) {
        free(this);
      }
    }
  }

  private PayloadBuffers(IbvPd domain, boolean forTargets, MemlockBudget memlockBudget) {
    this.mostBytes = Math.min(MOST_BYTES, memlockBudget.payloadBytes() / 2); // targets and sources
    this.domain = domain;
    this.forTargets = forTargets;
  }

  /** Memory that every peer of the domain may write. The domain ends with the last buffer. */
  static PayloadBuffers ofTargets(IbvPd own, MemlockBudget memlockBudget) {
    return new PayloadBuffers(own, true, memlockBudget);
  }

  /** Memory that no peer can reach. */
  static PayloadBuffers ofSources(IbvPd domain, MemlockBudget memlockBudget) {
    return new PayloadBuffers(domain, false, memlockBudget);
  }

  IbvPd domain() {
    return domain;
  }

  /** The caller holds the result. Null if there is no memory. */
  @Nullable Buffer take(int length) {
    int capacity = Payload.roomFor(length);
    Buffer buffer = length > capacity ? null : reuse(capacity);
    if (buffer == null && length <= capacity && tryReserve(capacity)) {
      buffer = make(capacity);
    }
    if (buffer != null) {
      buffer.hold();
    }
    return buffer;
  }

  private synchronized @Nullable Buffer reuse(int capacity) {
    return idle(capacity).poll();
  }

  @GuardedBy("this")
  private Deque<Buffer> idle(int capacity) {
    return capacity == Payload.SHORT_BYTES ? shortOnes : longOnes;
  }

  private synchronized boolean tryReserve(int capacity) {
    boolean allowed =
        !closed && bytes + capacity <= mostBytes && System.nanoTime() - refusedAt >= PAUSE_NANOS;
    bytes += allowed ? capacity : 0;
    return allowed;
  }

  private @Nullable Buffer make(int capacity) {
    int anonymous = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS | LibC.MAP_NORESERVE;
    long address =
        LibC.INSTANCE.mmap(0, capacity, LibC.PROT_READ | LibC.PROT_WRITE, anonymous, -1, 0);
    try {
      if (address == -1) {
        throw new IOException("errno " + LibC.errno());
      }
      int access = IbvMr.IBV_ACCESS_LOCAL_WRITE | (forTargets ? IbvMr.IBV_ACCESS_REMOTE_WRITE : 0);
      int hint = domain instanceof NatObject ? 0 : SoftDevice.NO_SHARED_WORDS;
      IbvMr region = domain.regMr(address, capacity, access | hint).execute().free().getMr();
      return new Buffer(address, capacity, region);
    } catch (IOException e) {
      LOG.debug("Payloads travel in messages, for lack of registered memory: {}", e.getMessage());
      refusedAt = System.nanoTime();
      if (address != -1) {
        LibC.INSTANCE.munmap(address, capacity);
      }
      onFreed(capacity);
      return null;
    }
  }

  private synchronized boolean tryKeep(Buffer buffer) {
    if (!closed) {
      buffer.releasedAt = System.nanoTime();
      idle(buffer.capacity).push(buffer);
    }
    return !closed;
  }

  private void free(Buffer buffer) {
    try {
      buffer.region.deregMr().execute().free();
      LibC.INSTANCE.munmap(buffer.address, buffer.capacity);
    } catch (IOException e) {
      LOG.warn("A payload's memory could not be freed: {}", e.getMessage());
    }
    onFreed(buffer.capacity);
  }

  private synchronized void onFreed(int capacity) {
    bytes -= capacity;
    if (closed && bytes == 0 && forTargets && domain.isOpen()) {
      try {
        domain.deallocPd();
      } catch (Exception e) { // what DiSNI declares
        LOG.warn("A protection domain could not be freed", e);
      }
    }
  }

  /** Of the buffers that somebody holds. */
  synchronized long heldBytes() {
    return bytes
        - (long) shortOnes.size() * Payload.SHORT_BYTES
        - (long) longOnes.size() * RpcTransport.MAX_CALL_BYTES;
  }

  /** Frees the buffers that nobody has needed lately. */
  void trim() {
    List<Buffer> unused = new ArrayList<>();
    synchronized (this) {
      long now = System.nanoTime();
      for (Deque<Buffer> idle : List.of(shortOnes, longOnes)) {
        while (!idle.isEmpty() && (closed || now - idle.getLast().releasedAt >= PAUSE_NANOS)) {
          unused.add(idle.removeLast());
        }
      }
    }
    unused.forEach(this::free);
  }

  /** The domain's connections have been released. Held buffers are freed at their release. */
  @Override
  public void close() {
    synchronized (this) {
      closed = true;
    }
    trim();
    onFreed(0);
  }
}
