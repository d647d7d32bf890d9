package io.regionfs.fs.fuse;

import io.regionfs.memory.TransferBuffer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/** Builds requests as the kernel would. */
public final class RequestBuilder {
  static final int HEADER_BYTES = 40;
  public static final int UID = 1000;
  public static final int GID = 1001;
  public static final int PID = 4711;

  private final ByteBuffer bytes = ByteBuffer.allocate(1 << 21).order(ByteOrder.nativeOrder());

  public RequestBuilder(int opcode, long unique, long node) {
    bytes.putInt(0).putInt(opcode).putLong(unique).putLong(node);
    bytes.putInt(UID).putInt(GID).putInt(PID).putInt(0);
  }

  /** The thread that makes the request. */
  public RequestBuilder from(long thread) {
    bytes.putInt(HEADER_BYTES - 2 * Integer.BYTES, (int) thread);
    return this;
  }

  public RequestBuilder int32(int... values) {
    for (int value : values) {
      bytes.putInt(value);
    }
    return this;
  }

  public RequestBuilder int64(long... values) {
    for (long value : values) {
      bytes.putLong(value);
    }
    return this;
  }

  /** With its NUL. */
  public RequestBuilder string(String value) {
    bytes.put(value.getBytes(StandardCharsets.UTF_8)).put((byte) 0);
    return this;
  }

  public RequestBuilder data(byte... value) {
    bytes.put(value);
    return this;
  }

  /** Puts the request into a buffer, as a read of /dev/fuse does. */
  public int into(TransferBuffer buffer) {
    int length = bytes.position();
    bytes.putInt(0, length);
    io.regionfs.base.posix.RawMemory.put(buffer.address(), bytes.array(), 0, length);
    return length;
  }
}
