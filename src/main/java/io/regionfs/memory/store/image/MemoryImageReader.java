package io.regionfs.memory.store.image;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.store.files.BackingFiles;
import io.regionfs.memory.store.files.MemoryDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.zip.CRC32C;

/** Reads the blocks of a {@link MemoryImage} into a memory directory. */
final class MemoryImageReader implements AutoCloseable {
  private static final LibC C = LibC.INSTANCE;
  private static final int BLOCK_HEADER_BYTES = 8;
  private static final long NANOS = 1_000_000_000L;

  private final Path copy;
  private final FileChannel channel;
  private final Path directory;
  private final Path regions;
  private final CRC32C sum = new CRC32C();
  private final ByteBuffer block =
      ByteBuffer.allocateDirect(MemoryImage.BLOCK_BYTES).order(ByteOrder.LITTLE_ENDIAN);
  private long files;

  /** The file that gets bytes; −1: none. */
  private int open = -1;

  /** Its access and modification time, as utimensat(2) takes them. */
  private final long times = RawMemory.allocate(4 * Long.BYTES);

  MemoryImageReader(Path copy, FileChannel channel, Path directory, Path regions) {
    this.copy = copy;
    this.channel = channel;
    this.directory = directory;
    this.regions = regions;
  }

  /** The slots get their name at the end. Memory without them is not complete. */
  void readAll(MemoryImage.Listener listener) throws IOException {
    boolean ended = false;
    while (!ended) {
      nextBlock();
      while (block.hasRemaining()) {
        ended = record();
      }
      listener.at(channel.position());
    }
    Files.move(
        directory.resolve(MemoryDirectory.UNFINISHED_SLOTS),
        directory.resolve(MemoryDirectory.SLOTS),
        StandardCopyOption.ATOMIC_MOVE);
  }

  private void nextBlock() throws IOException {
    fill(BLOCK_HEADER_BYTES);
    int length = block.getInt();
    int expected = block.getInt();
    if (length <= 0 || length > MemoryImage.BLOCK_BYTES) {
      throw damaged();
    }
    fill(length);
    sum.update(block.duplicate());
    if ((int) sum.getValue() != expected) {
      throw damaged();
    }
  }

  private void fill(int bytes) throws IOException {
    block.clear().limit(bytes);
    while (block.hasRemaining()) {
      if (channel.read(block) < 0) {
        throw damaged();
      }
    }
    block.flip();
  }

  private IOException damaged() throws IOException {
    return new IOException(
        copy + " is damaged: the checksum is wrong before byte " + channel.position());
  }

  /** Returns whether this was the last record. */
  private boolean record() throws IOException {
    int kind = block.getInt();
    int number = block.getInt();
    switch (kind) {
      case MemoryImage.FILE -> begin(number);
      case MemoryImage.DATA -> put(number);
      case MemoryImage.END -> {
        finish();
        if (block.getLong() != files) {
          throw damaged();
        }
        return true;
      }
      default -> throw damaged();
    }
    return false;
  }

  private void begin(int place) throws IOException {
    finish();
    long length = block.getLong();
    putTime(times, block.getLong());
    putTime(times + 2 * Long.BYTES, block.getLong());
    byte[] bytes = new byte[MemoryImage.NAME_BYTES];
    block.get(bytes);
    String name = new String(bytes, StandardCharsets.US_ASCII).replace("\0", "");
    Path file = file(place, name);
    open = C.open(file.toString(), LibC.O_RDWR | LibC.O_CREAT | LibC.O_CLOEXEC, 0600);
    if (open < 0 || C.ftruncate(open, length) != 0) {
      throw AtSyscalls.failure();
    }
    files++;
  }

  private static void putTime(long address, long nanos) {
    RawMemory.putLong(address, Math.floorDiv(nanos, NANOS));
    RawMemory.putLong(address + Long.BYTES, Math.floorMod(nanos, NANOS));
  }

  private Path file(int place, String name) throws IOException {
    if (BackingFiles.isRegionName(name)) {
      return regions.resolve(name);
    }
    if (place != MemoryImage.OF_DIRECTORY) {
      throw damaged();
    }
    if (name.equals(MemoryDirectory.SLOTS)) {
      return directory.resolve(MemoryDirectory.UNFINISHED_SLOTS);
    }
    if (!MemoryDirectory.UNSENT.contains(name)) {
      throw damaged();
    }
    return directory.resolve(name);
  }

  private void put(int count) throws IOException {
    long offset = block.getLong();
    if (open < 0 || count < 0 || count > block.remaining()) {
      throw damaged();
    }
    long address = RawMemory.addressOf(block) + block.position();
    for (long done = 0; done < count; ) {
      long written = C.pwrite(open, address + done, count - done, offset + done);
      if (written < 0) {
        throw AtSyscalls.failure();
      }
      done += written;
    }
    block.position(block.position() + count);
  }

  /** Of a region that the kernel uses itself, the times are those of its file. */
  private void finish() throws IOException {
    if (open >= 0) {
      int last = open;
      open = -1;
      try {
        if (C.futimens(last, times) != 0) {
          throw AtSyscalls.failure();
        }
      } finally {
        C.close(last);
      }
    }
  }

  @Override
  public void close() {
    if (open >= 0) {
      C.close(open);
    }
    RawMemory.free(times);
    RawMemory.free(block);
  }
}
