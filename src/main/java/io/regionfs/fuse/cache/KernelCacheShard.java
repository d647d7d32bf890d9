package io.regionfs.fuse.cache;

import static io.regionfs.fuse.cache.names.KernelNames.later;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.fuse.cache.names.KernelNames;
import io.regionfs.fuse.cache.notices.KernelNotifier;
import io.regionfs.model.Name;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Records what the kernel may cache of some of the inodes, and until when. Expired records are
 * removed, so the table holds the inodes that were requested within the last lease. Its size is
 * limited. While it is full, the kernel may not cache names or attributes of further inodes. Times
 * are those of {@link System#nanoTime}.
 *
 * <p>Notices to the kernel are sent under the lock. A thread that finds an inode forgotten may
 * therefore rely on the kernel having been told.
 */
public final class KernelCacheShard {
  private static final long BUSY = Duration.ofSeconds(1).toNanos();
  private static final long PAUSE = Duration.ofMillis(100).toNanos();
  private static final int FIRST_SLOTS = 64;
  private static final int MOST_SLOTS = 1 << 15;
  private static final int STRIPES = 256;
  private static final long RETRY_NANOS = TimeUnit.MICROSECONDS.toNanos(100);
  private static final int FULL = -1;
  private static final long SPREAD = 0xC2B2AE3D27D4EB4FL; // an odd number with mixed bits

  private static final int ATTRIBUTES_UNTIL = 0;
  private static final int NAMES_UNTIL = 1;

  /**
   * Names of this directory have changed recently: the kernel may not cache any before this time.
   */
  private static final int BUSY_UNTIL = 2;

  /** 1 if the kernel may have cached ACLs, else 0. They have no time limit. */
  private static final int ACLS = 3;

  private static final int FIELDS = 4;

  private final KernelNotifier notifier;
  private final KernelNames names;
  private final LongSupplier clock;

  /** Counts how often attributes or names of any inode were dropped. */
  private volatile long drops;

  /**
   * The value of {@link #drops} when attributes were last dropped. Several inodes share a number,
   * so an answer may be rejected because of another inode. That does no harm.
   */
  @GuardedBy("this")
  private final long[] attributesDropped = new long[STRIPES];

  /** The same for names. */
  @GuardedBy("this")
  private final long[] namesDropped = new long[STRIPES];

  /** The inodes that the kernel knows, or will know when it has read the answers to LOOKUP. */
  @GuardedBy("this")
  private final LookupCounts lookups = new LookupCounts();

  /** The inode in each slot, or 0 if the slot is free. Inode numbers begin with 1. */
  @GuardedBy("this")
  private long[] inodes = new long[FIRST_SLOTS];

  /** For each slot {@link #FIELDS} numbers. */
  @GuardedBy("this")
  private long[] fields = new long[FIRST_SLOTS * FIELDS];

  @GuardedBy("this")
  private int used;

  /** While {@link #full}: before this time, no thread looks for room again. */
  @GuardedBy("this")
  private long fullUntil;

  @GuardedBy("this")
  private boolean full;

  /** When expired records were last removed. */
  @GuardedBy("this")
  private long sweptAt;

  KernelCacheShard(KernelNotifier notifier, KernelNames names, LongSupplier clock) {
    this.clock = clock;
    this.sweptAt = clock.getAsLong();
    this.names = names;
    this.notifier = notifier;
  }

  /** How often attributes or names of any inode of this shard were dropped. */
  long drops() {
    return drops;
  }

  /**
   * The kernel gets an answer that it counts as a lookup of the inode.
   *
   * @return whether the kernel may know the inode already
   */
  synchronized boolean lookedUp(long inode) {
    boolean known = lookups.contains(inode);
    lookups.add(inode);
    return known;
  }

  /** Changes what {@link KernelPermissions} has noted of the inode, and returns the new note. */
  synchronized long updateNote(long inode, LongUnaryOperator change) {
    long before = lookups.note(inode);
    long note = change.applyAsLong(before);
    if (note != before) {
      lookups.putNote(inode, note);
    }
    return note;
  }

  /** The kernel has dropped this many lookups of the inode. */
  synchronized void forgotten(long inode, long count) {
    lookups.remove(inode, count);
  }

  /**
   * Records that the kernel may cache the attributes for this time.
   *
   * @param mark the value of {@link #drops} before the filesystem was asked
   * @return false if the kernel may not cache them: they were dropped since then, the inode has
   *     suspect names, or there is no room
   */
  synchronized boolean giveAttributes(long inode, long mark, long now, long nanos) {
    boolean current = attributesDropped[stripe(inode)] <= mark && !names.hasSuspects(inode);
    int at = current ? claim(inode, now) : FULL;
    if (at == FULL) {
      return false;
    }
    fields[at + ATTRIBUTES_UNTIL] = later(fields[at + ATTRIBUTES_UNTIL], now + nanos);
    return true;
  }

  /** Does the same for a name in this directory. Also refuses if it has changed recently. */
  synchronized KernelNames.@Nullable Entry giveName(
      long directory, Name name, long inode, int thread, long mark, long now, long nanos) {
    int at = namesDropped[stripe(directory)] <= mark ? claim(directory, now) : FULL;
    if (at == FULL || fields[at + BUSY_UNTIL] - now > 0) {
      return null;
    }
    fields[at + NAMES_UNTIL] = later(fields[at + NAMES_UNTIL], now + nanos);
    return names.add(directory, name, inode, thread, now, nanos);
  }

  /**
   * Records that the kernel will cache ACLs. It does so even if there is no room for the record.
   */
  synchronized void giveAcls(long inode, long now) {
    int at = claim(inode, now);
    if (at != FULL) {
      fields[at + ACLS] = 1;
    }
  }

  synchronized boolean hasSameNames(long directory, long mark) {
    return namesDropped[stripe(directory)] <= mark;
  }

  synchronized boolean lacksAttributesSince(long inode, long time) {
    int at = find(inode);
    return (at == FULL ? sweptAt : fields[at + ATTRIBUTES_UNTIL]) - time < 0;
  }

  /**
   * Makes the names in the inode suspect, and has the kernel drop its attributes. The kernel has
   * done so when this returns.
   */
  synchronized void forget(long inode, long now) {
    int stripe = stripe(inode);
    attributesDropped[stripe] = namesDropped[stripe] = ++drops;
    names.suspect(inode);
    int at = find(inode);
    if (at != FULL) {
      long end = dropAttributes(inode, at, now);
      markBusy(at, now);
      awaitDropped(inode, end - now);
    }
  }

  /** As {@link #forget}, but the kernel knows of all changes of names. */
  synchronized void changed(long inode, long now) {
    attributesDropped[stripe(inode)] = ++drops;
    int at = find(inode);
    if (at != FULL) {
      awaitDropped(inode, dropAttributes(inode, at, now) - now);
    }
  }

  /**
   * Makes the kernel drop what it has cached of all recorded inodes. It has done so when this
   * returns.
   */
  synchronized void forgetAll(long now) {
    drops++;
    Arrays.fill(attributesDropped, drops);
    Arrays.fill(namesDropped, drops);
    names.suspectAll();
    List<Long> late = new ArrayList<>();
    long end = now;
    for (int slot = 0; slot < inodes.length; slot++) {
      if (inodes[slot] != 0) {
        long ends = dropAttributes(inodes[slot], slot * FIELDS, now);
        if (ends - now > 0) {
          late.add(inodes[slot]);
          end = later(end, ends);
        }
        markBusy(slot * FIELDS, now);
      }
    }
    for (long inode : late) {
      awaitDropped(inode, end - now);
    }
  }

  private static int stripe(long inode) {
    return (int) ((inode * SPREAD) >>> 56);
  }

  /**
   * Returns until when the kernel may still cache attributes, because it does not know the inode
   * yet; {@code now} if it has dropped them.
   */
  @GuardedBy("this")
  private long dropAttributes(long inode, int at, long now) {
    long until = fields[at + ATTRIBUTES_UNTIL];
    if (until - now <= 0 && fields[at + ACLS] == 0) {
      return now;
    }
    fields[at + ACLS] = 0;
    boolean known = notifier.dropAttributes(inode);
    fields[at + ATTRIBUTES_UNTIL] = clock.getAsLong(); // the kernel has used them until here
    return known || !lookups.contains(inode) ? now : later(until, now);
  }

  /**
   * Waits until the kernel has read the answer that tells it of the inode, and drops the attributes
   * then. The kernel compares versions of attributes only for inodes that it knows, so it would
   * cache them although they were dropped before. Releases the lock while it waits.
   *
   * @param nanos how long the kernel may cache the attributes
   */
  @GuardedBy("this")
  private void awaitDropped(long inode, long nanos) {
    if (nanos <= 0) {
      return;
    }
    boolean interrupted = false;
    long end = System.nanoTime() + nanos;
    while (lookups.contains(inode)
        && end - System.nanoTime() > 0
        && !notifier.dropAttributes(inode)) {
      try {
        TimeUnit.NANOSECONDS.timedWait(this, RETRY_NANOS);
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  synchronized void endBusy(long directory, long now) {
    int at = find(directory);
    if (at != FULL) {
      fields[at + BUSY_UNTIL] = now;
    }
  }

  @GuardedBy("this")
  private void markBusy(int at, long now) {
    if (fields[at + NAMES_UNTIL] - now > 0 || fields[at + BUSY_UNTIL] - now > 0) {
      fields[at + NAMES_UNTIL] = now;
      fields[at + BUSY_UNTIL] = now + BUSY;
    }
  }

  /** The index of the inode's fields, or FULL if it has none. */
  @GuardedBy("this")
  private int find(long inode) {
    int slot = slot(inode);
    return inodes[slot] == inode ? slot * FIELDS : FULL;
  }

  /** The index of the inode's fields, which are added if necessary, or FULL if there is no room. */
  @GuardedBy("this")
  private int claim(long inode, long now) {
    int slot = slot(inode);
    if (inodes[slot] == inode) {
      return slot * FIELDS;
    }
    if (used >= inodes.length / 2) {
      if (full && fullUntil - now > 0) {
        return FULL;
      }
      full = !makeRoom(now);
      if (full) {
        fullUntil = now + PAUSE;
        return FULL;
      }
      slot = slot(inode);
    }
    inodes[slot] = inode;
    used++;
    int at = slot * FIELDS;
    Arrays.fill(fields, at, at + FIELDS, now);
    fields[at + ACLS] = 0;
    return at;
  }

  /** The slot of the inode, or the free one where it belongs. */
  @GuardedBy("this")
  private int slot(long inode) {
    int mask = inodes.length - 1;
    int slot = (int) ((inode * SPREAD) >>> 32) & mask;
    while (inodes[slot] != inode && inodes[slot] != 0) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  /**
   * Removes expired records, and adapts the size of the table to the others.
   *
   * @return false if there is still no room
   */
  @GuardedBy("this")
  private boolean makeRoom(long now) {
    long[] oldInodes = inodes;
    long[] oldFields = fields;
    int live = 0;
    for (int slot = 0; slot < oldInodes.length; slot++) {
      live += isLive(oldInodes, oldFields, slot, now) ? 1 : 0;
    }
    int slots = FIRST_SLOTS;
    while (slots < 4 * live && slots < MOST_SLOTS) {
      slots *= 2;
    }
    if (live >= slots / 2) {
      return false;
    }
    inodes = new long[slots];
    fields = new long[slots * FIELDS];
    used = live;
    sweptAt = now;
    for (int slot = 0; slot < oldInodes.length; slot++) {
      if (isLive(oldInodes, oldFields, slot, now)) {
        int to = slot(oldInodes[slot]);
        inodes[to] = oldInodes[slot];
        System.arraycopy(oldFields, slot * FIELDS, fields, to * FIELDS, FIELDS);
      } else if (oldInodes[slot] != 0 && oldFields[slot * FIELDS + ACLS] != 0) {
        boolean unused = notifier.dropAttributes(oldInodes[slot]); // forget() needs the record
      }
    }
    return true;
  }

  private static boolean isLive(long[] inodes, long[] fields, int slot, long now) {
    int at = slot * FIELDS;
    return inodes[slot] != 0
        && (fields[at + ATTRIBUTES_UNTIL] - now > 0
            || fields[at + NAMES_UNTIL] - now > 0
            || fields[at + BUSY_UNTIL] - now > 0);
  }
}
