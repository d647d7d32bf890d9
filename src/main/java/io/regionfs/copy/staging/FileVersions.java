package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.Checksum;
import io.regionfs.copy.archive.DeepPath;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Reads the versions of files below a directory. A digest covers the contents, the mode, the owner
 * and the extended attributes. Times alone would not do, because a store into a mapping changes
 * none. The upper half of a directory's digest covers only its rights. For one thread.
 */
final class FileVersions implements AutoCloseable {
  private static final int BLOCK = 4096;
  private static final int BUFFER = 1 << 20;
  private static final long RIGHTS = -1L << Integer.SIZE;
  private static final byte[] ZEROS = new byte[BLOCK];

  private final int top;
  private final AtomicLong progress;
  private final long buffer;
  private final byte[] block = new byte[BLOCK];
  private Checksum checksum = new Checksum();

  FileVersions(String directory, AtomicLong progress) throws SystemCallException {
    this.top = AtSyscalls.openDirectory(RawNames.of(directory));
    this.progress = progress;
    this.buffer = RawMemory.allocate(BUFFER);
  }

  boolean exists(String name) {
    try {
      return DeepPath.call(
          top, name, (parent, path) -> AtSyscalls.statIfThere(parent, path) != null);
    } catch (SystemCallException e) {
      return false; // it counts as changed
    }
  }

  /** Empty if the file cannot be read. */
  Optional<StagedInput.Version> of(String name) {
    try (DeepPath at = DeepPath.of(top, name)) {
      FileStat stat = AtSyscalls.stat(at.directory(), at.path());
      return Optional.of(
          new StagedInput.Version(stat.modifiedNanos(), digest(at.directory(), at.path(), stat)));
    } catch (SystemCallException e) {
      return Optional.empty(); // it counts as changed, and its copy fails with the reason
    }
  }

  /** The time of a directory does not count: it changes with the entries. */
  boolean isUnchanged(String name, StagedInput.Version version) {
    try (DeepPath at = DeepPath.of(top, name)) {
      FileStat stat = AtSyscalls.stat(at.directory(), at.path());
      return (stat.isDirectory() || stat.modifiedNanos() == version.modified())
          && digest(at.directory(), at.path(), stat) == version.digest();
    } catch (SystemCallException e) {
      return false; // its copy fails with the reason
    }
  }

  private long digest(int directory, String name, FileStat stat) throws SystemCallException {
    checksum = new Checksum();
    progress.incrementAndGet();
    add(stat.mode());
    add(stat.uid());
    add(stat.gid());
    if (stat.type() == FileStat.SYMLINK) {
      add(AtSyscalls.readLink(directory, name).getBytes(StandardCharsets.ISO_8859_1));
    } else {
      addAttributes(directory, name);
    }
    if (stat.isFile()) {
      add(stat.size());
      addContents(directory, name, stat);
    }
    return stat.isDirectory()
        ? (rights(directory, name) & RIGHTS) | (checksum.value() & ~RIGHTS)
        : checksum.value();
  }

  /** Whether a directory has the mode, the owner and the ACLs of this version. */
  static boolean hasRightsOf(int directory, String path, StagedInput.Version version)
      throws SystemCallException {
    return ((rights(directory, path) ^ version.digest()) & RIGHTS) == 0;
  }

  private static long rights(int directory, String name) throws SystemCallException {
    FileStat stat = AtSyscalls.stat(directory, name);
    Checksum sum = new Checksum();
    sum.add(
        ByteBuffer.allocate(3 * Integer.BYTES)
            .putInt(stat.mode())
            .putInt(stat.uid())
            .putInt(stat.gid())
            .flip());
    for (String kind : List.of(PosixAcl.ACCESS, PosixAcl.DEFAULT)) {
      byte[] acl = AtSyscalls.xattr(directory, name, kind);
      sum.add(ByteBuffer.wrap(acl == null ? new byte[1] : acl));
    }
    return sum.value();
  }

  private void addAttributes(int directory, String name) throws SystemCallException {
    for (String attribute : AtSyscalls.xattrNames(directory, name).stream().sorted().toList()) {
      byte[] value =
          attribute.startsWith("user.regionfs.")
              ? null
              : AtSyscalls.xattr(directory, name, attribute);
      if (value != null) {
        add(attribute.getBytes(StandardCharsets.ISO_8859_1));
        add(value);
      }
    }
  }

  /** Blocks of zeros add nothing, so it does not matter which of them are holes. */
  private void addContents(int directory, String name, FileStat stat) throws SystemCallException {
    int file = AtSyscalls.open(directory, name, LibC.O_RDONLY | AtSyscalls.O_NOFOLLOW, 0);
    try {
      for (long at = 0; at < stat.size(); at = nextData(file, at + BUFFER, stat.size())) {
        int bytes = (int) Math.min(BUFFER, stat.size() - at);
        read(file, at, bytes);
        for (int offset = 0; offset < bytes; offset += BLOCK) {
          int length = Math.min(BLOCK, bytes - offset);
          RawMemory.get(buffer + offset, block, 0, length);
          if (!Arrays.equals(block, 0, length, ZEROS, 0, length)) {
            add(at + offset);
            checksum.add(ByteBuffer.wrap(block, 0, length));
          }
        }
        progress.addAndGet(bytes);
      }
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  /** The start of the first block with data from this position on, or the size. */
  private static long nextData(int file, long from, long size) throws SystemCallException {
    if (from >= size) {
      return size;
    }
    long data = LibC.INSTANCE.lseek(file, from, LibC.SEEK_DATA);
    if (data < 0 && LibC.errno() != Errno.ENXIO.code()) {
      throw AtSyscalls.failure();
    }
    return data < 0 ? size : data / BLOCK * BLOCK;
  }

  private void read(int file, long at, int bytes) throws SystemCallException {
    for (long done = 0; done < bytes; ) {
      long count = LibC.INSTANCE.pread(file, buffer + done, bytes - done, at + done);
      if (count < 0) {
        throw AtSyscalls.failure();
      }
      if (count == 0) {
        add(done); // the file has shrunk, so its digest must differ
        RawMemory.fill(buffer + done, bytes - done, (byte) 0);
        return;
      }
      done += count;
    }
  }

  private void add(long number) {
    add(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
  }

  private void add(byte[] bytes) {
    checksum.add(ByteBuffer.wrap(bytes));
  }

  @Override
  public void close() {
    RawMemory.free(buffer);
    LibC.INSTANCE.close(top);
  }
}
