package io.regionfs.data;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.KernelPage;
import io.regionfs.posix.LibC;
import io.regionfs.verbs.Access;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.RegisteredMemory;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Mapped memory, registered as the local end of transfers. With the software device, a page takes
 * memory when it is first touched. An RDMA device locks all pages when they are registered.
 */
public final class MappedBuffer implements TransferBuffer {

  private final long address;

  private final long mappedBytes;

  private final int capacity;
  private final int key;

  /** Null: the memory belongs to somebody else. */
  private final @Nullable RegisteredMemory memory;

  private final AtomicBoolean closed = new AtomicBoolean();

  private MappedBuffer(
      long address, long mappedBytes, int capacity, int key, @Nullable RegisteredMemory memory) {
    this.key = key;
    this.address = address;
    this.mappedBytes = mappedBytes;
    this.capacity = capacity;
    this.memory = memory;
  }

  /** ENOMEM if there is no memory, or the device cannot register it. */
  @MustBeClosed
  public static MappedBuffer make(Fabric fabric, int bytes) {
    if (bytes <= 0) {
      throw new IllegalArgumentException("buffer of " + bytes + " bytes");
    }
    long mapped = ((long) bytes + KernelPage.BYTES - 1) / KernelPage.BYTES * KernelPage.BYTES;
    long address =
        LibC.INSTANCE.mmap(
            0,
            mapped,
            LibC.PROT_READ | LibC.PROT_WRITE,
            LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS | LibC.MAP_NORESERVE,
            -1,
            0);
    if (address == -1) {
      throw new FsException(Errno.ENOMEM, "cannot map " + mapped + " bytes");
    }
    return adopt(fabric, address, mapped, bytes);
  }

  /** Registers a mapping, which ends with the buffer or with the failure. ENOMEM. */
  @MustBeClosed
  public static MappedBuffer adopt(Fabric fabric, long address, int bytes) {
    return adopt(fabric, address, bytes, bytes);
  }

  @SuppressWarnings("MustBeClosedChecker") // the memory closes with the buffer
  private static MappedBuffer adopt(Fabric fabric, long address, long mapped, int bytes) {
    try {
      RegisteredMemory memory = fabric.register(address, mapped, Access.LOCAL);
      return new MappedBuffer(address, mapped, bytes, memory.localKey(), memory);
    } catch (IOException e) {
      LibC.INSTANCE.munmap(address, mapped);
      throw new FsException(Errno.ENOMEM, String.valueOf(e.getMessage()), e);
    }
  }

  /**
   * Returns the buffer as one that can be transferred. {@link Regions#newBuffer} makes such
   * buffers.
   */
  static MappedBuffer of(TransferBuffer buffer) {
    if (buffer instanceof MappedBuffer mapped) {
      return mapped;
    }
    throw new IllegalArgumentException("not a registered buffer: " + buffer.getClass());
  }

  @Override
  public long address() {
    return address;
  }

  @Override
  public int capacity() {
    return capacity;
  }

  /** The rest of the buffer from a position on. Closing it does nothing. */
  MappedBuffer from(int position) {
    return lent(address + position, capacity - position, key);
  }

  /** Memory that somebody else has registered. Closing the result does nothing. */
  static MappedBuffer lent(long address, int capacity, int key) {
    return new MappedBuffer(address, 0, capacity, key, null);
  }

  /** The local key, for work requests of the fabric that the buffer was made with. */
  public int key() {
    return key;
  }

  @Override
  public void close() {
    if (memory != null && closed.compareAndSet(false, true)) {
      memory.close();
      LibC.INSTANCE.munmap(address, mappedBytes);
    }
  }
}
