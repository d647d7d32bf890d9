package io.regionfs.memory;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;

/** Takes the bytes of one read. */
@FunctionalInterface
public interface ReadSink {
  /**
   * Called exactly once per successful read. The memory is valid only during the call. It is the
   * transfer buffer, or the region's own memory if the home is this host. Length 0 means the end of
   * the file.
   */
  void accept(long address, int length);

  /** Whether a concurrent write-back must not tear an aligned word. That costs the home a copy. */
  default boolean needsWholeWords() {
    return false;
  }

  /** Returns a sink that takes the bytes in place of this one, and has the same needs. */
  default ReadSink replacedBy(ReadSink other) {
    return needsWholeWords() ? new OfWholeWords(other) : other;
  }

  /** A sink that {@link #needsWholeWords}. */
  record OfWholeWords(ReadSink sink) implements ReadSink {
    @Override
    public void accept(long address, int length) {
      sink.accept(address, length);
    }

    @Override
    public boolean needsWholeWords() {
      return true;
    }
  }

  /** Reads to the start of the buffer, and returns the number of bytes. */
  static int readInto(Region source, long offset, int length, TransferBuffer buffer) {
    Collector copy = new Collector(buffer);
    source.read(offset, length, buffer, copy);
    return copy.count();
  }

  /** Leaves the bytes at the start of a buffer, however many they are. For one thread. */
  final class Collector implements ReadSink {
    private final TransferBuffer buffer;
    private int count;

    public Collector(TransferBuffer buffer) {
      this.buffer = buffer;
    }

    @Override
    public void accept(long address, int length) {
      if (address != buffer.address()) {
        RawMemory.copyWords(address, buffer.address(), length);
      }
      count = length;
    }

    public int count() {
      return count;
    }
  }

  /** Leaves the bytes at the start of the buffer. EIO if they are fewer than expected. */
  static ReadSink into(TransferBuffer buffer, int expected) {
    return (address, length) -> {
      if (length != expected) {
        throw new FsException(Errno.EIO, "got " + length + " of " + expected + " bytes");
      }
      if (address != buffer.address()) {
        RawMemory.copy(address, buffer.address(), length);
      }
    };
  }
}
