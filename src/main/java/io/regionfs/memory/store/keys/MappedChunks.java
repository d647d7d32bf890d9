package io.regionfs.memory.store.keys;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.memory.AddressSpace;
import io.regionfs.memory.store.files.BackingFiles;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.concurrent.ConcurrentMap;

/**
 * The mapped chunks of all regions. Their number is limited, but chunks in use stay mapped even
 * beyond the limit. Using a mapped chunk takes no lock. Mapping and eviction take the lock of this
 * object. Eviction uses the clock algorithm, which approximates least recently used.
 */
public final class MappedChunks implements AutoCloseable {
  /** Exposed chunks may be more than the limit, and each new mapping would visit them all. */
  private static final int MOST_SKIPPED = 64;

  private final BackingFiles files;
  private final int limit;

  @GuardedBy("this")
  private final LinkedHashSet<MappedChunk> mapped = new LinkedHashSet<>();

  public MappedChunks(BackingFiles files, int limit) {
    this.files = files;
    this.limit = limit;
  }

  public synchronized int count() {
    return mapped.size();
  }

  /**
   * Returns a chunk of a region, which is mapped and in use until it is released. The caller holds
   * the region's lock, and touches only pages that hold memory.
   *
   * @param pieces the region's mapped chunks by index
   */
  public MappedChunk use(InodeId inode, ConcurrentMap<Integer, MappedChunk> pieces, int index) {
    MappedChunk piece = pieces.get(index);
    return piece != null && piece.tryUse() ? piece : map(inode, pieces, index);
  }

  private MappedChunk map(InodeId inode, ConcurrentMap<Integer, MappedChunk> pieces, int index) {
    List<MappedChunk> victims = new ArrayList<>();
    MappedChunk piece;
    synchronized (this) {
      piece = pieces.get(index);
      if (piece != null && piece.tryUse()) {
        return piece;
      }
      piece = new MappedChunk(pieces, index, mapOrEvict(inode, MappedChunk.start(index)));
      if (!piece.tryUse()) {
        throw new IllegalStateException("a new piece cannot be used");
      }
      evictDownTo(limit - 1, MOST_SKIPPED, victims);
      pieces.put(index, piece);
      mapped.add(piece);
    }
    // Outside the lock, because unmapping a full chunk takes a while.
    victims.forEach(MappedChunk::unmap);
    return piece;
  }

  @GuardedBy("this")
  private long mapOrEvict(InodeId inode, long offset) {
    try {
      return mapChunk(inode, offset);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOMEM) {
        throw e;
      }
      // The kernel allows fewer mappings than configured: unmap half of the chunks, then try once
      // more.
      List<MappedChunk> victims = new ArrayList<>();
      evictDownTo(mapped.size() / 2, Integer.MAX_VALUE, victims);
      victims.forEach(MappedChunk::unmap);
      return mapChunk(inode, offset);
    }
  }

  private long mapChunk(InodeId inode, long offset) {
    if (AddressSpace.spareBytes() < MappedChunk.BYTES) {
      throw new FsException(
          Errno.ENOMEM, "the file's host has no addresses left to map it: raise its ulimit -v");
    }
    return files.map(inode, offset, MappedChunk.BYTES);
  }

  @GuardedBy("this")
  private void evictDownTo(int target, int mostInUse, List<MappedChunk> victims) {
    int inUse = 0;
    // Two rounds, because in the first one all chunks may turn out to be recently used.
    for (int steps = 2 * mapped.size();
        mapped.size() > target && steps > 0 && inUse < mostInUse;
        steps--) {
      Iterator<MappedChunk> first = mapped.iterator();
      MappedChunk piece = first.next();
      first.remove();
      if (!piece.takeRecentMark() && piece.tryRetire()) {
        victims.add(piece);
      } else {
        mapped.add(piece);
        inUse += piece.isInUse() ? 1 : 0;
      }
    }
  }

  /** Unmaps all chunks of a region. None of them may be in use. */
  public void unmapAll(ConcurrentMap<Integer, MappedChunk> pieces) {
    List<MappedChunk> victims = new ArrayList<>(pieces.values());
    synchronized (this) {
      victims.removeIf(piece -> !piece.tryRetire());
      victims.forEach(mapped::remove);
    }
    victims.forEach(MappedChunk::unmap);
  }

  /** Unmaps everything that is not in use. */
  @Override
  public synchronized void close() {
    List<MappedChunk> victims = new ArrayList<>();
    evictDownTo(0, Integer.MAX_VALUE, victims);
    victims.forEach(MappedChunk::unmap);
  }
}
