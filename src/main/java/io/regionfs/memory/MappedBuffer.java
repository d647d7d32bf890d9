package io.regionfs.memory;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Mapped memory, registered as the local end of transfers. With the software device, a page takes
 * memory when it is first touched. An RDMA device locks all pages when they are registered.
 */
public final class MappedBuffer implements TransferBuffer {
  /** Registered memory of this host. */
  public record Local(long address, int key, BufferTurn.@Nullable Unregistered unregistered) {
    public Local(long address, int key) {
      this(address, key, null);
    }

    public Local plus(long bytes) {
      return new Local(address + bytes, key, unregistered);
    }
  }

  private final Local start;
  private final int capacity;

  /** Frees what the buffer owns. */
  private final Runnable end;

  private final AtomicBoolean closed = new AtomicBoolean();

  private MappedBuffer(Local start, int capacity, Runnable end) {
    this.start = start;
    this.capacity = capacity;
    this.end = end;
  }

  /**
   * A buffer that stays registered, for the few small ones whose {@link #key} is needed. ENOMEM if
   * there is no memory, or the device cannot register it.
   */
  @MustBeClosed
  public static MappedBuffer make(Fabric fabric, int bytes) {
    long mapped = wholePages(bytes);
    long address = map(mapped);
    return registered(fabric, address, mapped, bytes, () -> LibC.INSTANCE.munmap(address, mapped));
  }

  /**
   * A buffer for the reads and writes of regions. If locked memory is short, it is registered only
   * {@linkplain BufferTurn during its transfers}. ENOMEM.
   */
  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  public static MappedBuffer forTransfers(Fabric fabric, int bytes) {
    long mapped = wholePages(bytes);
    MemlockBudget memlockBudget = fabric.lockedMemory();
    long first = map(mapped);
    try {
      return kept(fabric, first, mapped, bytes, () -> LibC.INSTANCE.munmap(first, mapped));
    } catch (FsException e) {
      if (!memlockBudget.isLimited()) {
        throw e;
      }
    }
    long address = map(mapped);
    return new MappedBuffer(
        new Local(address, 0, new BufferTurn.Unregistered(fabric, address, mapped)),
        bytes,
        () -> LibC.INSTANCE.munmap(address, mapped));
  }

  private static long wholePages(int bytes) {
    if (bytes <= 0) {
      throw new IllegalArgumentException("buffer of " + bytes + " bytes");
    }
    return ((long) bytes + KernelPage.BYTES - 1) / KernelPage.BYTES * KernelPage.BYTES;
  }

  private static long map(long bytes) {
    int flags = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS | LibC.MAP_NORESERVE;
    long address = LibC.INSTANCE.mmap(0, bytes, LibC.PROT_READ | LibC.PROT_WRITE, flags, -1, 0);
    if (address == -1) {
      throw new FsException(Errno.ENOMEM, "cannot map " + bytes + " bytes");
    }
    return address;
  }

  /** Registers memory that the caller keeps mapped until the buffer is closed. ENOMEM. */
  @MustBeClosed
  public static MappedBuffer borrow(Fabric fabric, long address, int bytes) {
    return kept(fabric, address, bytes, bytes, () -> {});
  }

  private static MappedBuffer kept(
      Fabric fabric, long address, long mapped, int bytes, Runnable unmap) {
    MemlockBudget memlockBudget = fabric.lockedMemory();
    if (!memlockBudget.tryKeep(mapped)) {
      unmap.run();
      throw new FsException(Errno.ENOMEM, "other buffers have the locked memory");
    }
    Runnable free =
        () -> {
          unmap.run();
          memlockBudget.release(mapped);
        };
    return registered(fabric, address, mapped, bytes, free);
  }

  /**
   * @param free runs at the end of the buffer, or at the failure
   */
  @SuppressWarnings("MustBeClosedChecker") // the memory closes with the buffer
  private static MappedBuffer registered(
      Fabric fabric, long address, long mapped, int bytes, Runnable free) {
    try {
      RegisteredMemory memory = fabric.register(address, mapped, Access.LOCAL);
      return new MappedBuffer(
          new Local(address, memory.localKey()),
          bytes,
          () -> {
            memory.close();
            free.run();
          });
    } catch (IOException e) {
      free.run();
      throw new FsException(Errno.ENOMEM, String.valueOf(e.getMessage()), e);
    }
  }

  /**
   * Returns the buffer as one that can be transferred. {@link Regions#newBuffer} makes such
   * buffers.
   */
  public static MappedBuffer of(TransferBuffer buffer) {
    if (buffer instanceof MappedBuffer mapped) {
      return mapped;
    }
    throw new IllegalArgumentException("not a registered buffer: " + buffer.getClass());
  }

  /** Where a range of a buffer begins. The range has to lie within the buffer. */
  public static Local local(TransferBuffer source, int position, int length) {
    MappedBuffer buffer = of(source);
    if (position < 0 || length < 0 || position > buffer.capacity() - length) {
      throw new IllegalArgumentException(
          length + " bytes at " + position + " of a buffer of " + buffer.capacity());
    }
    return buffer.at(position);
  }

  @Override
  public long address() {
    return start.address();
  }

  @Override
  public int capacity() {
    return capacity;
  }

  /** The rest of the buffer from a position on. Closing it does nothing. */
  public MappedBuffer from(int position) {
    return new MappedBuffer(at(position), capacity - position, () -> {});
  }

  public Local at(int position) {
    return start.plus(position);
  }

  /** Memory that somebody else has registered. Closing the result does nothing. */
  public static MappedBuffer lent(long address, int capacity, int key) {
    return new MappedBuffer(new Local(address, key), capacity, () -> {});
  }

  /** The local key of a buffer of {@link #make}, for work requests of its fabric. */
  public int key() {
    assert start.unregistered() == null;
    return start.key();
  }

  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) {
      end.run();
    }
  }
}
