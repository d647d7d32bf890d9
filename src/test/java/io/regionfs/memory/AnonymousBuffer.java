package io.regionfs.memory;

import io.regionfs.base.posix.LibC;

/** A transfer buffer of anonymous memory that no device knows. */
public final class AnonymousBuffer implements TransferBuffer {
  private final int capacity;
  private final Runnable onClose;
  private long address;

  public AnonymousBuffer(int capacity) {
    this(capacity, () -> {});
  }

  /**
   * @param onClose runs when the buffer is closed for the first time
   */
  public AnonymousBuffer(int capacity, Runnable onClose) {
    this.address =
        LibC.INSTANCE.mmap(
            0,
            capacity,
            LibC.PROT_READ | LibC.PROT_WRITE,
            LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS,
            -1,
            0);
    if (address == -1) {
      throw new IllegalStateException("mmap failed, errno " + LibC.errno());
    }
    this.capacity = capacity;
    this.onClose = onClose;
  }

  @Override
  public long address() {
    return address;
  }

  @Override
  public int capacity() {
    return capacity;
  }

  @Override
  public void close() {
    if (address != 0) {
      LibC.INSTANCE.munmap(address, capacity);
      address = 0;
      onClose.run();
    }
  }
}
