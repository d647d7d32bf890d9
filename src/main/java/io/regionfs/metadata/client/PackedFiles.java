package io.regionfs.metadata.client;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.client.CachedInode.Place;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/**
 * Finds the sealed files of {@link PackedPage}s by number and by name. Each file has the <i>era</i>
 * in which it was granted: the number of a {@link GrantedInodes}. In a later era it is
 * <i>lapsed</i>, and answers nothing. But one short call can renew the leases of its whole page, so
 * an election makes no host list a data set again.
 *
 * <p>A page stays until its last file is dropped, or until it is the oldest and room is needed.
 * Safe for use by many threads. The monitor comes after the locks of {@link GrantedInodes}.
 */
final class PackedFiles {
  private static final int BLOCK_FILES = 32;
  private static final int BLOCK_BYTES = 12 * BLOCK_FILES + 150;

  /** A file, and where it is packed. */
  record Packed(PackedPage page, int index, int era) {}

  /** The files with adjacent numbers. */
  private static final class Block {
    final @Nullable KeptPage[] pages = new KeptPage[BLOCK_FILES];
    final int[] indexes = new int[BLOCK_FILES];
    final int[] eras = new int[BLOCK_FILES];
    int files;
  }

  private static final class KeptPage {
    final PackedPage page;
    int files;
    boolean renewing;

    KeptPage(PackedPage page) {
      this.page = page;
    }
  }

  private final long mostBytes;

  // These two change under the monitor. So a question about another kind of file takes no lock.
  private final Map<Long, Block> blocks = new ConcurrentHashMap<>();
  private final Map<InodeId, List<PackedPage>> byDirectory = new ConcurrentHashMap<>();

  @GuardedBy("this")
  private final IdentityHashMap<PackedPage, KeptPage> kept = new IdentityHashMap<>();

  @GuardedBy("this")
  private final Set<KeptPage> oldestFirst = new LinkedHashSet<>();

  @GuardedBy("this")
  private long bytes;

  @GuardedBy("this")
  private long files;

  PackedFiles(long mostBytes) {
    this.mostBytes = mostBytes;
  }

  synchronized long size() {
    return files;
  }

  synchronized boolean isCrowded() {
    return bytes > mostBytes / 4 * 3;
  }

  @Nullable Packed find(long inode) {
    Block block = blocks.get(inode / BLOCK_FILES);
    if (block == null) {
      return null;
    }
    int at = slotOf(inode);
    synchronized (this) {
      KeptPage in = block.pages[at];
      return in == null ? null : new Packed(in.page, block.indexes[at], block.eras[at]);
    }
  }

  /** The file that was listed under this name last. */
  @SuppressWarnings("ReferenceEquality") // pages with equal entries may have other attributes
  @Nullable Packed find(Place place) {
    for (PackedPage page : byDirectory.getOrDefault(place.directory(), List.of())) {
      int index = page.find(place.name());
      Packed file = index == PackedPage.ABSENT ? null : find(page.inode(index));
      if (file != null && file.page == page) {
        return file;
      }
    }
    return null;
  }

  synchronized void put(PackedPage page, int index, int era) {
    long inode = page.inode(index);
    remove(inode);
    KeptPage in = kept.computeIfAbsent(page, KeptPage::new);
    if (in.files++ == 0) {
      oldestFirst.add(in);
      byDirectory
          .computeIfAbsent(page.directory(), key -> new CopyOnWriteArrayList<>())
          .add(0, page);
      bytes += page.heapBytes();
    }
    Block block = blocks.computeIfAbsent(inode / BLOCK_FILES, key -> new Block());
    bytes += block.files++ == 0 ? BLOCK_BYTES : 0;
    files++;
    block.pages[slotOf(inode)] = in;
    block.indexes[slotOf(inode)] = index;
    block.eras[slotOf(inode)] = era;
    while (bytes > mostBytes && oldestFirst.size() > 1) {
      removeBefore(oldestFirst.iterator().next().page, Integer.MAX_VALUE);
    }
  }

  void remove(long inode) {
    Block block = blocks.get(inode / BLOCK_FILES);
    if (block != null) {
      remove(inode, block);
    }
  }

  @SuppressWarnings("ReferenceEquality") // as above
  private synchronized void remove(long inode, Block block) {
    KeptPage in = block.pages[slotOf(inode)];
    if (in == null) {
      return;
    }
    block.pages[slotOf(inode)] = null;
    files--;
    if (--block.files == 0) {
      blocks.remove(inode / BLOCK_FILES);
      bytes -= BLOCK_BYTES;
    }
    if (--in.files == 0) {
      kept.remove(in.page);
      oldestFirst.remove(in);
      bytes -= in.page.heapBytes();
      byDirectory.computeIfPresent(
          in.page.directory(),
          (key, pages) ->
              pages.removeIf(page -> page == in.page) && pages.isEmpty() ? null : pages);
    }
  }

  /** Drops the files of the page that are lapsed in this era. */
  @SuppressWarnings("ReferenceEquality") // as above
  synchronized void removeBefore(PackedPage page, int era) {
    for (int i = 0; i < page.size(); i++) {
      Packed file = find(page.inode(i));
      if (file != null && file.page == page && file.era < era) {
        remove(page.inode(i));
      }
    }
  }

  /** Marks the page while a thread asks for its leases. Returns false if that changes nothing. */
  @CanIgnoreReturnValue
  synchronized boolean setRenewing(PackedPage page, boolean renewing) {
    KeptPage in = kept.get(page);
    if (in == null || in.renewing == renewing) {
      return false;
    }
    in.renewing = renewing;
    return true;
  }

  private static int slotOf(long inode) {
    return (int) inode & (BLOCK_FILES - 1);
  }
}
