package io.regionfs.memory;

/**
 * Memory for the bytes of reads and writes. A buffer of {@link Regions#newBuffer} is mapped,
 * page-aligned and registered, so both system calls and transfers can use it.
 */
public interface TransferBuffer extends AutoCloseable {
  long address();

  int capacity();

  @Override
  void close();
}
