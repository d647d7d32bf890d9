package io.regionfs.caching.origin;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ReadSink;
import io.regionfs.proto.OriginRead;
import java.io.IOException;
import java.util.OptionalLong;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** One read of a range from an open file of an origin. Any call may block for ever. */
final class RangeRead implements AutoCloseable {
  /** What O_DIRECT needs of addresses and lengths. */
  private static final int BLOCK_BYTES = 4096;

  /** Of each end. The kernel would end a read of whole blocks at the size that it knows. */
  private static final int SAMPLE_BYTES = (16 << 10) - 1;

  private final Origin.File wanted;
  private final OriginFileVersion version;
  private final FileIdentities identities;
  private final long offset;
  private final int length;
  private final long memory;
  private final long buffer;
  private final int mostHoles;
  private int holeBytes;
  private OptionalLong sample = OptionalLong.empty();
  private Fingerprints.@Nullable Print print;

  RangeRead(Origin.File wanted, OriginRead range, FileIdentities identities) {
    this.wanted = wanted;
    this.version = wanted.version();
    this.identities = identities;
    this.offset = range.getOffset();
    this.length = range.getLength();
    this.mostHoles = HoleMaps.mostHoles(range);
    this.memory = RawMemory.allocate(HoleMaps.answerBytes(range) + 2L * BLOCK_BYTES);
    this.buffer = wholeBlocks(memory);
  }

  /** Passes on the bytes that were read, and the holes if they were asked for. */
  void passTo(ReadSink sink) {
    sink.accept(buffer, length + holeBytes);
  }

  /** Null if none was wanted, or if it would have cost a small file further requests. */
  Fingerprints.@Nullable Print print() {
    return print;
  }

  /** See {@link Samples}. Empty if the file's attributes can be trusted. */
  OptionalLong sample() {
    return sample;
  }

  /**
   * Returns false if the file is not of the version, before or after it was read.
   *
   * @param sampled whether the caller has an earlier sample of the file
   * @param prints whether the caller wants a fingerprint
   */
  boolean from(int file, boolean sampled, boolean prints) throws IOException {
    FileStat before = AtSyscalls.stat(file, "");
    if (!version.isOf(before)) { // cached attributes of a network filesystem may be older
      before = AtSyscalls.stat(file, "", true);
    }
    if (!version.isOf(before)) {
      return false;
    }
    FileIdentity identity = identities.of(file, "", before);
    if (!wanted.mayBe(identity)) {
      return false;
    }
    OptionalLong ends = OptionalLong.empty();
    long done = length;
    if (needsSample(before)) {
      bypassFusePages(file, before);
      if (!readWithSample(file, sampled)) {
        return false;
      }
      ends = sample;
    } else {
      if (prints && version.size() > Attributes.SMALL_BYTES) {
        ends = sampleAt(file, version.size(), false);
      }
      done = readDirectlyIfPiece(file);
      done += read(file, buffer + done, offset + done, length - done);
      if (prints && ends.isEmpty() && done == version.size()) {
        ends = OptionalLong.of(sampleOfBuffer());
      }
    }
    holeBytes = HoleMaps.write(file, before, mostHoles, buffer + length);
    if (!version.isOf(AtSyscalls.stat(file, "", true))) {
      return false;
    }
    if (done < length) {
      throw new IOException("it has fewer bytes than its size says");
    }
    if (prints && ends.isPresent()) {
      print =
          new Fingerprints.Print(
              before.inode(),
              identities.ofInode(file, before, identity),
              version.size(),
              ends.getAsLong());
    }
    return true;
  }

  /** As {@link io.regionfs.memory.OriginReader#identify}. Returns false for another version. */
  boolean identify(int file, Samples.OfFile earlier, ReadSink sink) throws IOException {
    FileStat now = AtSyscalls.stat(file, "", true);
    if (!version.isOf(now) || !wanted.mayBe(identities.of(file, "", now))) {
      return false;
    }
    OptionalLong ends = OptionalLong.of(0);
    if (version.size() > OriginService.MOST_BYTES && needsSample(now)) {
      bypassFusePages(file, now);
      ends = earlier.first().isPresent() ? earlier.first() : sampleAt(file, version.size(), true);
      if (ends.isEmpty() || !earlier.offer(ends.getAsLong())) {
        return false;
      }
    }
    RawMemory.putLong(buffer, ends.getAsLong());
    sink.accept(buffer, Math.min(length, Long.BYTES));
    return true;
  }

