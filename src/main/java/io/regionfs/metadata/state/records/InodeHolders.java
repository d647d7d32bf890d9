package io.regionfs.metadata.state.records;

import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.LongStream;

/**
 * The node that holds each delegated inode. A node numbers its new files consecutively, so pages of
 * 64 numbers take a few bytes for an inode, where entries of maps would take over a hundred.
 */
final class InodeHolders {
  private static final int PAGE_BITS = 6;
  private static final int PAGE_SIZE = 1 << PAGE_BITS;

  /** No page is empty. */
  private final Map<Long, int[]> pages = new HashMap<>();

  /** The pages in which each node holds something. */
  private final Map<Integer, TreeSet<Long>> pagesByNode = new HashMap<>();

  boolean isEmpty() {
    return pages.isEmpty();
  }

  private static int slot(long inode) {
    return (int) inode & (PAGE_SIZE - 1);
  }

  /** 0: none. */
  int holder(long inode) {
    int[] page = pages.isEmpty() ? null : pages.get(inode >>> PAGE_BITS);
    return page == null ? 0 : page[slot(inode)];
  }

  void put(long inode, int node) {
    remove(inode);
    pages.computeIfAbsent(inode >>> PAGE_BITS, key -> new int[PAGE_SIZE])[slot(inode)] = node;
    pagesByNode.computeIfAbsent(node, key -> new TreeSet<>()).add(inode >>> PAGE_BITS);
  }

  void remove(long inode) {
    long number = inode >>> PAGE_BITS;
    int[] page = pages.isEmpty() ? null : pages.get(number);
    if (page == null || page[slot(inode)] == 0) {
      return;
    }
    int node = page[slot(inode)];
    page[slot(inode)] = 0;
    for (int other : page) {
      if (other == node) {
        return;
      }
    }
    pagesByNode.computeIfPresent(
        node, (key, own) -> own.remove(number) && own.isEmpty() ? null : own);
    if (Arrays.stream(page).allMatch(other -> other == 0)) {
      pages.remove(number);
    }
  }

  /** The nodes that hold something, in no order. */
  int[] nodes() {
    return pagesByNode.keySet().stream().mapToInt(Integer::intValue).toArray();
  }

  /** What a node holds, in ascending order. */
  LongStream of(int node) {
    TreeSet<Long> own = pagesByNode.get(node);
    return own == null ? LongStream.empty() : own.stream().flatMapToLong(page -> in(page, node));
  }

  private LongStream in(long number, int node) {
    int[] page = pages.get(number);
    long first = number << PAGE_BITS;
    return page == null
        ? LongStream.empty()
        : LongStream.range(first, first + PAGE_SIZE).filter(inode -> page[slot(inode)] == node);
  }
}
