package io.regionfs.caching.copies;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The open sealed files that the kernel reads into its page cache. The kernel would reclaim a
 * mapping's pages to keep their cached copy, and so read them again in each pass. Therefore pieces
 * give way to these pages. Guarded by the monitor of {@link CopyTable}.
 */
final class PagedFiles {
  private static final class Paged {
    long bytes;

    /** The pieces that the kernel has read whole. */
    final BitSet doubled = new BitSet();
  }

  private final Function<InodeId, @Nullable CachedCopy> copies;
  private final Map<InodeId, Paged> files = new LinkedHashMap<>();
  private long fileBytes;
  private long pagedBytes;

  PagedFiles(Function<InodeId, @Nullable CachedCopy> copies) {
    this.copies = copies;
  }

  /** The kernel has got a range. Returns whether that completes a piece. */
  boolean onPaged(Attributes file, long offset, int length) {
    fileBytes += files.containsKey(file.inode()) ? 0 : file.size();
    Paged paged = files.computeIfAbsent(file.inode(), inode -> new Paged());
    long more = Math.min(length, file.size() - paged.bytes);
    paged.bytes += more;
    pagedBytes += more;
    boolean completes = false;
    for (long at = offset, end; at < offset + length; at = end) {
      int index = CachedCopy.pieceAt(at);
      end = Math.min(offset + length, CachedCopy.startOf(index + 1));
      CachedPiece piece = find(file.inode(), index);
      if (piece != null && piece.countPaged((int) (end - at))) {
        paged.doubled.set(index);
        completes = true;
      }
    }
    return completes;
  }

  void onClosed(Attributes file) {
    Paged paged = files.remove(file.inode());
    if (paged != null) {
      fileBytes -= file.size();
      pagedBytes -= paged.bytes;
    }
  }

  /** How much of this memory the pages need. None if the files do not fit even once. */
  long neededOf(long roomBytes) {
    return fileBytes <= roomBytes ? pagedBytes : 0;
  }

  /**
   * The piece that goes for the pages of a file; null if none does.
   *
   * @param eldest the first in the order of eviction. It stays if the program is still to read it.
   */
  @Nullable CachedPiece victim(CachedPiece eldest, CachedCopy reading) {
    boolean expected =
        files.containsKey(eldest.copy.inode())
            || (reading.ticket() != 0 && eldest.copy.ticket() == reading.ticket());
    return expected || eldest.isKeptForCluster() ? takeDoubled() : eldest;
  }

  private @Nullable CachedPiece takeDoubled() {
    for (Map.Entry<InodeId, Paged> file : files.entrySet()) {
      BitSet doubled = file.getValue().doubled;
      for (int index = doubled.nextSetBit(0); index >= 0; index = doubled.nextSetBit(index)) {
        doubled.clear(index);
        CachedPiece piece = find(file.getKey(), index);
        if (piece != null && !piece.isKeptForCluster()) {
          return piece;
        }
      }
    }
    return null;
  }

  private @Nullable CachedPiece find(InodeId file, int index) {
    CachedCopy copy = copies.apply(file);
    return copy == null || !copy.has(index) ? null : copy.piece(index);
  }
}
