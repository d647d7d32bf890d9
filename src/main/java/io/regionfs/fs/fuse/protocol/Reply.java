package io.regionfs.fs.fuse.protocol;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.PageTables;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Header;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Builds and sends the reply to a thread's current request. Offsets are those of {@link
 * ReplyLayout}. As a {@link ReadSink} it sends the bytes of a read directly from where they are in
 * memory, without a copy. Only its thread uses it, and closes it.
 */
public final class Reply implements ReadSink, AutoCloseable {
  /**
   * The most bytes of a reply that is built in this object: a header, and 64 KiB for an attribute
   * value or names.
   */
  public static final int CAPACITY = Header.BYTES + 64 * 1024;

  private static final int VECTOR_BYTES = 16;

  private final ReplyChannel channel;
  private final IntFunction<TransferBuffer> buffers;
  private final long message;
  private final long vectors;
  private @Nullable TransferBuffer bounceBuffer;
  private long unique;
  private final boolean ownsStaging;
  private boolean answered;
  private boolean succeeded;
  private int dataBytes;
  private long residentAddress;
  private boolean handedOver;

  /**
   * @param buffers makes the staging buffer when the first read needs it, given its size in bytes
   */
  public Reply(ReplyChannel channel, IntFunction<TransferBuffer> buffers) {
    this.channel = channel;
    this.buffers = buffers;
    this.message = RawMemory.allocate(CAPACITY + 2 * VECTOR_BYTES);
    this.vectors = message + CAPACITY;
    this.ownsStaging = true;
  }

  /**
   * @param bounceBuffer the caller closes it
   */
  public Reply(ReplyChannel channel, TransferBuffer bounceBuffer) {
    this.channel = channel;
    this.buffers = bytes -> bounceBuffer;
    this.message = RawMemory.allocate(CAPACITY + 2 * VECTOR_BYTES);
    this.vectors = message + CAPACITY;
    this.bounceBuffer = bounceBuffer;
    this.ownsStaging = false;
  }

  /** Begins the reply to this request. */
  public void begin(long requestUnique) {
    unique = requestUnique;
    answered = false;
    succeeded = false;
    dataBytes = 0;
    residentAddress = 0;
    handedOver = false;
  }

  /** Whether the request has its reply, or another thread is going to send it. */
  public boolean settled() {
    return answered || handedOver;
  }

  /** Whether this object has sent a reply without an error. */
  public boolean succeeded() {
    return succeeded;
  }

  /** The number of bytes of a file that were sent. */
  public int dataBytes() {
    return dataBytes;
  }

  /** A field of the reply that was sent, unless that had data of a file. */
  public int sentInt32(int at) {
    return RawMemory.getInt(message + at);
  }

  public long sentInt64(int at) {
    return RawMemory.getLong(message + at);
  }

  /**
   * Lets another thread send the reply, which may happen at once.
   *
   * @return the reply for that thread, which closes it
   */
  public Reply handOver() {
    Reply other = new Reply(channel, buffers);
    other.begin(unique);
    handedOver = true;
    return other;
  }

  /** As {@link ReplyChannel#tryReserveWait}. The reservation ends with the reply. */
  public boolean tryReserveWait() {
    return channel.tryReserveWait();
  }

  public long unique() {
    return unique;
  }

  /** Where a read may assemble its bytes; the same for all reads of this thread. */
  public TransferBuffer bounceBuffers() {
    TransferBuffer buffer = bounceBuffer;
    if (buffer == null) {
      buffer = buffers.apply(FuseLimits.BUFFER_BYTES);
      bounceBuffer = buffer;
    }
    return buffer;
  }

  public void int16(int at, int value) {
    RawMemory.putShort(message + at, (short) value);
  }

  public void int32(int at, int value) {
    RawMemory.putInt(message + at, value);
  }

  public void int64(int at, long value) {
    RawMemory.putLong(message + at, value);
  }

  public void bytes(int at, byte[] value) {
    RawMemory.put(message + at, value, 0, value.length);
  }

  /** Writes zeros from the end of the header up to {@code end}. */
  public void clear(int end) {
    RawMemory.fill(message + Header.BYTES, end - Header.BYTES, (byte) 0);
  }

  /** Sends success without data. */
  public boolean send() {
    return send(Header.BYTES);
  }

  /**
   * Sends success, with what was built up to {@code end}.
   *
   * @return false if the kernel no longer wants the reply
   */
  public boolean send(int end) {
    return send(end, 0);
  }

  public boolean error(Errno errno) {
    return send(Header.BYTES, -errno.code());
  }

  private boolean send(int end, int error) {
    header(end, error);
    RawMemory.putLong(vectors, message);
    RawMemory.putLong(vectors + 8, end);
    return channel.send(vectors, 1);
  }

  private void header(int length, int error) {
    if (answered) {
      throw new IllegalStateException("a second reply to request " + unique);
    }
    answered = true;
    succeeded = error == 0;
    RawMemory.putInt(message + Header.LENGTH, length);
    RawMemory.putInt(message + Header.ERROR, error);
    RawMemory.putLong(message + Header.UNIQUE, unique);
  }

  /** The bytes at this address were fetched ahead, into a buffer that needs no page fault. */
  public void onFetchedAhead(long address) {
    residentAddress = address;
    channel.onFetchedAhead();
  }

  @Override
  public void accept(long address, int length) {
    header(Header.BYTES + length, 0);
    dataBytes = length;
    if (length > 0
        && address != residentAddress
        && (bounceBuffer == null || address != bounceBuffer.address())) {
      // A page fault while the kernel copies would give EIO if this process were killed then.
      PageTables.populateForReading(address, length);
    }
    RawMemory.putLong(vectors, message);
    RawMemory.putLong(vectors + 8, Header.BYTES);
    RawMemory.putLong(vectors + VECTOR_BYTES, address);
    RawMemory.putLong(vectors + VECTOR_BYTES + 8, length);
    // If the reader is gone, there is nothing to undo.
    var _ = channel.send(vectors, length == 0 ? 1 : 2);
  }

  @Override
  public void close() {
    TransferBuffer buffer = bounceBuffer;
    if (buffer != null && ownsStaging) {
      buffer.close();
    }
    RawMemory.free(message);
  }
}
