package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.copy.archive.Checksum;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.io.Reader;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A file that has no version, or may soon get another. A short one is kept on the heap. A longer
 * one is read twice: for its checksum, and by a {@link HeldFile.Reader} that compares. Programs may
 * append to it meanwhile.
 */
public final class SampledFile extends HeldFile {
  static final int SAMPLE_BYTES = 4096;

  private final HoldPolicy policy;
  private final Reader first = reader();
  private final int headBytes;
  private final boolean wasWritten;
  private final boolean mayBeTorn;
  private final AtomicInteger reservedBytes = new AtomicInteger();
  private String version;
  private Sample sample;
  private @Nullable Digest digest;
  private boolean growing;
  private boolean readTwice;

  /**
   * What one look at the file has shown.
   *
   * @param head the first bytes
   * @param tail the checksum of the last bytes
   */
  record Sample(FileStat stat, ByteBuffer head, long tail) {}

  /**
   * @param before from before the file was opened
   */
  SampledFile(int root, SavedFile file, FileStatus before, HoldPolicy policy) throws IOException {
    super(root, file);
    this.policy = policy;
    this.version = file.stat().isFile() ? before.version() : "";
    this.wasWritten = before.isWritten();
    reservedBytes.set(policy.reserveHeap(name(), file.described().size()));
    this.headBytes = Math.max(SAMPLE_BYTES, reservedBytes.get());
    this.sample = sample(file.stat());
    this.mayBeTorn = headBytes > SAMPLE_BYTES && !sample(file.stat()).equals(sample);
  }

  /** Whether the file has changed while it was read to the heap. */
  boolean mayBeTorn() {
    return mayBeTorn;
  }

  private Sample sample(FileStat stat) throws IOException {
    if (!stat.isFile()) {
      return new Sample(stat, ByteBuffer.allocate(0), 0);
    }
    int length = (int) Math.min(stat.size(), headBytes);
    byte[] head = use(open -> open.read(0, Math.max(1, length))); // a lost file can look empty
    if (head.length < length) {
      throw overwritten();
    }
    byte[] tail =
        stat.size() == length
            ? new byte[0]
            : use(open -> open.read(stat.size() - SAMPLE_BYTES, SAMPLE_BYTES));
    return new Sample(stat, ByteBuffer.wrap(head, 0, length), Checksum.of(ByteBuffer.wrap(tail)));
  }

  @Override
  Change compare(FileStat now) throws IOException {
    FileStat then = sample.stat;
    if (!version.isEmpty()
        && (now.size() != then.size() || !use(open -> open.hasVersion(version)))) {
      version = "";
    }
    if (!isSameInode(now)
        || now.mode() != then.mode()
        || (version.isEmpty() && !sample(then).equals(sample))) {
      return Change.OTHER;
    }
    if (now.isFile() && now.size() != then.size()) {
      return now.size() > then.size() ? Change.GROWN : Change.OTHER;
    }
    return now.modified().equals(then.modified()) ? Change.NONE : Change.OTHER;
  }

  /** Returns the former sample, for {@link #revertTo}. */
  Sample growTo(FileStat now) throws IOException {
    Sample former = sample;
    sample = sample(now);
    growing = true;
    return former;
  }

  void revertTo(Sample former) {
    sample = former;
  }

  /** Extends the digest to the end of the sample. */
  void sum() throws IOException {
    digest = first.readRest();
  }

  /** As {@link #sum}, after the snapshot's moment: the bytes may be newer than that. */
  void sumRest() throws IOException {
    boolean readsFile = !first.isAtEnd() && size() > headBytes;
    sum();
    if (readsFile && compare(statNow()) == Change.OTHER) {
      throw overwritten();
    }
  }

  private FileStat statNow() throws IOException {
    return use(open -> AtSyscalls.stat(open.descriptor(), ""));
  }

  @Override
  void read(ByteBuffer into, long offset) throws IOException {
    if (size() <= headBytes) {
      into.put(sample.head.slice((int) offset, into.remaining()));
    } else if (policy.isOutdated(status())) {
      throw overwritten();
    } else {
      super.read(into, offset);
    }
  }

  @Override
  void verify(Digest read) throws IOException {
    if (read.checksum() != digest().orElseThrow().checksum()) {
      throw overwritten();
    }
    growing |= isOpen() && statNow().size() > size();
    readTwice = true;
  }

  @Override
  public FileStatus status() {
    return new FileStatus(name(), sample.stat, version, wasWritten || growing);
  }

  @Override
  public Optional<Digest> digest() {
    return Optional.ofNullable(digest);
  }

  @Override
  public boolean isVerified() {
    return readTwice || !version.isEmpty();
  }

  @Override
  public boolean isGrowing() {
    return growing;
  }

  @Override
  public void close() {
    policy.releaseHeap(reservedBytes.getAndSet(0));
    super.close();
  }
}
