package io.regionfs.base.posix.memory;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;

/** A mapping whose pages are missing, except the first: its file has become shorter. */
public final class ShortenedMapping implements AutoCloseable {
  public static final int PAGE = KernelPage.BYTES;
  public static final int BYTES = 16 * PAGE;

  private final MappedByteBuffer buffer;

  public ShortenedMapping() throws IOException {
    try (FileChannel file =
        FileChannel.open(
            Files.createTempFile("regionfs-test-", ""),
            StandardOpenOption.READ,
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE)) {
      buffer = file.map(MapMode.READ_WRITE, 0, BYTES);
      file.truncate(PAGE);
    }
  }

  public MappedByteBuffer buffer() {
    return buffer;
  }

  public long address() {
    return RawMemory.addressOf(buffer);
  }

  @Override
  public void close() {
    RawMemory.free(buffer);
  }
}
