package io.regionfs.memory.store.image;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.memory.store.files.BackingFiles;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.memory.store.files.TmpfsPages;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.zip.CRC32C;

/** Writes the blocks of a {@link MemoryImage}. */
final class MemoryImageWriter implements AutoCloseable {
  private static final LibC C = LibC.INSTANCE;
  private static final int BLOCK_HEADER_BYTES = 8;
  private static final int DATA_HEADER_BYTES = 16;
  private static final int FILE_BYTES = 32 + MemoryImage.NAME_BYTES;

  /** Not to leave a block because so few bytes still fit. */
  private static final int LEAST_DATA_BYTES = 64 << 10;

  /** So that the disk is never far behind, and the progress is real. */
  private static final long SYNC_BYTES = 64 << 20;

  private static final long NANOS = 1_000_000_000L;

  private final FileChannel channel;
  private final MemoryImage.Listener listener;
  private final CRC32C sum = new CRC32C();
  private final ByteBuffer block =
      ByteBuffer.allocateDirect(MemoryImage.BLOCK_BYTES).order(ByteOrder.LITTLE_ENDIAN);
  private long files;
  private long memoryBytes;
  private long synced;

  MemoryImageWriter(FileChannel channel, MemoryImage.Listener listener) {
    this.channel = channel;
    this.listener = listener;
    block.position(BLOCK_HEADER_BYTES);
  }

  long files() {
    return files;
  }

  /** The memory of the regions. */
  long memoryBytes() {
    return memoryBytes;
  }

  /** The slots come last, because memory without them is not complete. */
  void addAll(Path directory, Path regions) throws IOException {
    long added = 0;
    int place = regions.equals(directory) ? MemoryImage.OF_DIRECTORY : MemoryImage.OF_REGIONS;
    int open = open(regions);
    try (DirectoryStream<Path> found =
        Files.newDirectoryStream(regions, path -> BackingFiles.isRegionName(nameOf(path)))) {
      for (Path region : found) {
        memoryBytes += add(open, place, nameOf(region));
        files++;
      }
    } finally {
      C.close(open);
    }
    open = open(directory);
    try {
      for (String name : MemoryDirectory.UNSENT) {
        if (Files.exists(directory.resolve(name))) {
          add(open, MemoryImage.OF_DIRECTORY, name);
          added++;
        }
      }
      add(open, MemoryImage.OF_DIRECTORY, MemoryDirectory.SLOTS);
      added++;
    } finally {
      C.close(open);
    }
    reserve(DATA_HEADER_BYTES);
    block.putInt(MemoryImage.END).putInt(0).putLong(files + added);
    writeBuffer();
  }

  private static String nameOf(Path path) {
    return String.valueOf(path.getFileName());
  }

  private static int open(Path directory) throws SystemCallException {
    byte[] path = directory.toString().getBytes(StandardCharsets.UTF_8);
    return AtSyscalls.openDirectory(new String(path, StandardCharsets.ISO_8859_1));
  }

  /** Returns how much memory the file has. */
  private long add(int directory, int place, String name) throws IOException {
    int file = AtSyscalls.open(directory, name, LibC.O_RDONLY | LibC.O_NOATIME, 0);
    try {
      FileStat stat = AtSyscalls.stat(file, "");
      reserve(FILE_BYTES);
      block.putInt(MemoryImage.FILE).putInt(place).putLong(stat.size());
      block.putLong(nanos(stat.accessed())).putLong(nanos(stat.modified()));
      byte[] bytes = name.getBytes(StandardCharsets.US_ASCII);
      block.put(bytes).put(new byte[MemoryImage.NAME_BYTES - bytes.length]);
      long memory = 0;
      for (long at = 0; at < stat.size(); ) {
        long start = C.lseek(file, at, LibC.SEEK_DATA);
        if (start < 0 && LibC.errno() != Errno.ENXIO.code()) {
          throw AtSyscalls.failure();
        }
        if (start < 0 || start >= stat.size()) {
          break;
        }
        at = Math.min(stat.size(), C.lseek(file, start, LibC.SEEK_HOLE));
        if (at <= start) {
          throw new IOException(name + " changes while it is copied");
        }
        addBytes(file, start, at);
        memory += TmpfsPages.up(at) - TmpfsPages.down(start);
      }
      return memory;
    } finally {
      C.close(file);
    }
  }

  private static long nanos(Instant time) {
    return Math.addExact(Math.multiplyExact(time.getEpochSecond(), NANOS), time.getNano());
  }

  private void addBytes(int file, long from, long to) throws IOException {
    for (long at = from; at < to; ) {
      reserve(DATA_HEADER_BYTES + (int) Math.min(to - at, LEAST_DATA_BYTES));
      int start = block.position();
      int room = block.remaining() - DATA_HEADER_BYTES;
      long address = RawMemory.addressOf(block) + start + DATA_HEADER_BYTES;
      long count = C.pread(file, address, Math.min(room, to - at), at);
      if (count < 0) {
        throw AtSyscalls.failure();
      }
      if (count == 0) {
        return; // a program that still has it mapped has cut it
      }
      block.putInt(MemoryImage.DATA).putInt((int) count).putLong(at);
      block.position(block.position() + (int) count);
      at += count;
    }
  }

  /** Makes room in the block for a record. */
  private void reserve(int bytes) throws IOException {
    if (block.remaining() < bytes) {
      writeBuffer();
    }
  }

  private void writeBuffer() throws IOException {
    block.flip();
    sum.update(block.duplicate().position(BLOCK_HEADER_BYTES));
    block.putInt(0, block.limit() - BLOCK_HEADER_BYTES).putInt(4, (int) sum.getValue());
    while (block.hasRemaining()) {
      channel.write(block);
    }
    block.clear().position(BLOCK_HEADER_BYTES);
    if (channel.position() - synced >= SYNC_BYTES) {
      channel.force(false);
      synced = channel.position();
    }
    listener.at(channel.position());
  }

  @Override
  public void close() {
    RawMemory.free(block);
  }
}
