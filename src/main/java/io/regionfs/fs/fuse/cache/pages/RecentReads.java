package io.regionfs.fs.fuse.cache.pages;

import java.util.ArrayList;
import java.util.List;

/**
 * The READs of a file's pages since its last write through the pages. The kernel unlocks a page
 * before it sends the WRITE. If the page is dropped then, another thread can fill it with the old
 * bytes. A part of {@link KernelFile}, whose monitor guards it.
 */
final class RecentReads {
  private static final int MOST = 32;

  private final List<PageRequest> recent = new ArrayList<>(0);
  private final List<PageRequest> running = new ArrayList<>(0);
  private boolean incomplete;

  void onBegun(PageRequest read) {
    running.add(read);
    if (recent.size() == MOST) {
      recent.remove(0);
      incomplete = true;
    }
    recent.add(read);
  }

  void onEnded(PageRequest read) {
    running.remove(read);
  }

  /** Whether another thread may have read a page of this range. */
  boolean mayOverlap(long from, long to, int thread) {
    for (PageRequest read : recent) {
      if (read.overlaps(from, to) && (thread == 0 || read.thread() != thread)) {
        return true;
      }
    }
    return incomplete;
  }

  /** Whether a READ shows that this request does not hold the page with this byte. */
  boolean isReadDuring(long request, long offset) {
    return running.stream().anyMatch(read -> read.overlaps(offset, offset + 1))
        || recent.stream()
            .anyMatch(read -> read.request() > request && read.overlaps(offset, offset + 1));
  }

  void clear() {
    recent.clear();
    incomplete = false;
  }
}
