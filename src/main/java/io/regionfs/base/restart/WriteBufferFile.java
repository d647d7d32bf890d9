package io.regionfs.base.restart;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps buffered writes in a mapped file of the memory directory, where the next process finds
 * them. A process may die between any two stores, so the word that makes something count is stored
 * last. Words are in the host's byte order.
 *
 * <pre>
 * bytes         content
 * 64 x 64       a lease: its number (0: free), the inode, the file's size, the time of the last write
 * 32 x 4 KiB    the index of a segment: the lease (0: free), the segment's place in the order, the
 *               number of runs, and for each run its offset in the file and its end in the segment
 * 32 x 1 MiB    the bytes of the segments, from 192 KiB on. They get memory when they are first used
 * </pre>
 *
 * <p>The monitor guards which leases and segments are free. Each of them has one user at a time.
 */
public final class WriteBufferFile implements AutoCloseable {
  public static final int SEGMENT_BYTES = 1 << 20;
  public static final int SEGMENTS = 32;
  public static final int LEASES = 64;

  private static final int LEASE_BYTES = 64;
  private static final int NUMBER = 0;
  private static final int INODE = NUMBER + Long.BYTES;
  private static final int SIZE = INODE + Long.BYTES;
  private static final int WRITTEN_AT = SIZE + Long.BYTES;

  private static final int INDEXES = LEASES * LEASE_BYTES;
  private static final int INDEX_BYTES = 4 << 10;
  private static final int ORDER = NUMBER + Long.BYTES;
  private static final int COUNT = ORDER + Long.BYTES;
  private static final int RUNS = COUNT + Long.BYTES;
  private static final int RUN_BYTES = 2 * Long.BYTES;
  private static final int MOST_RUNS = (INDEX_BYTES - RUNS) / RUN_BYTES;

  private static final int DATA = 192 << 10;
  private static final long FILE_BYTES = DATA + (long) SEGMENTS * SEGMENT_BYTES;

  private final Path path;
  private final int descriptor;
  private final long base;

  @GuardedBy("this")
  private final BitSet allocated = new BitSet();

  private WriteBufferFile(Path path, int descriptor, long base) {
    this.path = path;
    this.descriptor = descriptor;
    this.base = base;
  }

  /** Makes the file if there is none. Fails if the directory is full. */
  public static WriteBufferFile open(Path path) throws IOException {
    int descriptor = SharedFiles.open(path, LibC.O_CREAT);
    long base =
        SharedFiles.tryAllocate(descriptor, 0, DATA)
            ? SharedFiles.mapSparse(descriptor, 0, FILE_BYTES, 0)
            : SharedFiles.FAILED;
    if (base == SharedFiles.FAILED) {
      int errno = LibC.errno();
      LibC.INSTANCE.close(descriptor);
      throw new IOException("cannot map " + path + ": errno " + errno);
    }
    return new WriteBufferFile(path, descriptor, base);
  }

  public synchronized List<Lease> leases() {
    return IntStream.range(0, LEASES).mapToObj(Lease::new).filter(Lease::isUsed).toList();
  }

  /** Null if all places are in use. */
  public synchronized @Nullable Lease add(long number, InodeId inode) {
    for (int place = 0; place < LEASES; place++) {
      Lease lease = new Lease(place);
      if (!lease.isUsed()) {
        RawMemory.putLong(lease.address + INODE, inode.value());
        lease.onWritten(0, 0);
        RawMemory.putLongVolatile(lease.address + NUMBER, number);
        return lease;
      }
    }
    return null;
  }

  /** Whether the append that ends here is buffered or delivered. Null if the lease is not known. */
  public @Nullable Boolean hasAppend(long number, long end) {
    for (Lease lease : leases()) {
      if (lease.number() == number) {
        return RawMemory.getLong(lease.address + SIZE) >= end
            || lease.segments().stream()
                .flatMap(segment -> segment.runs().stream())
                .anyMatch(run -> run.offset() + run.length() >= end);
      }
    }
    return null;
  }

  /** The record of a write lease, from before it is asked for until it has been given back. */
  public final class Lease {
    private final long address;

    private Lease(int place) {
      address = base + (long) place * LEASE_BYTES;
    }

    private boolean isUsed() {
      return number() != 0;
    }

    public long number() {
      return RawMemory.getLongVolatile(address + NUMBER);
    }

    public InodeId inode() {
      return new InodeId(RawMemory.getLong(address + INODE));
    }

