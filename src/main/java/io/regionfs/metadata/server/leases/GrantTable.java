package io.regionfs.metadata.server.leases;

import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The table of leases: pairs of an inode and a holder's number. It takes about 24 bytes a pair and
 * no objects. The table is split by inode into parts, so that none takes long to grow. A part uses
 * open addressing with linear probing. {@link RangeLeases} are beside the pairs, and are never
 * evicted.
 */
final class GrantTable {
  private static final int PARTS = 64;
  private static final int FIRST_SLOTS = 64;
  private static final int STRIDE = 0x9E3779B9; // odd, so that it reaches each slot

  private static final int[] NONE = {};

  private final Part[] parts = new Part[PARTS];
  private final RangeLeases ranges;

  /** The number of pairs. */
  private int size;

  private final int most;

  /**
   * @param most the largest number of pairs
   */
  GrantTable(int most) {
    this.most = most;
    this.ranges = new RangeLeases(most / RangeLeases.WEIGHT);
    for (int i = 0; i < PARTS; i++) {
      parts[i] = new Part();
    }
  }

  int size() {
    return size + ranges.size();
  }

  boolean isNearlyFull() {
    return size >= most / 16 * 15;
  }

  /** Whether an eviction has yet to go on. */
  boolean lacksRoom() {
    return size > most / 16 * 14;
  }

  /**
   * The last pairs are for files that programs open, which would cost two commits without a lease.
   */
  boolean hasRoomForListed() {
    return size < most - most / 32;
  }

  /** Adds the inode to the holder's lease on its range. False if there is no room. */
  boolean addToRange(long inode, int holder) {
    return ranges.add(inode, holder);
  }

  /** Adds the pair. False if the table is full. */
  boolean add(long inode, int holder) {
    Part part = part(inode);
    int slot = part.find(inode, holder);
    if (slot >= 0) {
      return true;
    }
    if (size >= most) {
      return false;
    }
    part.put(~slot, inode, holder);
    size++;
    return true;
  }

  boolean contains(long inode, int holder) {
    return part(inode).find(inode, holder) >= 0;
  }

  /** Removes the pair. False if it was absent. */
  boolean remove(long inode, int holder) {
    Part part = part(inode);
    int slot = part.find(inode, holder);
    if (slot >= 0) {
      part.free(slot);
      part.used--;
      size--;
    }
    return slot >= 0;
  }

  /** Whether anybody but this holder has a lease on the inode. */
  boolean hasOther(long inode, int holder) {
    int[] ofRange = ranges.holders(inode);
    return ofRange.length > 1
        || (ofRange.length == 1 && ofRange[0] != holder)
        || part(inode).hasOther(inode, holder);
  }

  /** The holders of the inode. */
  int[] holders(long inode) {
    return union(part(inode).holders(inode), ranges.holders(inode));
  }

  private static int[] union(int[] some, int[] others) {
    return others.length == 0
        ? some
        : IntStream.concat(IntStream.of(some), IntStream.of(others)).distinct().toArray();
  }

  /** Removes all holders of the inode and returns them. */
  int[] take(long inode) {
    int[] taken = part(inode).take(inode);
    size -= taken.length;
    int[] all = union(taken, ranges.holders(inode));
    ranges.remove(inode);
    return all;
  }

  /**
   * Returns an inode with a lease, to be evicted. Each number starts the search at another place; 0
   * if there is no inode near it.
   */
  long some(int number) {
    // Evicting slot after slot would leave the others so dense that probes take long.
    return parts[Math.floorMod(number, PARTS)].some(number / PARTS * STRIDE);
  }

  /** The leased inodes that match, each once. */
  List<Long> inodes(LongPredicate wanted) {
    Set<Long> found = new LinkedHashSet<>();
    for (Part part : parts) {
      for (int slot = 0, left = part.used; left > 0; slot++) {
        long inode = part.inodes[slot];
        if (inode != 0) {
          left--;
          if (wanted.test(inode)) {
            found.add(inode);
          }
        }
      }
    }
    return Stream.concat(
            found.stream(),
            ranges.inodes().filter(wanted).boxed().filter(inode -> !found.contains(inode)))
        .toList();
  }

  void removeFromRanges(int holder) {
    ranges.removeHolder(holder);
  }

