package io.regionfs.metadata.server.raft;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A file beside the log with the index that the log has reached. It shows whether acknowledged
 * entries at the end of the log were lost. The log alone cannot tell such a loss from a write that
 * never finished. The index is written after the log, and nobody waits for it, so it may be too low
 * after a power failure.
 *
 * <p>Format: the index and its complement, 8 bytes each. Used by one thread at a time.
 */
final class LogEnd implements AutoCloseable {
  private static final int BYTES = 16;

  private final Path file;
  private final FileChannel channel;
  private final ByteBuffer buffer = ByteBuffer.allocate(BYTES);
  private long index;

  private LogEnd(Path file, FileChannel channel) {
    this.file = file;
    this.channel = channel;
  }

  /**
   * @throws CorruptLogException if the file is damaged
   */
  static LogEnd open(Path file) throws IOException {
    boolean isNew = !Files.exists(file);
    FileChannel channel =
        FileChannel.open(
            file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
    LogEnd end = new LogEnd(file, channel);
    try {
      if (isNew) {
        end.lowerTo(0);
      } else {
        end.index = end.read();
      }
      return end;
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  private long read() throws IOException {
    buffer.clear();
    while (buffer.hasRemaining() && channel.read(buffer, buffer.position()) > 0) {
      // read until the buffer is full or the file ends
    }
    if (buffer.position() != BYTES || channel.size() != BYTES) {
      throw new CorruptLogException(file, "has " + channel.size() + " bytes instead of " + BYTES);
    }
    buffer.flip();
    long value = buffer.getLong();
    if (value != ~buffer.getLong()) {
      throw new CorruptLogException(file, "its two copies differ");
    }
    return value;
  }

  long index() {
    return index;
  }

  /** The log is on disk up to this index. */
  void raiseTo(long newIndex) throws IOException {
    if (newIndex > index) {
      write(newIndex);
    }
  }

  /**
   * To be called before entries are removed from the end of the log. Returns when the new index is
   * on disk.
   */
  void lowerTo(long newIndex) throws IOException {
    write(newIndex);
    channel.force(true);
  }

  private void write(long newIndex) throws IOException {
    buffer.clear().putLong(newIndex).putLong(~newIndex).flip();
    while (buffer.hasRemaining()) {
      channel.write(buffer, buffer.position());
    }
    index = newIndex;
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
