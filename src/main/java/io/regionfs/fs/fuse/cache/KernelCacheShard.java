package io.regionfs.fs.fuse.cache;

import static io.regionfs.fs.fuse.cache.names.KernelNames.later;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Name;
import io.regionfs.fs.fuse.cache.names.KernelNames;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
  private static final long FIRST_BUSY = Duration.ofMillis(20).toNanos();
  private static final long LONGEST_BUSY = Duration.ofSeconds(1).toNanos();
  private static final int BUSY_GROWTH = 4;
  private static final long PAUSE = Duration.ofMillis(100).toNanos();
  private static final int MOST_RECORDS = 1 << 14;
  private static final int STRIPES = 256;
  private static final long RETRY_NANOS = TimeUnit.MICROSECONDS.toNanos(100);
  private static final long SPREAD = 0xC2B2AE3D27D4EB4FL; // an odd number with mixed bits

  private static final class Cached {
    long attributesUntil;
    long namesUntil;

    /**
     * Names of this directory have changed recently: the kernel may cache none before this time.
     */
    long busyUntil;

    /** The length of that pause; 0 before the first. */
    long busyNanos;

    /** Whether the kernel may have ACLs. They have no time limit. */
    boolean acls;

    Cached(long now) {
      attributesUntil = namesUntil = busyUntil = now;
    }
  }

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

  @GuardedBy("this")
  private final Map<Long, Cached> records = new HashMap<>();

  /** Expired records are removed when there are so many. */
  @GuardedBy("this")
  private int sweepDue = 32;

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
    Cached cached = current ? claim(inode, now) : null;
    if (cached == null) {
      return false;
    }
    cached.attributesUntil = later(cached.attributesUntil, now + nanos);
    return true;
  }

  /** Does the same for a name in this directory. Also refuses if it has changed recently. */
  synchronized KernelNames.@Nullable Entry giveName(
      long directory, Name name, long inode, int thread, long mark, long now, long nanos) {
    Cached cached = namesDropped[stripe(directory)] <= mark ? claim(directory, now) : null;
    if (cached == null || cached.busyUntil - now > 0) {
      return null;
    }
    cached.namesUntil = later(cached.namesUntil, now + nanos);
    return names.add(directory, name, inode, thread, now, nanos);
  }

  /**
   * Records that the kernel will cache ACLs. It does so even if there is no room for the record.
   */
  synchronized void giveAcls(long inode, long now) {
    Cached cached = claim(inode, now);
    if (cached != null) {
      cached.acls = true;
    }
  }

  synchronized boolean hasSameNames(long directory, long mark) {
    return namesDropped[stripe(directory)] <= mark;
  }

  synchronized boolean lacksAttributesSince(long inode, long time) {
    Cached cached = records.get(inode);
    return (cached == null ? sweptAt : cached.attributesUntil) - time < 0;
  }

  /**
   * Makes the names in the inode suspect, and has the kernel drop its attributes. The kernel has
   * done so when this returns.
   */
  synchronized void forget(long inode, long now) {
    int stripe = stripe(inode);
    attributesDropped[stripe] = namesDropped[stripe] = ++drops;
    names.suspect(inode);
    Cached cached = records.get(inode);
    if (cached != null) {
      long end = dropAttributes(inode, cached, now);
      markBusy(cached, now);
      awaitDropped(inode, end - now);
    }
  }

  /** As {@link #forget}, but the kernel knows of all changes of names. */
  synchronized void changed(long inode, long now) {
    attributesDropped[stripe(inode)] = ++drops;
    Cached cached = records.get(inode);
    if (cached != null) {
      awaitDropped(inode, dropAttributes(inode, cached, now) - now);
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
    for (var entry : records.entrySet()) {
      long ends = dropAttributes(entry.getKey(), entry.getValue(), now);
      if (ends - now > 0) {
        late.add(entry.getKey());
        end = later(end, ends);
      }
      markBusy(entry.getValue(), now);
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
  private long dropAttributes(long inode, Cached cached, long now) {
    long until = cached.attributesUntil;
    if (until - now <= 0 && !cached.acls) {
      return now;
    }
    cached.acls = false;
    boolean known = notifier.dropAttributes(inode);
    cached.attributesUntil = clock.getAsLong(); // the kernel has used them until here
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
    Cached cached = records.get(directory);
    if (cached != null) {
      cached.busyUntil = now;
      cached.busyNanos = 0;
    }
  }

  @GuardedBy("this")
  private void markBusy(Cached cached, long now) {
    boolean again = cached.busyNanos > 0 && now - cached.busyUntil < LONGEST_BUSY;
    if (cached.namesUntil - now > 0 || again) {
      if (cached.busyUntil - now <= 0) {
        cached.busyNanos =
            again ? Math.min(LONGEST_BUSY, BUSY_GROWTH * cached.busyNanos) : FIRST_BUSY;
      }
      cached.namesUntil = now;
      cached.busyUntil = now + cached.busyNanos;
    }
  }

  /** The inode's record, which is added if necessary; null if there is no room. */
  @GuardedBy("this")
  private @Nullable Cached claim(long inode, long now) {
    if (records.size() >= sweepDue && (sweepDue < MOST_RECORDS || now - sweptAt > PAUSE)) {
      for (var all = records.entrySet().iterator(); all.hasNext(); ) {
        var entry = all.next();
        Cached cached = entry.getValue();
        if (later(later(cached.attributesUntil, cached.namesUntil), cached.busyUntil) - now <= 0) {
          var _ = cached.acls && notifier.dropAttributes(entry.getKey()); // forget() could not
          all.remove();
        }
      }
      sweptAt = now;
      sweepDue = Math.min(MOST_RECORDS, 2 * records.size() + 32);
    }
    return records.size() < MOST_RECORDS
        ? records.computeIfAbsent(inode, absent -> new Cached(now))
        : records.get(inode);
  }
}
