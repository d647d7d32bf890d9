package io.regionfs.simulation;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Caller;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** A thread of a node, and the calls that it makes on files. */
final class Program {
  static final Caller CALLER = new Caller(1000, 100, 42);
  static final int O_RDONLY = 0;
  static final int O_RDWR = 2;

  /** The most that the kernel passes on in one request. */
  static final int MOST_BYTES = 1 << 20;

  final NodeHost.Node node;

  private @Nullable TransferBuffer buffer;
  private boolean writesBehind;

  Program(NodeHost.Node node) {
    this.node = node;
  }

  /** Its writes are those of a descriptor without O_SYNC from now on. */
  @CanIgnoreReturnValue
  Program writingBehind() {
    writesBehind = true;
    return this;
  }

  @SuppressWarnings("MustBeClosedChecker") // closed with the process
  private TransferBuffer buffer() {
    if (buffer == null) {
      buffer = node.process().lifetimes.add("buffer", node.files().newBuffer(MOST_BYTES));
    }
    return buffer;
  }

  /** Writes the same number into each word. */
  void write(OpenFile file, long offset, int length, long number, boolean append) {
    long address = buffer().address();
    RawMemory.putLong(address, number);
    for (int done = Long.BYTES; done < length; done *= 2) {
      RawMemory.copy(address, address + done, Math.min(done, length - done));
    }
    if (writesBehind) {
      file.writeBehind(offset, buffer(), 0, length, append);
    } else {
      file.write(offset, buffer(), 0, length, append);
    }
  }

  void read(OpenFile file, long offset, int length, ReadSink sink) {
    file.read(offset, length, buffer(), sink);
  }

  long[] read(OpenFile file, long offset, int length) {
    long[][] words = new long[1][];
    read(
        file,
        offset,
        length,
        (address, count) -> {
          if (count % Long.BYTES != 0) {
            throw new AssertionError("the file ends within a word, at " + (offset + count));
          }
          words[0] = new long[count / Long.BYTES];
          Arrays.setAll(words[0], i -> RawMemory.getLong(address + (long) i * Long.BYTES));
        });
    return words[0];
  }

  @Override
  public String toString() {
    return node.toString();
  }
}
