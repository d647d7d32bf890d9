package io.regionfs.archive.snapshot;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.archive.ArchivedFile;
import io.regionfs.archive.FileChangedException;
import io.regionfs.archive.FileIdentity;
import io.regionfs.archive.SavedFile;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.SystemCallException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * A file of a {@link TreeSnapshot}. A descriptor outlasts renames and removals, but freezes no
 * bytes. So a subclass proves that the bytes which were read are those of the snapshot. For one
 * thread at a time, except for the methods that lock the descriptor.
 */
public abstract sealed class HeldFile implements AutoCloseable
    permits SampledFile, TornFile, VersionedFile {
  private static final ThreadLocal<ByteBuffer> BUFFER =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(1 << 20));

  final int root;
  private final ArchivedFile described;

  @GuardedBy("this")
  private SavedFile file;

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
  final synchronized <T> T use(Use<T> use) throws IOException {
    if (!isOpen()) {
      try {
        file = file.reopened(root);
      } catch (SystemCallException e) {
        HeldTree.requireRace(name(), e);
        throw gone();
      }
      if (!isSameInode(FilesAt.stat(file.descriptor(), ""))) {
        close();
        throw gone();
      }
    }
    return use.of(file);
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
      return isOpen() && FilesAt.stat(file.descriptor(), "").links() == 0;
    } catch (SystemCallException e) {
      return false; // its reader reports that
    }
  }

  final synchronized void giveWay() {
    hasGivenWay = true;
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

  /** Reads the file from its start. The bytes count only once {@link #finish} has returned. */
  public final class Reader {
    private final Digest.Builder seen = new Digest.Builder();

    private Reader() {}

    /** Fills the buffer, which must not reach beyond {@link #size}. */
    public void fill(ByteBuffer into) throws IOException {
      try {
        add(into);
      } catch (SystemCallException e) {
        throw TreeSnapshot.unreadable(name(), e);
      }
    }

    private void add(ByteBuffer into) throws IOException {
      ByteBuffer filled = into.slice();
      read(into, seen.size());
      seen.add(filled);
    }

    boolean isAtEnd() {
      return seen.size() == size();
    }

    Digest readRest() throws IOException {
      while (seen.size() < size()) {
        ByteBuffer buffer = BUFFER.get();
        add(buffer.clear().limit((int) Math.min(buffer.capacity(), size() - seen.size())));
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
        throw TreeSnapshot.unreadable(name(), e);
      }
    }
  }

  /** Frees the memory of a file that has been removed. A later read opens the file again. */
  @Override
  public synchronized void close() {
    file = file.closed();
  }
}
