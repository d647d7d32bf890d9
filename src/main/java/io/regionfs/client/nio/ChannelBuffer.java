package io.regionfs.client.nio;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.MappedMemory;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Registered memory that the bytes of one read or write pass through. Used by one thread at a time.
 * It is also the sink of reads, so that they make no objects.
 */
final class ChannelBuffer implements ReadSink {
  final TransferBuffer memory;

  private @Nullable ByteBuffer target;
  private int accepted;
  private boolean interrupted;

  ChannelBuffer(TransferBuffer memory) {
    this.memory = memory;
  }

  /** Remembers an interrupt until the operation ends. */
  void interrupted() {
    interrupted = true;
  }

  /** Forgets the interrupt. */
  boolean wasInterrupted() {
    boolean was = interrupted;
    interrupted = false;
    return was;
  }

  /** The next {@link #accept} puts bytes into this buffer. */
  void readInto(ByteBuffer buffer) {
    target = buffer;
    accepted = 0;
  }

  /** The number of bytes that the last read has put into the target. */
  int accepted() {
    target = null;
    return accepted;
  }

  @Override
  public void accept(long address, int length) {
    ByteBuffer buffer = target;
    if (buffer == null || length == 0) {
      return;
    }
    int position = buffer.position();
    if (buffer.isDirect()) {
      copy(address, RawMemory.addressOf(buffer) + position, length);
    } else {
      RawMemory.get(address, buffer.array(), buffer.arrayOffset() + position, length);
    }
    buffer.position(position + length);
    accepted = length;
  }

  /**
   * Copies bytes from a buffer and moves its position.
   *
   * @param at where in this memory
   */
  void take(ByteBuffer source, int at, int length) {
    int position = source.position();
    long address = memory.address() + at;
    if (source.isDirect()) {
      copy(RawMemory.addressOf(source) + position, address, length);
    } else if (source.hasArray()) {
      RawMemory.put(address, source.array(), source.arrayOffset() + position, length);
    } else {
      byte[] bytes = new byte[length]; // a heap buffer that is read-only
      source.duplicate().get(bytes);
      RawMemory.put(address, bytes, 0, length);
    }
    source.position(position + length);
  }

  private static void copy(long from, long to, int length) {
    if (!MappedMemory.copy(from, to, length)) {
      throw new FsException(Errno.EIO, "the buffer maps a part of a file that does not exist");
    }
  }
}
