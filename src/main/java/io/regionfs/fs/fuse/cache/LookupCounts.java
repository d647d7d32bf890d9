package io.regionfs.fs.fuse.cache;

/**
 * How often the kernel has looked up each inode that it knows. It counts each answer with an entry,
 * and says with FORGET how many of them it has dropped. An inode has one slot of 20 bytes, which
 * also has a note for the caller, and at least half of the slots are free. Not safe for use by
 * several threads.
 */
final class LookupCounts {
  private static final int FIRST_SLOTS = 64;
  private static final long SPREAD = 0xC2B2AE3D27D4EB4FL; // an odd number with mixed bits

  /** 0 marks a free slot. */
  private long[] inodes = new long[FIRST_SLOTS];

  private int[] counts = new int[FIRST_SLOTS];
  private long[] notes = new long[FIRST_SLOTS];
  private int used;

  boolean contains(long inode) {
    return inodes[slot(inode)] != 0;
  }

  /** 0 if none was made. */
  long note(long inode) {
    return notes[slot(inode)];
  }

  /** The kernel knows the inode, if only as the root or from an earlier process. */
  void putNote(long inode, long note) {
    add(inode, 0);
    notes[slot(inode)] = note;
  }

  void add(long inode) {
    add(inode, 1);
  }

  private void add(long inode, int lookups) {
    int slot = slot(inode);
    if (inodes[slot] == 0) {
      inodes[slot] = inode;
      used++;
    }
    counts[slot] += lookups;
    if (used > inodes.length / 2) {
      resize(2 * inodes.length);
    }
  }

  void remove(long inode, long lookups) {
    int slot = slot(inode);
    if (inodes[slot] == 0) {
      return;
    }
    if (counts[slot] > lookups) {
      counts[slot] -= (int) lookups;
      return;
    }
    free(slot);
    if (used < inodes.length / 8 && inodes.length > FIRST_SLOTS) {
      resize(inodes.length / 2);
    }
  }

  /** The slot of the inode, or the free one where it belongs. */
  private int slot(long inode) {
    int mask = inodes.length - 1;
    int slot = home(inode);
    while (inodes[slot] != inode && inodes[slot] != 0) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  private int home(long inode) {
    return (int) ((inode * SPREAD) >>> 32) & (inodes.length - 1);
  }

  /** Frees a slot, and moves back what stands behind it because it was taken. */
  private void free(int freed) {
    int mask = inodes.length - 1;
    int hole = freed;
    for (int slot = (hole + 1) & mask; inodes[slot] != 0; slot = (slot + 1) & mask) {
      if (((slot - home(inodes[slot])) & mask) >= ((slot - hole) & mask)) {
        inodes[hole] = inodes[slot];
        counts[hole] = counts[slot];
        notes[hole] = notes[slot];
        hole = slot;
      }
    }
    inodes[hole] = 0;
    counts[hole] = 0;
    notes[hole] = 0;
    used--;
  }

  private void resize(int slots) {
    long[] oldInodes = inodes;
    int[] oldCounts = counts;
    long[] oldNotes = notes;
    inodes = new long[slots];
    counts = new int[slots];
    notes = new long[slots];
    for (int i = 0; i < oldInodes.length; i++) {
      if (oldInodes[i] != 0) {
        int slot = slot(oldInodes[i]);
        inodes[slot] = oldInodes[i];
        counts[slot] = oldCounts[i];
        notes[slot] = oldNotes[i];
      }
    }
  }
}
