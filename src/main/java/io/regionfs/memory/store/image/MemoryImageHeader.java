package io.regionfs.memory.store.image;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The first block of a {@link MemoryImage}. It says whose image the file is, so only files with
 * such a block are ever replaced or deleted.
 *
 * <pre>
 *  0  magic           8 bytes
 *  8  version         int
 * 12  checksum        int, of the rest of the block
 * 16  id, node, file bytes, files, memory bytes   5 longs
 * 56  cluster, owner  each a length (int) and UTF-8
 * </pre>
 *
 * @param id a random number, another one for each copy
 * @param node the key of the node whose memory it is
 * @param owner names the node, for display
 * @param cluster the id of the cluster to which the files belong
 * @param fileBytes the length of the copy; 0: it is not finished
 * @param files the number of files with memory
 * @param memoryBytes the memory that they take
 */
public record MemoryImageHeader(
    long id,
    long node,
    String owner,
    String cluster,
    long fileBytes,
    long files,
    long memoryBytes) {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryImageHeader.class);

  /** "RegionFS" */
  private static final long MAGIC = 0x5346_6e6f_6967_6552L;

  private static final int VERSION = 1;
  private static final int CHECKED = 16;
  private static final int MOST_TEXT = 1024;

  static final int BYTES = 4096;

  public MemoryImageHeader {
    owner = owner.substring(0, Math.min(MOST_TEXT, owner.length()));
  }

  /** The header of a copy that is not finished. */
  public static MemoryImageHeader begin(long id, long node, String owner, String cluster) {
    return new MemoryImageHeader(id, node, owner, cluster, 0, 0, 0);
  }

  MemoryImageHeader finished(long allBytes, long allFiles, long allMemory) {
    return new MemoryImageHeader(id, node, owner, cluster, allBytes, allFiles, allMemory);
  }

  /**
   * @return null if there is no file, or an empty one
   * @throws IOException if it is another file, or damaged; the message says so
   */
  public static @Nullable MemoryImageHeader read(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file)) {
      ByteBuffer block = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
      int read = 0;
      while (block.hasRemaining() && read >= 0) {
        read = channel.read(block);
      }
      return block.position() == 0 ? null : decode(block.flip(), file);
    } catch (NoSuchFileException e) {
      LOG.debug("no copy", e);
      return null;
    }
  }

  private static MemoryImageHeader decode(ByteBuffer block, Path file) throws IOException {
    if (block.limit() < Long.BYTES || block.getLong() != MAGIC) {
      throw new IOException(file + " is no copy of RegionFS's memory");
    }
    if (block.limit() < BYTES) {
      throw new IOException(file + " is damaged: it has only " + block.limit() + " bytes");
    }
    int version = block.getInt();
    if (version > VERSION) {
      throw new IOException(file + " was written by a newer version of RegionFS: use that one");
    }
    if (block.getInt() != checksum(block)) {
      throw new IOException(file + " is damaged: the checksum of its first block is wrong");
    }
    long id = block.getLong();
    long node = block.getLong();
    long fileBytes = block.getLong();
    long files = block.getLong();
    long memoryBytes = block.getLong();
    String cluster = text(block);
    return new MemoryImageHeader(id, node, text(block), cluster, fileBytes, files, memoryBytes);
  }

  private static int checksum(ByteBuffer block) {
    CRC32C crc = new CRC32C();
    crc.update(block.duplicate().position(CHECKED).limit(BYTES));
    return (int) crc.getValue();
  }

  private static String text(ByteBuffer block) {
    byte[] bytes = new byte[block.getInt()];
    block.get(bytes);
    return new String(bytes, StandardCharsets.UTF_8);
  }

  /** Writes the block to the beginning of a file. */
  void write(FileChannel channel) throws IOException {
    ByteBuffer block = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
    block.position(CHECKED);
    block.putLong(id).putLong(node).putLong(fileBytes).putLong(files).putLong(memoryBytes);
    for (String text : new String[] {cluster, owner}) {
      byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
      block.putInt(bytes.length).put(bytes);
    }
    block.putLong(0, MAGIC).putInt(8, VERSION).putInt(12, checksum(block));
    block.clear();
    while (block.hasRemaining()) {
      channel.write(block, block.position());
    }
  }

  /**
   * @throws IOException if the file has another length than the copy had
   */
  void checkLength(Path file) throws IOException {
    long there = Files.size(file);
    if (there != fileBytes) {
      throw new IOException(
          file + " is damaged: it has " + there + " bytes instead of " + fileBytes);
    }
  }
}
