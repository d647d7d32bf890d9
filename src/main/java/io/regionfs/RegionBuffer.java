package io.regionfs;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ReadOnlyBufferException;
import java.util.Objects;

/**
 * Memory of this program that {@linkplain Region regions} are read into and written from, without a
 * copy. {@link Region#register} makes it. To register memory takes time, so make a buffer once and
 * use it often, also for other regions of the same {@link java.nio.file.FileSystem}.
 *
 * <p>Safe for use by many threads, as long as they use different parts of it.
 */
public final class RegionBuffer implements AutoCloseable {
  private final ByteBuffer bytes;
  private final Fabric fabric;
  private final RegisteredMemory memory;
  private final long address;
  private final int key;
  private volatile boolean closed;

  private RegionBuffer(ByteBuffer bytes, Fabric fabric, RegisteredMemory memory) {
    this.bytes = bytes;
    this.fabric = fabric;
    this.memory = memory;
    this.address = memory.address();
    this.key = memory.localKey();
  }

  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the memory closes with the buffer
  static RegionBuffer register(ByteBuffer direct, Fabric fabric) throws IOException {
    if (!direct.isDirect()) {
      throw new IllegalArgumentException(
          "only a direct buffer can be registered: use ByteBuffer.allocateDirect");
    }
    if (direct.capacity() == 0) {
      throw new IllegalArgumentException("the buffer is empty");
    }
    long address = RawMemory.addressOf(direct);
    RegisteredMemory memory =
        RawMemory.isMapped(direct)
            ? fabric.registerFile(address, direct.capacity(), Access.LOCAL)
            : fabric.register(address, direct.capacity(), Access.LOCAL);
    return new RegionBuffer(direct, fabric, memory);
  }

  /** The buffer that was registered. Its position and limit have no meaning for regions. */
  public ByteBuffer bytes() {
    return bytes;
  }

  /** Ends the registration. The bytes stay usable, but not for regions. */
  @Override
  public void close() {
    closed = true;
    memory.close();
  }

  int key() {
    return key;
  }

  /** The address of a range that a region of this fabric reads from or writes to. */
  long address(Fabric user, int position, int length, boolean changes) {
    Objects.checkFromIndexSize(position, length, bytes.capacity());
    if (closed) {
      throw new IllegalStateException("the buffer is closed");
    }
    if (!user.equals(fabric)) {
      throw new IllegalArgumentException(
          "the buffer was registered with a region of another file system");
    }
    if (changes && bytes.isReadOnly()) {
      throw new ReadOnlyBufferException();
    }
    return address + position;
  }
}
