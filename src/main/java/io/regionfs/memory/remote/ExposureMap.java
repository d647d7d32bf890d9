package io.regionfs.memory.remote;

import io.regionfs.memory.Region;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The parts of one region that its home has exposed to this host, sorted by offset, without
 * overlaps. Immutable: every change makes a new map. It is a treap, so the maps share most of their
 * nodes.
 */
final class ExposureMap {
  static final ExposureMap EMPTY = new ExposureMap(null);

  /** No key reaches across a multiple of this. */
  private static final long KEY_SPAN_BYTES = 64L << 20;

  private record Node(@Nullable Node left, Entry entry, @Nullable Node right) {

    long priority() {
      long mixed = (entry.offset + 1) * 0x9e3779b97f4a7c15L;
      return (mixed ^ (mixed >>> 32)) * 0x9e3779b97f4a7c15L;
    }
  }

  private final @Nullable Node root;

  private ExposureMap(@Nullable Node root) {
    this.root = root;
  }

  /**
   * The bytes [offset, end) of the region, at an address of the home.
   *
   * @param key the remote key, which several entries may share
   */
  record Entry(long offset, long end, long address, int key, boolean writable) {
    long addressOf(long position) {
      return address + (position - offset);
    }

    private Entry from(long start) {
      return start <= offset ? this : new Entry(start, end, addressOf(start), key, writable);
    }

    Entry to(long stop) {
      return stop >= end ? this : new Entry(offset, stop, address, key, writable);
    }
  }

  /** The first entry that ends after a position. */
  @Nullable Entry next(long position) {
    Entry found = null;
    for (Node at = root; at != null; ) {
      if (at.entry.end <= position) {
        at = at.right;
      } else if (at.entry.offset <= position) {
        return at.entry;
      } else {
        found = at.entry;
        at = at.left;
      }
    }
    return found;
  }

  /** The entry of a position that the map covers. */
  Entry at(long position) {
    return Objects.requireNonNull(next(position));
  }

  /** Whether the whole range is exposed, for writing if {@code write} is set. */
  boolean covers(long from, long to, boolean write) {
    for (long at = from; at < to; ) {
      Entry entry = next(at);
      if (entry == null || entry.offset > at || (write && !entry.writable)) {
        return false;
      }
      at = entry.end;
    }
    return true;
  }

  /** Returns a map with one more entry, which replaces whatever it overlaps. */
  ExposureMap with(Entry added) {
    Node before = join(below(root, added.offset), new Node(null, added, null));
    return new ExposureMap(join(before, above(root, added.end)));
  }

  /** The same for all that another map has below an offset. */
  ExposureMap withAll(ExposureMap other, long end) {
    ExposureMap result = this;
    for (Entry entry = other.next(0);
        entry != null && entry.offset < end;
        entry = other.next(entry.end)) {
      result = result.with(entry.to(end));
    }
    return result;
  }

  /**
   * Returns a map without the keys that may touch a range, because a home closes a key as a whole.
   */
  ExposureMap without(long from, long to) {
    long last = (Math.min(to, Region.MAX_SIZE) - 1) | (KEY_SPAN_BYTES - 1);
    return cleared(from & -KEY_SPAN_BYTES, last + 1);
  }

  /** Returns a map that contains nothing in this range, and is otherwise the same. */
  ExposureMap cleared(long from, long to) {
    Entry first = from < to ? next(from) : null;
    return first == null || first.offset >= to
        ? this
        : new ExposureMap(join(below(root, from), above(root, to)));
  }

  private static @Nullable Node below(@Nullable Node tree, long offset) {
    if (tree == null) {
      return null;
    }
    return tree.entry.offset >= offset
        ? below(tree.left, offset)
        : new Node(tree.left, tree.entry.to(offset), below(tree.right, offset));
  }

  private static @Nullable Node above(@Nullable Node tree, long offset) {
    if (tree == null) {
      return null;
    }
    if (tree.entry.end <= offset) {
      return above(tree.right, offset);
    }
    return tree.entry.offset >= offset
        ? new Node(above(tree.left, offset), tree.entry, tree.right)
        : join(new Node(null, tree.entry.from(offset), null), tree.right);
  }

  private static @Nullable Node join(@Nullable Node low, @Nullable Node high) {
    if (low == null || high == null) {
      return low == null ? high : low;
    }
    return low.priority() > high.priority()
        ? new Node(low.left, low.entry, join(low.right, high))
        : new Node(join(low, high.left), high.entry, high.right);
  }
}
