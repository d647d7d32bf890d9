package io.regionfs.fs.pages;

import io.regionfs.memory.PageDigest;
import java.util.Arrays;
import java.util.Iterator;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;

/**
 * The digests of the pages that the kernel has read while nobody here could change them, by page
 * number. They stand in for twins when outdated pages are looked for. Not for several threads.
 */
final class ReadPages {
  private static final int GROUP_PAGES = 64;
  private static final int GROUP_HEAP_BYTES = 640;

  private final TreeMap<Long, Group> groups = new TreeMap<>();
  private final AtomicInteger room;

  private static final class Group {
    final long[] digests = new long[GROUP_PAGES];

    /** When the kernel has last got one of the pages. */
    long givenAt;
  }

  /** The groups that all files of a node may have: a sixteenth of the heap, up to 256 MiB. */
  static AtomicInteger newRoom() {
    return new AtomicInteger(
        (int) (Math.min(256 << 20, Runtime.getRuntime().maxMemory() / 16) / GROUP_HEAP_BYTES));
  }

  ReadPages(AtomicInteger room) {
    this.room = room;
  }

  /** {@link PageDigest#NONE} if the page has none. */
  long digest(long page) {
    Group group = groups.get(page / GROUP_PAGES);
    return group == null ? PageDigest.NONE : group.digests[(int) (page % GROUP_PAGES)];
  }

  /** The first page of each group. */
  LongStream groupStarts() {
    return groups.keySet().stream().mapToLong(number -> number * GROUP_PAGES);
  }

  /** The pages that have a digest. */
  LongStream pages() {
    return groupStarts()
        .flatMap(first -> LongStream.range(first, first + GROUP_PAGES))
        .filter(page -> digest(page) != PageDigest.NONE);
  }

  /** Replaces the digests of neighbouring pages. Returns whether all of them have one now. */
  boolean put(long first, long[] digests, long givenAt) {
    boolean complete = true;
    Group group = null;
    for (int i = 0; i < digests.length; i++) {
      long page = first + i;
      if (i == 0 || page % GROUP_PAGES == 0) {
        boolean wanted = digests[i] != PageDigest.NONE;
        group =
            groups.computeIfAbsent(
                page / GROUP_PAGES, number -> wanted && tryTakeRoom() ? new Group() : null);
      }
      if (group != null) {
        group.digests[(int) (page % GROUP_PAGES)] = digests[i];
        group.givenAt = Math.max(group.givenAt, givenAt);
      }
      complete &= group != null && digests[i] != PageDigest.NONE;
    }
    return complete;
  }

  private boolean tryTakeRoom() {
    return room.getAndUpdate(left -> Math.max(0, left - 1)) > 0;
  }

  /** As {@link Twins#forget}. A digest stays if a neighbour was given later, which does no harm. */
  void forget(long first, long end, long before) {
    if (first >= end || groups.isEmpty()) {
      return;
    }
    Iterator<Map.Entry<Long, Group>> entries =
        groups.subMap(first / GROUP_PAGES, (end - 1) / GROUP_PAGES + 1).entrySet().iterator();
    while (entries.hasNext()) {
      Map.Entry<Long, Group> entry = entries.next();
      long start = entry.getKey() * GROUP_PAGES;
      int from = (int) Math.max(0, first - start);
      int to = (int) Math.min(GROUP_PAGES, end - start);
      if (entry.getValue().givenAt >= before) {
        continue;
      }
      if (to - from == GROUP_PAGES) {
        entries.remove();
        room.incrementAndGet();
      } else {
        Arrays.fill(entry.getValue().digests, from, to, PageDigest.NONE);
      }
    }
  }
}