  private boolean needsSample(FileStat stat) {
    return !wanted.identity().isKnown() || identities.filesystems().isFuse(stat);
  }

  /** They may be older than the attributes. FUSE needs no alignment. */
  private void bypassFusePages(int file, FileStat stat) {
    if (identities.filesystems().isFuse(stat)) {
      var _ = setDirect(file, true);
    }
  }

  /** For a buffer with the whole file. */
  private long sampleOfBuffer() {
    int end = Math.min(length, SAMPLE_BYTES);
    return checksum(buffer, buffer + length - end, end);
  }

  /** Returns false if the file does not end at its size, or its sample changes meanwhile. */
  private boolean readWithSample(int file, boolean sampled) throws IOException {
    if (length == version.size()) {
      return readWhole(file);
    }
    OptionalLong before = sampled ? OptionalLong.empty() : sampleAt(file, version.size(), true);
    if (!(sampled || before.isPresent()) || read(file, buffer, offset, length) < length) {
      return false;
    }
    sample = sampleAt(file, version.size(), true);
    return sample.isPresent() && (sampled || sample.equals(before));
  }

  /**
   * Takes the sample from the bytes themselves, because each read is a round trip at the origin.
   */
  private boolean readWhole(int file) throws IOException {
    int end = Math.min(length, SAMPLE_BYTES);
    boolean whole = read(file, buffer, 0, length + 1) == length;
    sample = OptionalLong.of(sampleOfBuffer());
    // After whole blocks, the kernel may not have asked for the further byte.
    return whole && (length % BLOCK_BYTES != 0 || endsWith(file, Math.min(end, length - 1)));
  }

  /** Whether the file ends at its size, and still with so many of the bytes that were read. */
  private boolean endsWith(int file, int bytes) throws IOException {
    long tail = buffer + length - bytes;
    long before = checksum(tail, bytes);
    return read(file, tail, length - bytes, bytes + 1) == bytes && checksum(tail, bytes) == before;
  }

  /**
   * The sample of a file as if it had this size. Empty if it is shorter.
   *
   * @param exact whether it must not be longer either
   */
  static OptionalLong sampleAt(int file, long size, boolean exact) throws IOException {
    int end = (int) Math.min(size, SAMPLE_BYTES);
    long head = RawMemory.allocate(2L * end + 1);
    try {
      boolean fits =
          read(file, head, 0, end) == end
              && read(file, head + end, size - end, exact ? end + 1 : end) == end;
      return fits ? OptionalLong.of(checksum(head, head + end, end)) : OptionalLong.empty();
    } finally {
      RawMemory.free(head);
    }
  }

  private static long checksum(long head, long tail, int bytes) {
    return checksum(head, bytes) << Integer.SIZE | checksum(tail, bytes);
  }

  private static long checksum(long address, int length) {
    CRC32C sum = new CRC32C();
    sum.update(RawMemory.bytes(address, length));
    return sum.getValue();
  }

  /** Returns fewer bytes only at the file's end. */
  static long read(int file, long address, long from, long bytes) throws IOException {
    long done = 0;
    for (long got = 1; got > 0 && done < bytes; done += got) {
      got = LibC.INSTANCE.pread(file, address + done, bytes - done, from + done);
      if (got < 0) {
        throw AtSyscalls.failure();
      }
    }
    return done;
  }

  /**
   * A piece goes into a cached replica, so the origin's page cache need not get it too. Returns how
   * many bytes were read: 0 if the filesystem refuses that.
   */
  private long readDirectlyIfPiece(int file) {
    boolean isPiece =
        offset % OriginService.MOST_BYTES == 0
            && length == Math.min(OriginService.MOST_BYTES, version.size() - offset);
    if (!isPiece || !setDirect(file, true)) {
      return 0;
    }
    long got = LibC.INSTANCE.pread(file, buffer, wholeBlocks(length), offset);
    if (got < length) {
      var _ = setDirect(file, false);
    }
    return Math.max(0, got);
  }

  static boolean setDirect(int file, boolean direct) {
    int flags = LibC.INSTANCE.fcntl(file, LibC.F_GETFL, 0);
    int next = direct ? flags | LibC.O_DIRECT : flags & ~LibC.O_DIRECT;
    return flags >= 0 && LibC.INSTANCE.fcntl(file, LibC.F_SETFL, next) >= 0;
  }

  private static long wholeBlocks(long bytes) {
    return (bytes + BLOCK_BYTES - 1) & -BLOCK_BYTES;
  }

  @Override
  public void close() {
    RawMemory.free(memory);
  }
}
