package io.regionfs.memory.store.files;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.LibC;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The mappings through which the pieces of one file are filled. A write would lock the whole file,
 * and make no huge page. Each mmap and munmap waits for all threads of the process that are
 * populating pages. So the whole pieces of a chunk share one mapping while their fills overlap in
 * time. Safe for use by many threads.
 */
public final class FillMappings {
  private static final LibC C = LibC.INSTANCE;

  private final boolean makesHugePages;

  /** By their offsets. */
  @GuardedBy("this")
  private final Map<Long, Mapping> chunks = new HashMap<>(0);

  FillMappings(boolean makesHugePages) {
    this.makesHugePages = makesHugePages;
  }

  private static final class Mapping {
    final long offset;
    final long bytes;
    final long address;
    int users;

    Mapping(long offset, long bytes, long address) {
      this.offset = offset;
      this.bytes = bytes;
      this.address = address;
    }
  }

  /** A mapped piece, all of which has memory. To be closed once. */
  public final class Piece implements AutoCloseable {
    private final Mapping mapping;
    private final long offset;

    private Piece(Mapping mapping, long offset) {
      this.mapping = mapping;
      this.offset = offset;
    }

    public long address() {
      return mapping.address + offset - mapping.offset;
    }

    @Override
    public void close() {
      if (isLastUser(mapping)) {
        C.munmap(mapping.address, mapping.bytes);
      }
    }
  }

  /**
   * Gives memory to a hole within the file, and maps it. Returns null if that fails, as before
   * Linux 5.14; the range may have some memory then.
   */
  public @Nullable Piece map(int fd, long offset, int bytes) {
    Mapping mapping = use(fd, offset, bytes);
    if (mapping == null) {
      return null;
    }
    Piece piece = new Piece(mapping, offset);
    if (C.madvise(piece.address(), bytes, LibC.MADV_POPULATE_WRITE) != 0) {
      piece.close();
      return null;
    }
    return piece;
  }

  /** A shorter piece gets a mapping of its own, because the advice would give it a huge page. */
  private synchronized @Nullable Mapping use(int fd, long offset, int bytes) {
    Mapping mapping;
    if (bytes == TmpfsPages.HUGE_BYTES && offset % bytes == 0) {
      mapping =
          chunks.computeIfAbsent(
              offset & -TmpfsPages.CHUNK_BYTES,
              start -> newMapping(fd, start, TmpfsPages.CHUNK_BYTES, makesHugePages));
    } else {
      mapping = newMapping(fd, offset, bytes, false);
    }
    if (mapping != null) {
      mapping.users++;
    }
    return mapping;
  }

  private static @Nullable Mapping newMapping(int fd, long offset, long bytes, boolean huge) {
    long address = C.mmap(0, bytes, LibC.PROT_READ | LibC.PROT_WRITE, LibC.MAP_SHARED, fd, offset);
    if (address == -1) {
      return null;
    }
    if (huge) {
      var _ = C.madvise(address, bytes, BackingFiles.MADV_HUGEPAGE);
    }
    return new Mapping(offset, bytes, address);
  }

  private synchronized boolean isLastUser(Mapping mapping) {
    if (--mapping.users > 0) {
      return false;
    }
    chunks.remove(mapping.offset, mapping);
    return true;
  }
}