  /** Removes all pairs of the holders that match. */
  void purge(IntPredicate gone) {
    for (Part part : parts) {
      size -= part.purge(gone);
    }
  }

  /**
   * @param leased all {@link #inodes}
   */
  void checkInvariants(List<Long> leased) {
    int found = 0;
    for (long inode : leased) {
      found += part(inode).holders(inode).length;
    }
    assert found == size : "recalls would find " + found + " of " + size + " leases";
  }

  private Part part(long inode) {
    return parts[(int) (mix(inode) >>> 58)];
  }

  private static long mix(long inode) {
    long mixed = inode * 0x9E3779B97F4A7C15L;
    return mixed ^ (mixed >>> 29);
  }

  private static final class Part {
    /**
     * The inodes of the pairs; 0 marks a free slot. The length is a power of two, and at least half
     * of the slots are free.
     */
    private long[] inodes = new long[FIRST_SLOTS];

    private int[] holders = new int[FIRST_SLOTS];

    private int used;

    private static int home(long inode, int slots) {
      return (int) mix(inode) & (slots - 1);
    }

    /**
     * Returns the slot of the pair. If the pair is absent, returns the complement of the slot where
     * it can be put.
     */
    int find(long inode, int holder) {
      int slot = home(inode, inodes.length);
      while (inodes[slot] != 0) {
        if (inodes[slot] == inode && holders[slot] == holder) {
          return slot;
        }
        slot = (slot + 1) & (inodes.length - 1);
      }
      return ~slot;
    }

    void put(int slot, long inode, int holder) {
      inodes[slot] = inode;
      holders[slot] = holder;
      used++;
      if (used * 2 > inodes.length) {
        rebuild(inodes.length * 2, number -> false);
      }
    }

    boolean hasOther(long inode, int holder) {
      int slot = home(inode, inodes.length);
      while (inodes[slot] != 0 && (inodes[slot] != inode || holders[slot] == holder)) {
        slot = (slot + 1) & (inodes.length - 1);
      }
      return inodes[slot] != 0;
    }

    int[] holders(long inode) {
      int[] found = NONE;
      int slot = home(inode, inodes.length);
      while (inodes[slot] != 0) {
        if (inodes[slot] == inode) {
          found = Arrays.copyOf(found, found.length + 1);
          found[found.length - 1] = holders[slot];
        }
        slot = (slot + 1) & (inodes.length - 1);
      }
      return found;
    }

    int[] take(long inode) {
      int[] taken = NONE;
      int slot = home(inode, inodes.length);
      while (inodes[slot] != 0) {
        if (inodes[slot] == inode) {
          taken = Arrays.copyOf(taken, taken.length + 1);
          taken[taken.length - 1] = holders[slot];
          free(slot);
        } else {
          slot = (slot + 1) & (inodes.length - 1);
        }
      }
      used -= taken.length;
      return taken;
    }

    /**
     * Frees a slot. Pairs that linear probing had put behind it move back, so that no later search
     * ends too early.
     */
    private void free(int freed) {
      int mask = inodes.length - 1;
      int hole = freed;
      int slot = (hole + 1) & mask;
      while (inodes[slot] != 0) {
        int distance = (slot - home(inodes[slot], inodes.length)) & mask;
        if (distance >= ((slot - hole) & mask)) {
          inodes[hole] = inodes[slot];
          holders[hole] = holders[slot];
          hole = slot;
        }
        slot = (slot + 1) & mask;
      }
      inodes[hole] = 0;
    }

    long some(int from) {
      for (int i = 0; i < FIRST_SLOTS; i++) {
        long inode = inodes[(from + i) & (inodes.length - 1)];
        if (inode != 0) {
          return inode;
        }
      }
      return 0;
    }

    int purge(IntPredicate gone) {
      int before = used;
      rebuild(inodes.length, gone);
      return before - used;
    }

    private void rebuild(int slots, IntPredicate gone) {
      long[] oldInodes = inodes;
      int[] oldHolders = holders;
      inodes = new long[slots];
      holders = new int[slots];
      used = 0;
      for (int i = 0; i < oldInodes.length; i++) {
        if (oldInodes[i] != 0 && !gone.test(oldHolders[i])) {
          int slot = ~find(oldInodes[i], oldHolders[i]);
          inodes[slot] = oldInodes[i];
          holders[slot] = oldHolders[i];
          used++;
        }
      }
    }
  }
}
