package io.regionfs.base.posix;

import java.lang.foreign.MemorySegment;
import java.lang.reflect.Field;
import java.nio.Buffer;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import sun.misc.Unsafe;

/**
 * Loads and stores at raw addresses. Nothing is checked. Access to an address that is not mapped,
 * or to a tmpfs page for which there is no memory, ends in an InternalError or a crash. So the
 * caller must keep the mapping and must have allocated the page. Where others can take the page
 * away, use {@link io.regionfs.base.posix.memory.MappedMemory}.
 */
@SuppressWarnings("removal") // with C1, a MemorySegment takes six times as long (decision 47)
public final class RawMemory {
  private static final Unsafe UNSAFE = unsafe();
  private static final long BUFFER_ADDRESS = offsetOf(Buffer.class, "address");
  private static final long BUFFER_FILE = offsetOf(MappedByteBuffer.class, "fd");

  private RawMemory() {}

  private static Unsafe unsafe() {
    try {
      Field field = Unsafe.class.getDeclaredField("theUnsafe");
      field.setAccessible(true);
      return (Unsafe) field.get(null);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  private static long offsetOf(Class<?> type, String field) {
    try {
      return UNSAFE.objectFieldOffset(type.getDeclaredField(field));
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  /** The file descriptor of a socket of the JDK's own provider. It is valid while that is open. */
  static int descriptorOf(SocketChannel socket) {
    return UNSAFE.getInt(socket, offsetOf(socket.getClass(), "fdVal"));
  }

  /** The size of the kernel's memory pages. */
  static int pageBytes() {
    return UNSAFE.pageSize();
  }

  public static byte getByte(long address) {
    return UNSAFE.getByte(address);
  }

  public static void putByte(long address, byte value) {
    UNSAFE.putByte(address, value);
  }

  public static short getShort(long address) {
    return UNSAFE.getShort(address);
  }

  public static void putShort(long address, short value) {
    UNSAFE.putShort(address, value);
  }

  public static int getInt(long address) {
    return UNSAFE.getInt(address);
  }

  public static void putInt(long address, int value) {
    UNSAFE.putInt(address, value);
  }

  public static int getIntVolatile(long address) {
    return UNSAFE.getIntVolatile(null, address);
  }

  public static void putIntVolatile(long address, int value) {
    UNSAFE.putIntVolatile(null, address, value);
  }

  public static long getLong(long address) {
    return UNSAFE.getLong(address);
  }

  public static void putLong(long address, long value) {
    UNSAFE.putLong(address, value);
  }

  public static long getLongVolatile(long address) {
    return UNSAFE.getLongVolatile(null, address);
  }

  public static void putLongVolatile(long address, long value) {
    UNSAFE.putLongVolatile(null, address, value);
  }

  public static boolean compareAndSwapLong(long address, long expected, long value) {
    return UNSAFE.compareAndSwapLong(null, address, expected, value);
  }

  /** Stores a value if the word is the expected one. Returns what it was before. */
  public static long compareAndExchangeLong(long address, long expected, long value) {
    while (true) {
      long old = getLongVolatile(address);
      if (old != expected || compareAndSwapLong(address, old, value)) {
        return old;
      }
    }
  }

  public static long getAndAddLong(long address, long delta) {
    return UNSAFE.getAndAddLong(null, address, delta);
  }

  public static void copy(long from, long to, long bytes) {
    UNSAFE.copyMemory(from, to, bytes);
  }

  /**
   * As {@link #copy}, and tears no word of 2, 4 or 8 bytes if both addresses are multiples of its
   * size. The JVM copies in the largest unit that divides the addresses and the length, so the odd
   * bytes at the end go apart.
   */
  public static void copyWords(long from, long to, long bytes) {
    long done = 0;
    for (int unit = Long.BYTES; done < bytes; unit /= 2) {
      long part = (bytes - done) & -unit;
      UNSAFE.copyMemory(from + done, to + done, part);
      done += part;
    }
  }

  public static void fill(long address, long bytes, byte value) {
    UNSAFE.setMemory(address, bytes, value);
  }

  /** Copies memory out to an array. */
  public static void get(long address, byte[] to, int offset, int length) {
    UNSAFE.copyMemory(null, address, to, Unsafe.ARRAY_BYTE_BASE_OFFSET + offset, length);
  }

  /** The same to a new array. */
  public static byte[] bytes(long address, int length) {
    byte[] bytes = new byte[length];
    get(address, bytes, 0, length);
    return bytes;
  }

  /** Copies an array into memory. */
  public static void put(long address, byte[] from, int offset, int length) {
    UNSAFE.copyMemory(from, Unsafe.ARRAY_BYTE_BASE_OFFSET + offset, null, address, length);
  }

  /** Memory from the C heap, uninitialised; the caller frees it. */
  public static long allocate(long bytes) {
    return UNSAFE.allocateMemory(bytes);
  }

  /** A string for the C library. The caller frees it. */
  public static long allocateText(String text) {
    byte[] bytes = (text + "\0").getBytes(StandardCharsets.UTF_8);
    long address = allocate(bytes.length);
    put(address, bytes, 0, bytes.length);
    return address;
  }

  public static void free(long address) {
    UNSAFE.freeMemory(address);
  }

  /** Frees a direct buffer at once; neither it nor any slice of it may be used again. */
  public static void free(ByteBuffer direct) {
    UNSAFE.invokeCleaner(direct);
  }

  /** Where a direct buffer's bytes begin (its position 0). */
  public static long addressOf(ByteBuffer direct) {
    if (!direct.isDirect()) {
      throw new IllegalArgumentException("not a direct buffer");
    }
    return UNSAFE.getLong(direct, BUFFER_ADDRESS);
  }

  /** A direct buffer for this memory, which it does not own. */
  @SuppressWarnings("restricted")
  public static ByteBuffer view(long address, int bytes) {
    return MemorySegment.ofAddress(address).reinterpret(bytes).asByteBuffer();
  }

  /** Whether the buffer is the mapping of a file, or a part of one. */
  public static boolean isMapped(ByteBuffer buffer) {
    return buffer instanceof MappedByteBuffer && UNSAFE.getObject(buffer, BUFFER_FILE) != null;
  }
}
