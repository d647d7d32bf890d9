package io.regionfs.base.restart;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;

/**
 * The twins of mapped pages (decision 16), in a file beside the lent memory. With them, the next
 * process writes back only the bytes that programs have changed. Not for several threads.
 *
 * <pre>
 * chunk:  | a label for each page, in {@link #LABELS_BYTES} | {@link #CHUNK_PAGES} pages |
 * label:  | inode, or 0 | page number | from which byte on the kernel may have zeroed the page | unused |
 * </pre>
 */
public final class TwinFile implements AutoCloseable {
  public static final int CHUNK_PAGES = (2 << 20) / KernelPage.BYTES;

  /** A multiple of every page size. */
  public static final long LABELS_BYTES = KernelPage.MOST_BYTES;

  private static final int LABEL_BYTES = 32;
  private static final long PAGES_BYTES = (long) CHUNK_PAGES * KernelPage.BYTES;
  public static final long CHUNK_BYTES = LABELS_BYTES + PAGES_BYTES;
  private static final String CURRENT = "twins";

  /** The file of an earlier process, until all its twins are in the current one. */
  private static final String INHERITED = "twins.old";

  private static final int MOST_SEAMS = 2048;

  private final int file;
  private final FileStore tmpfs;

  /** The chunks for which the tmpfs had no room. */
  private final BitSet anonymous = new BitSet();

  /** How often such a chunk borders on another kind. Each time costs the process a mapping. */
  private int seams;

  /** Takes a twin. The bytes are valid during the call. */
  public interface Reader {
    void twin(InodeId inode, long page, long bytes, int zeroedFrom);
  }

  private TwinFile(FileStore tmpfs, int file) {
    this.tmpfs = tmpfs;
    this.file = file;
  }

  public FileStore tmpfs() {
    return tmpfs;
  }

  /** Begins an empty file. The caller closes it. */
  public static TwinFile create(Path directory) throws IOException {
    Files.deleteIfExists(directory.resolve(CURRENT));
    return new TwinFile(
        Files.getFileStore(directory),
        SharedFiles.open(directory.resolve(CURRENT), LibC.O_CREAT | LibC.O_EXCL));
  }

  /**
   * Puts the twins of an earlier process aside for {@link #readInherited}, unless that has done so
   * itself.
   */
  public static void setAside(Path directory) throws IOException {
    if (Files.exists(directory.resolve(CURRENT)) && !Files.exists(directory.resolve(INHERITED))) {
      Files.move(directory.resolve(CURRENT), directory.resolve(INHERITED));
    }
  }

  public static void readInherited(Path directory, Reader reader) throws IOException {
    if (!Files.exists(directory.resolve(INHERITED))) {
      return;
    }
    ByteBuffer chunk = ByteBuffer.allocateDirect((int) CHUNK_BYTES).order(ByteOrder.nativeOrder());
    try (FileChannel channel = FileChannel.open(directory.resolve(INHERITED))) {
      while (channel.read(chunk) > 0) {
        if (!chunk.hasRemaining()) {
          read(chunk, reader);
          chunk.clear();
        }
      }
    } finally {
      RawMemory.free(chunk);
    }
  }

  private static void read(ByteBuffer chunk, Reader reader) {
    for (int i = 0; i < CHUNK_PAGES; i++) {
      int label = i * LABEL_BYTES;
      if (chunk.getLong(label) != 0) {
        long bytes = RawMemory.addressOf(chunk) + LABELS_BYTES + (long) i * KernelPage.BYTES;
        reader.twin(
            new InodeId(chunk.getLong(label)),
            chunk.getLong(label + 8),
            bytes,
            (int) chunk.getLong(label + 16));
      }
    }
  }

  /**
   * Called before the first request is served: afterwards the inherited twins would be outdated.
   */
  public static void dropInherited(Path directory) throws IOException {
    Files.deleteIfExists(directory.resolve(INHERITED));
  }

  static boolean isIn(Path directory) {
    return Files.exists(directory.resolve(CURRENT));
  }

  static void discard(Path directory) throws IOException {
    Files.deleteIfExists(directory.resolve(CURRENT));
    dropInherited(directory);
  }

  /**
   * @param labels the address of a chunk's labels
   * @param index of the page in its chunk
   * @param inode 0: the page is no twin
   */
  public static void label(long labels, int index, long inode, long page, int zeroedFrom) {
    long label = labels + (long) index * LABEL_BYTES;
    RawMemory.putLong(label + 8, page);
    RawMemory.putLong(label + 16, zeroedFrom);
    RawMemory.putLongVolatile(label, inode);
  }

  /**
   * Maps so many chunks as one mapping, which the caller unmaps. Returns its address, or -1. A
   * chunk must not be touched before {@link #tryAllocate}.
   */
  public long map(int chunks) {
    anonymous.clear();
    seams = 0;
    return SharedFiles.mapSparse(file, 0, chunks * CHUNK_BYTES, 0);
  }

  /**
   * Gives an unused chunk memory. If the tmpfs is full, it gets anonymous memory instead, whose
   * twins end with the process.
   *
   * @param address of the chunk in the mapping
   */
  public boolean tryAllocate(int chunk, long address) {
    if (anonymous.get(chunk) || SharedFiles.tryAllocate(file, chunk * CHUNK_BYTES, CHUNK_BYTES)) {
      return true;
    }
    if (!maySwitch(chunk) || SharedFiles.anonymous(address, CHUNK_BYTES) == SharedFiles.FAILED) {
      return false;
    }
    onSwitched(chunk);
    return true;
  }

  private boolean maySwitch(int chunk) {
    return seams + seamsOfSwitch(chunk) <= MOST_SEAMS;
  }

  private void onSwitched(int chunk) {
    seams += seamsOfSwitch(chunk);
    anonymous.flip(chunk);
  }

  /** How {@link #seams} changes if a chunk gets the other kind of memory. */
  private int seamsOfSwitch(int chunk) {
    boolean kind = anonymous.get(chunk);
    return ((chunk > 0 && anonymous.get(chunk - 1)) == kind ? 1 : -1)
        + (anonymous.get(chunk + 1) == kind ? 1 : -1);
  }

  /** Frees the file's memory of a chunk. */
  public void free(int chunk, long address) {
    if (anonymous.get(chunk)
        && maySwitch(chunk)
        && SharedFiles.mapSparse(file, chunk * CHUNK_BYTES, CHUNK_BYTES, address)
            != SharedFiles.FAILED) {
      onSwitched(chunk);
    }
    LibC.INSTANCE.fallocate(
        file,
        LibC.FALLOC_FL_PUNCH_HOLE | LibC.FALLOC_FL_KEEP_SIZE,
        chunk * CHUNK_BYTES,
        CHUNK_BYTES);
  }

  /** Copies a chunk into the file. */
  public void save(int chunk, long labels, long pages) throws IOException {
    long offset = chunk * CHUNK_BYTES;
    if (LibC.INSTANCE.pwrite(file, pages, PAGES_BYTES, offset + LABELS_BYTES) != PAGES_BYTES
        || LibC.INSTANCE.pwrite(file, labels, LABELS_BYTES, offset) != LABELS_BYTES) {
      throw new IOException(
          "the memory directory has no room for the pages that programs have mapped: free some memory there");
    }
  }

  @Override
  public void close() {
    LibC.INSTANCE.close(file);
  }
}
