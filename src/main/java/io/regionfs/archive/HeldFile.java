package io.regionfs.archive;

import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.SystemCallException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * A file of a {@link TreeSnapshot}. Its descriptor outlasts renames and removals, but freezes no
 * bytes. So a short file is kept in memory, and a longer one is read twice: for its checksum, and
 * by a {@link Reader} that compares. For one thread at a time.
 */
public final class HeldFile implements AutoCloseable {
  private static final int SAMPLE_BYTES = 4096;

  /** Holes are noted in blocks of this length. */
  private static final int BLOCK_BYTES = 64 << 10;

  private static final ByteBuffer ZEROS = ByteBuffer.allocate(BLOCK_BYTES);
  private static final ThreadLocal<ByteBuffer> BUFFER =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(1 << 20));

  private final SavedFile file;
  private final Checksum checksum = new Checksum();
  private final BitSet blocksWithData = new BitSet();
  private long summedBytes;
  private Version version;
  private boolean growing;
  private boolean closed;

  /**
   * What one look at the file has shown.
   *
   * @param head the first bytes
   * @param tail the checksum of the last bytes
   */
  record Version(FileStat stat, ByteBuffer head, long tail) {}

  enum Change {
    NONE,
    GROWN,
    OTHER
  }

  private HeldFile(SavedFile file) throws IOException {
    this.file = file;
    this.version = sample(file.stat());
  }

  /** The caller closes the result. */
  static HeldFile open(int root, String name) throws IOException {
    SavedFile file = SavedFile.open(root, name);
    try {
      return new HeldFile(file);
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  private Version sample(FileStat stat) throws IOException {
    if (!stat.isFile()) {
      return new Version(stat, ByteBuffer.allocate(0), 0);
    }
    int length = (int) Math.min(stat.size(), SAMPLE_BYTES);
    byte[] head = file.read(0, Math.max(1, length)); // a lost file can look empty
    if (head.length < length) {
      throw overwritten();
    }
    long tail =
        stat.size() == length
            ? 0
            : Checksum.of(ByteBuffer.wrap(file.read(stat.size() - length, length)));
    return new Version(stat, ByteBuffer.wrap(head, 0, length), tail);
  }

  /** How the file with these attributes differs from the held version. */
  Change compare(FileStat now) throws IOException {
    FileStat then = version.stat;
    if (!isSameInode(now) || now.mode() != then.mode() || !sample(then).equals(version)) {
      return Change.OTHER;
    }
    if (now.isFile() && now.size() != then.size()) {
      return now.size() > then.size() ? Change.GROWN : Change.OTHER;
    }
    return now.modified().equals(then.modified()) ? Change.NONE : Change.OTHER;
  }

  boolean isSameInode(FileStat other) {
    return other.type() == stat().type() && FileIdentity.of(other).equals(FileIdentity.of(stat()));
  }

  /** Returns the former version, for {@link #revertTo}. */
  Version growTo(FileStat now) throws IOException {
    Version former = version;
    version = sample(now);
    growing = true;
    return former;
  }

  void revertTo(Version former) {
    version = former;
  }

  /** Extends the checksum to the end of the held version. */
  void sum() throws IOException {
    ByteBuffer buffer = BUFFER.get();
    while (summedBytes < size()) {
      read(
          buffer.clear().limit((int) Math.min(buffer.capacity(), size() - summedBytes)),
          summedBytes);
      checksum.add(buffer.flip());
      for (int at = 0; at < buffer.limit(); ) {
        int length = (int) Math.min(buffer.limit() - at, BLOCK_BYTES - summedBytes % BLOCK_BYTES);
        if (buffer.slice(at, length).mismatch(ZEROS.slice(0, length)) >= 0) {
          blocksWithData.set((int) (summedBytes / BLOCK_BYTES));
        }
        at += length;
        summedBytes += length;
      }
    }
  }

  /** As {@link #sum}, after the snapshot's moment: the bytes may be newer than that. */
  void sumRest() throws IOException {
    boolean readsFile = summedBytes < size() && size() > SAMPLE_BYTES;
    sum();
    if (readsFile && compare(FilesAt.stat(file.descriptor(), "")) == Change.OTHER) {
      throw overwritten();
    }
  }

  private void read(ByteBuffer into, long offset) throws IOException {
    if (size() <= SAMPLE_BYTES) {
      into.put(version.head.slice((int) offset, into.remaining()));
      return;
    }
    file.read(into, offset);
    if (into.hasRemaining()) {
      throw overwritten();
    }
  }

  private FileChangedException overwritten() {
    return new FileChangedException(name(), "was overwritten while it was saved");
  }

  FileStat stat() {
    return version.stat;
  }

  public String name() {
    return file.described().name();
  }

  public long size() {
    return stat().isFile() ? stat().size() : 0;
  }

  public long checksum() {
    return checksum.value();
  }

  /** Whether the file was seen to grow since it was opened. */
  public boolean isGrowing() {
    return growing;
  }

  ArchivedFile described() {
    return file.described().withContents(size(), segments(), stat().modified());
  }

  private List<Segment> segments() {
    if (size() > 0 && stat().allocatedBytes() >= size()) {
      return List.of(new Segment(0, size()));
    }
    List<Segment> segments = new ArrayList<>();
    for (int first = blocksWithData.nextSetBit(0); first >= 0; ) {
      int end = blocksWithData.nextClearBit(first);
      long offset = (long) first * BLOCK_BYTES;
      segments.add(new Segment(offset, Math.min(size(), (long) end * BLOCK_BYTES) - offset));
      first = blocksWithData.nextSetBit(end);
    }
    return segments;
  }

  public Reader reader() {
    return new Reader();
  }

  /** Reads the file from its start. The bytes count only once {@link #finish} has returned. */
  public final class Reader {
    private final Checksum seen = new Checksum();
    private long offset;

    private Reader() {}

    /** Fills the buffer, which must not reach beyond {@link #size}. */
    public void fill(ByteBuffer into) throws IOException {
      ByteBuffer filled = into.slice();
      try {
        read(into, offset);
      } catch (SystemCallException e) {
        throw TreeSnapshot.unreadable(name(), e);
      }
      seen.add(filled);
      offset += filled.remaining();
    }

    /**
     * Reads what is left.
     *
     * @throws FileChangedException if the bytes were not those of the snapshot
     */
    public void finish() throws IOException {
      while (offset < size()) {
        ByteBuffer buffer = BUFFER.get();
        fill(buffer.clear().limit((int) Math.min(buffer.capacity(), size() - offset)));
      }
      if (seen.value() != checksum()) {
        throw overwritten();
      }
      try {
        growing |= FilesAt.stat(file.descriptor(), "").size() > size();
      } catch (SystemCallException e) {
        throw TreeSnapshot.unreadable(name(), e);
      }
    }
  }

  /** Frees the memory of a file that has been removed. */
  @Override
  public void close() {
    if (!closed) {
      closed = true;
      file.close();
    }
  }
}
