package io.regionfs.copy.persist;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;

/** A replay buffer in a mapping. It is too large for the heap of a pass. A row is one byte. */
final class MappedRows {
  private static final int BYTES = 17 << 20;

  /** Late in the file, so that a pass reads the rows that were added since it began the file. */
  private static final int FIRST_ROW = BYTES - (1 << 19);

  private final MappedByteBuffer memory;
  private int rows;

  MappedRows(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file, CREATE, READ, WRITE)) {
      memory = channel.map(FileChannel.MapMode.READ_WRITE, 0, BYTES);
    }
    Files.setAttribute(file, "user:regionfs.version", new byte[0]); // as a mount shows an open file
  }

  /** Returns the new number of rows. */
  @CanIgnoreReturnValue
  synchronized long add() {
    memory.put(FIRST_ROW + rows++, (byte) 1);
    return rows;
  }

  void setHeader(byte[] header) {
    memory.put(0, header);
  }

  static long countIn(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    int rows = 0;
    while (bytes[FIRST_ROW + rows] == 1) {
      rows++;
    }
    return rows;
  }
}