    /** Nanoseconds since 1970; 0 if nothing was written. */
    public long writtenAt() {
      return RawMemory.getLong(address + WRITTEN_AT);
    }

    /** Follows {@link Segment#add}. */
    public void onWritten(long fileSize, long nanos) {
      RawMemory.putLong(address + WRITTEN_AT, nanos);
      RawMemory.putLongVolatile(address + SIZE, fileSize);
    }

    /** In the order of their writes. */
    public List<Segment> segments() {
      return IntStream.range(0, SEGMENTS)
          .mapToObj(Segment::new)
          .filter(segment -> segment.word(NUMBER) == number())
          .sorted(Comparator.comparingLong(segment -> segment.word(ORDER)))
          .toList();
    }

    /**
     * Begins an empty segment. Null if there is none, or no memory for it.
     *
     * @param order larger than that of the lease's other segments
     * @param among only so many of the file's first segments are used
     */
    public @Nullable Segment newSegment(long order, int among) {
      synchronized (WriteBufferFile.this) {
        for (int place = 0; place < among; place++) {
          Segment segment = new Segment(place);
          if (segment.word(NUMBER) == 0) {
            return tryAllocate(place) ? segment.begin(number(), order) : null;
          }
        }
        return null;
      }
    }

    /** Also frees its segments. */
    public void remove() {
      segments().forEach(Segment::free);
      RawMemory.putLongVolatile(address + NUMBER, 0);
    }
  }

  @GuardedBy("this")
  private boolean tryAllocate(int place) {
    if (!allocated.get(place)) {
      long offset = DATA + (long) place * SEGMENT_BYTES;
      allocated.set(place, SharedFiles.tryAllocate(descriptor, offset, SEGMENT_BYTES));
    }
    return allocated.get(place);
  }

  /** Writes that follow each other in the file, at this position of their segment. */
  public record Run(long offset, int position, int length) {}

  /** Some writes of one lease, in their order. No write is divided between two segments. */
  public final class Segment {
    private final int place;
    private final long index;

    private Segment(int place) {
      this.place = place;
      this.index = base + INDEXES + (long) place * INDEX_BYTES;
    }

    private Segment begin(long lease, long order) {
      RawMemory.putLong(index + ORDER, order);
      RawMemory.putLong(index + COUNT, 0);
      RawMemory.putLongVolatile(index + NUMBER, lease);
      return this;
    }

    /** Below {@link #SEGMENTS}. */
    public int place() {
      return place;
    }

    public long address() {
      return base + DATA + (long) place * SEGMENT_BYTES;
    }

    private long word(int field) {
      return RawMemory.getLongVolatile(index + field);
    }

    private int count() {
      return (int) word(COUNT);
    }

    private long offsetOf(int run) {
      return word(RUNS + run * RUN_BYTES);
    }

    private int startOf(int run) {
      return run == 0 ? 0 : (int) word(RUNS + run * RUN_BYTES - Long.BYTES);
    }

    public boolean hasRoomFor(int length) {
      return count() < MOST_RUNS && length <= SEGMENT_BYTES - startOf(count());
    }

    /** Copies the bytes of a write, for which the segment has room. */
    public void add(long offset, long source, int length) {
      int count = count();
      int start = startOf(count);
      long run = index + RUNS + (long) count * RUN_BYTES;
      RawMemory.copy(source, address() + start, length);
      if (count > 0 && offset == offsetOf(count - 1) + start - startOf(count - 1)) {
        RawMemory.putLongVolatile(run - Long.BYTES, (long) start + length);
      } else {
        RawMemory.putLong(run, offset);
        RawMemory.putLong(run + Long.BYTES, (long) start + length);
        RawMemory.putLongVolatile(index + COUNT, count + 1L);
      }
    }

    public List<Run> runs() {
      List<Run> runs = new ArrayList<>(count());
      for (int run = 0; run < count(); run++) {
        runs.add(new Run(offsetOf(run), startOf(run), startOf(run + 1) - startOf(run)));
      }
      return runs;
    }

    public void free() {
      RawMemory.putLongVolatile(index + NUMBER, 0);
    }
  }

  /** Deletes the file, unless it has a lease. Nobody may use its memory any more. */
  @Override
  public void close() throws IOException {
    boolean isEmpty = leases().isEmpty();
    LibC.INSTANCE.munmap(base, FILE_BYTES);
    LibC.INSTANCE.close(descriptor);
    if (isEmpty) {
      Files.deleteIfExists(path);
    }
  }
}
