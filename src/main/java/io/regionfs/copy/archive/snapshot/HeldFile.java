package io.regionfs.copy.archive.snapshot;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.ParallelRanges;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.copy.archive.FileIdentity;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * A file of a {@link TreeSnapshot}. A descriptor outlasts renames and removals, but freezes no
 * bytes. So a subclass proves that the bytes which were read are those of the snapshot. For one
 * thread at a time, except for {@link Reader#fill} and the methods that lock the descriptor.
 */
public abstract sealed class HeldFile implements AutoCloseable
    permits SampledFile, TornFile, VersionedFile {
  private static final ThreadLocal<ByteBuffer> BUFFER =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(1 << 20));

  final int root;
  private final ArchivedFile described;

  @GuardedBy("this")
  private SavedFile file;

  /** Uses of the descriptor share it. It comes before the monitor. */
  private final ReadWriteLock closing = new ReentrantReadWriteLock();

  @GuardedBy("this")
  private boolean hasGivenWay;

  private volatile String home = "";

  enum Change {
    NONE,
    GROWN,
    OTHER
  }

  /** A use of the descriptor. */
  interface Use<T> {
    T of(SavedFile open) throws IOException;
  }

  HeldFile(int root, SavedFile file) {
    this.root = root;
    this.file = file;
    this.described = file.described();
  }

  /**
   * As the snapshot has the file. It has a version only if that stands for the snapshot's bytes.
   */
  public abstract FileStatus status();

  /** Empty until the file has been read. */
  public abstract Optional<Digest> digest();

  /** Whether the digest is known to be that of the snapshot's bytes. */
  public abstract boolean isVerified();

  /** Whether the file was seen to grow since it was opened. */
  public abstract boolean isGrowing();

  /** How the file with these attributes differs from the held one. */
  abstract Change compare(FileStat now) throws IOException;

  /** Throws unless a {@link Reader} that has found this has read the snapshot's bytes. */
  abstract void verify(Digest read) throws IOException;

  void read(ByteBuffer into, long offset) throws IOException {
    if (use(open -> open.read(into, offset)).hasRemaining()) {
      throw overwritten();
    }
  }

  /** Opens the file by its name if there is no descriptor. */
  final <T> T use(Use<T> use) throws IOException {
    closing.readLock().lock();
    try {
      return use.of(opened());
    } finally {
      closing.readLock().unlock();
    }
  }

  private synchronized SavedFile opened() throws IOException {
    if (!isOpen()) {
      try {
        file = file.reopened(root);
      } catch (SystemCallException e) {
        HeldTree.requireRace(root, name(), e);
        throw gone();
      }
      if (!isSameInode(AtSyscalls.stat(file.descriptor(), ""))) {
        file = file.closed();
        throw gone();
      }
    }
    return file;
  }

  private synchronized FileChangedException gone() {
    return hasGivenWay
        ? FileChangedException.gaveWay(name())
        : new FileChangedException(name(), "was removed before it was saved");
  }

  final synchronized boolean isOpen() {
    return file.descriptor() >= 0;
  }

  /** Whether the file takes memory only because it is open. */
  final synchronized boolean isRemoved() {
    try {
      return isOpen() && AtSyscalls.stat(file.descriptor(), "").links() == 0;
    } catch (SystemCallException e) {
      return false; // its reader reports that
    }
  }

  final void giveWay() {
    synchronized (this) {
      hasGivenWay = true;
    }
    close();
  }

  final boolean isSameInode(FileStat other) {
    return other.type() == stat().type() && FileIdentity.of(other).equals(FileIdentity.of(stat()));
  }

  final FileChangedException overwritten() {
    return new FileChangedException(name(), "was overwritten while it was saved");
  }

  final FileStat stat() {
    return status().stat();
  }

  public final String name() {
    return described.name();
  }

  public final long size() {
    return stat().isFile() ? stat().size() : 0;
  }

  /** The host that stores the file; empty if that is not known. */
  public final String home() {
    return home;
  }

  final void setHome(String host) {
    home = host;
  }

  /** Without segments: the digest has them. */
  final ArchivedFile described() {
    return described.withContents(size(), List.of(), stat().modified());
  }

  public final Reader reader() {
    return new Reader();
  }

  /** Reads each byte of the file once. The bytes count only once {@link #finish} has returned. */
  public final class Reader {
    private final Digest.Builder seen = new Digest.Builder();

    private Reader() {}

    /**
     * Whether ranges must be read in their order. A file that is changing may count its records at
     * its start, and then has them all if that count is read first.
     */
    public boolean needsOrder() {
      return HeldFile.this instanceof TornFile;
    }

    /** Fills the buffer, which must not reach beyond {@link #size}. For many threads at once. */
    public void fill(ByteBuffer into, long offset) throws IOException {
      try {
        add(into, offset);
      } catch (SystemCallException e) {
        throw TreeSnapshot.unreadable(root, name(), e);
      }
    }

    private void add(ByteBuffer into, long offset) throws IOException {
      ByteBuffer filled = into.slice();
      read(into, offset);
      seen.add(filled, offset);
    }

    private void addRange(long from, long to) throws IOException {
      ByteBuffer buffer = BUFFER.get();
      for (long at = from; at < to; at += buffer.capacity()) {
        add(buffer.clear().limit((int) Math.min(buffer.capacity(), to - at)), at);
      }
    }

    boolean isAtEnd() {
      return seen.missing(size()).bytes() == 0;
    }

    Digest readRest() throws IOException {
      ExtentSet left = seen.missing(size());
      for (long at = left.nextMember(0); at >= 0; at = left.nextMember(left.nextGap(at))) {
        ParallelRanges.forEach(at, left.nextGap(at), ParallelRanges.BYTES, this::addRange);
      }
      return seen.build(stat().allocatedBytes());
    }

    /**
     * Reads what is left.
     *
     * @throws FileChangedException if the bytes were not those of the snapshot
     */
    public void finish() throws IOException {
      try {
        verify(readRest());
      } catch (SystemCallException e) {
        throw TreeSnapshot.unreadable(root, name(), e);
      }
    }
  }

  /** Frees the memory of a file that has been removed. A later read opens the file again. */
  @Override
  public void close() {
    closing.writeLock().lock();
    try {
      synchronized (this) {
        file = file.closed();
      }
    } finally {
      closing.writeLock().unlock();
    }
  }
}
