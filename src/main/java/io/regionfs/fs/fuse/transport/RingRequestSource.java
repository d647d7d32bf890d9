package io.regionfs.fs.fuse.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyChannel;
import io.regionfs.fs.fuse.protocol.ReplyLayout;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import io.regionfs.memory.TransferBuffer;
import java.io.IOException;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One entry of a queue of FUSE over io_uring, in a ring of its own. One system call sends a reply
 * and waits for the next request.
 *
 * <p>The kernel writes a request in three parts: its header, the struct of its opcode, and names or
 * data. Names and data go straight into the thread's registered buffer. The kernel also takes the
 * data of a reply from that buffer. So the bytes that a read fetches from another host are already
 * in the right place.
 *
 * <p>The header that is shared with the kernel, struct fuse_uring_req_header:
 *
 * <pre>
 * 0                 128               256    264     272           288
 * | header in or out | struct of opcode | flags| commit| payload bytes|
 * </pre>
 *
 * Source: linux/fuse.h, protocol 7.42. Only its thread uses it, except for {@link #release}.
 */
public final class RingRequestSource implements RequestSource, ReplyChannel {
  private static final Logger LOG = LoggerFactory.getLogger(RingRequestSource.class);
  private static final int STRUCT = 128;
  private static final int COMMIT_ID = 264;
  private static final int PAYLOAD_BYTES = 272;
  private static final int HEADER_BYTES = 288;
  private static final int IOVECS_BYTES = 32;
  private static final int REGISTER = 1;
  private static final int COMMIT_AND_FETCH = 2;
  private static final long ENTRY = 1;
  private static final long STOP = 2;
  private static final int ENTRIES = 4;

  private final int fuse;
  private final int queue;
  private final Ring ring;
  private final TransferBuffer buffer;
  private final long header;
  private final Request request;
  private final Reply reply;
  private final Semaphore waits;
  private boolean hasWaitPermit;
  private boolean owesReply;

  /** Whether the request has its reply, which another thread may have built. */
  @GuardedBy("this")
  private boolean settled;

  private boolean released;

  /** The error in the reply that the next system call sends. */
  @GuardedBy("this")
  private int error;

  @GuardedBy("this")
  private int payload;

  /**
   * @param stop an eventfd; when it is readable, there will be no more requests
   * @param waits a permit for each entry of the queue that may wait for a word
   * @throws IOException if the kernel refuses to make a ring
   */
  @SuppressWarnings("MustBeClosedChecker") // release() closes it
  RingRequestSource(
      int fuse, int queue, int stop, IntFunction<TransferBuffer> buffers, Semaphore waits)
      throws IOException {
    this.fuse = fuse;
    this.queue = queue;
    this.waits = waits;
    this.ring = Ring.open(ENTRIES);
    this.buffer = buffers.apply(FuseLimits.BUFFER_BYTES);
    this.header = RawMemory.allocate(HEADER_BYTES + IOVECS_BYTES);
    RawMemory.fill(header, HEADER_BYTES, (byte) 0);
    this.request = new Request(buffer);
    this.reply = new Reply(this, buffer);
    ring.preparePoll(stop, STOP);
  }

  /**
   * Offers the entry to the kernel.
   *
   * @return 0, or the errno of the kernel's refusal if it refuses at once
   */
  int register() {
    long iovecs = header + HEADER_BYTES;
    RawMemory.putLong(iovecs, header);
    RawMemory.putLong(iovecs + 8, HEADER_BYTES);
    RawMemory.putLong(iovecs + 16, buffer.address());
    RawMemory.putLong(iovecs + 24, FuseLimits.BUFFER_BYTES);
    ring.prepareCommand(fuse, REGISTER, iovecs, queue, 0, ENTRY);
    int errno = ring.enter(0);
    long completion = ring.completion();
    if (errno == 0 && completion != 0 && Ring.result(completion) < 0) {
      return -Ring.result(completion);
    }
    return errno;
  }

  @Override
  public boolean receive() {
    commit();
    while (true) {
      long completion = ring.completion();
      if (completion == 0) {
        int errno = ring.enter(1);
        if (errno != 0) {
          LOG.error("Cannot wait for requests over io_uring (errno {}): the mount ends", errno);
          return false;
        }
        continue;
      }
      long about = Ring.userData(completion);
      int result = Ring.result(completion);
      ring.seen();
      if (about == STOP) {
        flush();
        return false;
      }
      if (result == 0) {
        split();
        return true;
      }
      if (result != -Errno.ENOTCONN.code() && result != -Errno.ECONNABORTED.code()) {
        LOG.error("The kernel gives no more requests to queue {} (errno {})", queue, -result);
      }
      return false;
    }
  }

  /** Moves the struct directly behind the header, where {@link RequestLayout} expects it. */
  private synchronized void split() {
    int bytes = RawMemory.getInt(header + Header.LENGTH);
    int structEnd = Math.min(STRUCT, bytes - RawMemory.getInt(header + PAYLOAD_BYTES));
    RawMemory.copy(header + STRUCT, header + Header.BYTES, structEnd - Header.BYTES);
    request.received(header, structEnd, bytes);
    owesReply = true;
    settled = false;
    error = -Errno.EIO.code();
    payload = 0;
  }

  @Override
  public synchronized boolean send(long vectors, int count) {
    long message = RawMemory.getLong(vectors);
    int built = (int) RawMemory.getLong(vectors + 8) - ReplyLayout.Header.BYTES;
    error = RawMemory.getInt(message + ReplyLayout.Header.ERROR);
    RawMemory.copy(message + ReplyLayout.Header.BYTES, buffer.address(), built);
    payload = built;
    if (count > 1) {
      long data = RawMemory.getLong(vectors + 16);
      int bytes = (int) RawMemory.getLong(vectors + 24);
      long to = buffer.address() + built;
      if (data != to) {
        RawMemory.copy(data, to, bytes);
      }
      payload += bytes;
    }
    settled = true;
    notifyAll();
    return true;
  }

  /**
   * If a request waits for a lock or a word, another thread answers it. Until then this source
   * cannot receive another request, because the kernel expects the reply in the entry that brought
   * the request. A source of /dev/fuse need not wait.
   */
  @Override
  public synchronized void settle() {
    boolean interrupted = false;
    while (!settled && reply.settled()) {
      try {
        wait();
      } catch (InterruptedException e) {
        interrupted = true; // the LockWait was interrupted, too
      }
    }
    if (hasWaitPermit) {
      hasWaitPermit = false;
      waits.release();
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * The kernel never reports a signal that has come before the request was in the ring. Source:
   * fuse_uring_prepare_send in fs/fuse/dev_uring.c, which ignores FR_INTERRUPTED.
   */
  @Override
  public synchronized boolean mayHaveMissedSignal() {
    return !settled && reply.settled();
  }

  @Override
  public boolean tryReserveWait() {
    hasWaitPermit = waits.tryAcquire();
    return hasWaitPermit;
  }

  /** Prepares the reply to the last request. With the reply, the kernel may use the entry again. */
  private synchronized void commit() {
    if (owesReply) {
      owesReply = false;
      long unique = request.unique();
      RawMemory.putInt(header + ReplyLayout.Header.LENGTH, ReplyLayout.Header.BYTES + payload);
      RawMemory.putInt(header + ReplyLayout.Header.ERROR, error);
      RawMemory.putLong(header + ReplyLayout.Header.UNIQUE, unique);
      RawMemory.putInt(header + PAYLOAD_BYTES, payload);
      long id = RawMemory.getLong(header + COMMIT_ID);
      ring.prepareCommand(fuse, COMMIT_AND_FETCH, 0, queue, id, ENTRY);
    }
  }

  @Override
  public Request request() {
    return request;
  }

  @Override
  public Reply reply() {
    return reply;
  }

  /** Sends the last reply. The kernel may still use the memory, which {@link #release} frees. */
  @Override
  public void close() {
    commit();
    flush();
  }

  private void flush() {
    int errno = ring.enter(0);
    if (errno != 0) {
      LOG.debug("A last reply could not be sent: errno {}", errno);
    }
  }

  /**
   * Frees the ring and all memory. Called when the thread of this source has ended, because the
   * kernel uses the memory only in that thread.
   */
  void release() {
    if (!released) {
      released = true;
      ring.close();
      reply.close();
      buffer.close();
      RawMemory.free(header);
    }
  }
}
