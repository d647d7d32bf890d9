package io.regionfs.fs.inodes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Holds the bytes of {@link SmallFiles} until they are read, and decides how many are fetched
 * ahead.
 *
 * <p>Fetching ahead is paid from a credit. A file that was fetched ahead and is then read earns
 * twice its cost, and a file that was missed an eighth. So a program that reads a tree soon has
 * whole batches, and one that picks files at random wastes little.
 *
 * <p>Safe for use by many threads. Nothing waits under the monitor.
 */
public final class PrefetchBuffer {
  static final long MOST_BYTES = 16 << 20;
  static final Duration KEPT = Duration.ofSeconds(10);

  private static final long FIRST_CREDIT = 1 << 20;
  private static final long MOST_CREDIT = MOST_BYTES / 2;

  /** A smaller batch is not worth a call in the background. */
  private static final long LEAST_BATCH = 128 << 10;

  /** What the smallest file counts. This bounds the number of files, too. */
  private static final long LEAST_WEIGHT = 2048;

  private static final int MOST_LISTINGS = 256;
  private static final Duration SWEEP = Duration.ofSeconds(1);

  private final Environment environment;

  /** The oldest first. */
  @GuardedBy("this")
  private final Map<InodeId, Slot> slots = new LinkedHashMap<>();

  /** By their first file; the least recently used first. */
  @GuardedBy("this")
  private final Map<InodeId, Listing> listings = BoundedMap.lru(MOST_LISTINGS);

  @GuardedBy("this")
  private long held;

  @GuardedBy("this")
  private long credit = FIRST_CREDIT;

  @GuardedBy("this")
  private long lastAdded;

  @GuardedBy("this")
  private boolean sweeping;

  public PrefetchBuffer(Environment environment) {
    this.environment = environment;
  }

  /** How far the files of a listing have been fetched. Guarded by the buffer's monitor. */
  static final class Listing {
    private final List<InodeId> files;
    private final BitSet fetched = new BitSet();
    private int position;

    /** The weight of the slots that no program has asked for yet. */
    private long ahead;

    private Listing(List<InodeId> files) {
      this.files = files;
    }

    private boolean hasMore() {
      return fetched.nextClearBit(0) < files.size();
    }
  }

  /** The bytes of one file. Changed under the buffer's monitor. */
  final class Slot {
    private final Attributes file;
    private final @Nullable Listing listing;
    private final long since;
    private final CompletableFuture<Void> settled = new CompletableFuture<>();
    private volatile byte @Nullable [] bytes;
    private boolean ahead;
    private long given;

    private Slot(Attributes file, @Nullable Listing listing, long since) {
      this.file = file;
      this.listing = listing;
      this.since = since;
    }

    Attributes file() {
      return file;
    }

    @Nullable Listing listing() {
      return listing;
    }

    long weight() {
      return Math.max(LEAST_WEIGHT, file.size());
    }

    /** Whether the slot was made for this version of the file. */
    boolean isOf(@Nullable Attributes now) {
      return now != null && now.ctime().equals(file.ctime()) && now.size() == file.size();
    }

    /** Waits for the call to the home. Null if that failed, or the slot has been dropped. */
    byte @Nullable [] await() {
      try {
        if (!settled.isDone()) {
          environment.await(settled);
        }
      } catch (InterruptedException e) {
        throw new FsException(Errno.EINTR, "interrupted while reading inode " + file.inode(), e);
      }
      return bytes;
    }
  }

  /** A program begins to read the file. Null if the buffer does not have it. */
  synchronized @Nullable Slot find(Attributes file) {
    Slot slot = slots.get(file.inode());
    if (slot == null || !slot.isOf(file)) {
      return null;
    }
    if (slot.ahead) {
      earn(2 * slot.weight());
      arrived(slot);
    }
    return slot;
  }

  /**
   * Adds a file that a program waits for. Fetching ahead goes on after it.
   *
   * @param listed the files that were listed with it
   */
  synchronized Slot addMissed(Attributes file, List<InodeId> listed) {
    int at = listed.indexOf(file.inode());
    Listing listing = at < 0 ? null : listing(listed);
    if (listing != null) {
      if (listing.fetched.get(at)) {
        listing.fetched.clear(); // the directory is being read once more
      }
      listing.fetched.set(at);
      listing.position = at;
    }
    Slot slot = add(file, listing);
    earn(slot.weight() / 8);
    return slot;
  }

  @GuardedBy("this")
  @SuppressWarnings("ReferenceEquality") // each page has one list
  private Listing listing(List<InodeId> files) {
    Listing listing = listings.get(files.get(0));
    if (listing == null || listing.files != files) {
      listing = new Listing(files);
      listings.put(files.get(0), listing);
    }
    return listing;
  }

  /** Whether the next batch should be fetched now, because less than one is left to read. */
  synchronized boolean isDue(Listing listing, long batchBytes) {
    return listing.ahead < batchBytes && credit >= LEAST_BATCH && listing.hasMore();
  }

  /**
   * The next file to fetch ahead; null if there is none, or no credit. The first file follows the
   * last, because many programs sort the names.
   */
  synchronized @Nullable InodeId next(Listing listing) {
    if (credit <= 0 || !listing.hasMore()) {
      return null;
    }
    int at = listing.fetched.nextClearBit(listing.position);
    listing.position = at < listing.files.size() ? at : listing.fetched.nextClearBit(0);
    listing.fetched.set(listing.position);
    return listing.files.get(listing.position);
  }

  /** Adds a file that nobody has asked for yet. Null if the buffer has it. */
  synchronized @Nullable Slot addAhead(Attributes file, Listing listing) {
    if (slots.containsKey(file.inode())) {
      return null;
    }
    Slot slot = add(file, listing);
    slot.ahead = true;
    listing.ahead += slot.weight();
    credit -= slot.weight();
    return slot;
  }

  @GuardedBy("this")
  private Slot add(Attributes file, @Nullable Listing listing) {
    drop(file.inode());
    lastAdded = environment.nanos();
    Slot slot = new Slot(file, listing, lastAdded);
    slots.put(file.inode(), slot);
    held += slot.weight();
    while (held > MOST_BYTES) {
      drop(slots.values().iterator().next());
    }
    if (!sweeping) {
      sweeping = true;
      environment.schedule(SWEEP, this::sweep);
    }
    return slot;
  }

  @GuardedBy("this")
  private void earn(long bytes) {
    credit = Math.min(MOST_CREDIT, credit + bytes);
  }

  private static void arrived(Slot slot) {
    if (slot.ahead && slot.listing != null) {
      slot.listing.ahead -= slot.weight();
    }
    slot.ahead = false;
  }

  /**
   * @param bytes null: the home has not sent the file
   */
  synchronized void fill(Slot slot, byte @Nullable [] bytes) {
    if (bytes != null && bytes.length == slot.file.size() && slots.get(slot.file.inode()) == slot) {
      slot.bytes = bytes;
      slot.settled.complete(null);
    } else {
      drop(slot);
    }
  }

  /** The kernel has got so many more bytes of the file, and keeps them. */
  synchronized void given(Slot slot, int bytes) {
    slot.given += bytes;
    if (slot.given >= slot.file.size()) {
      drop(slot);
    }
  }

  synchronized void drop(Slot slot) {
    if (slots.remove(slot.file.inode(), slot)) {
      held -= slot.weight();
      arrived(slot);
      slot.bytes = null;
      slot.settled.complete(null);
    }
  }

  /** The lease on the file has ended. */
  public synchronized void drop(InodeId file) {
    Slot slot = slots.get(file);
    if (slot != null) {
      drop(slot);
    }
  }

  public synchronized void dropAll() {
    List.copyOf(slots.values()).forEach(this::drop);
  }

  /** What the slots weigh together, in bytes. */
  synchronized long held() {
    return held;
  }

  /** Drops what nobody has read in time. After a rest, the next program starts afresh. */
  private synchronized void sweep() {
    long oldest = environment.nanos() - KEPT.toNanos();
    slots.values().stream().filter(slot -> slot.since - oldest <= 0).toList().forEach(this::drop);
    sweeping = lastAdded - oldest > 0;
    if (sweeping) {
      environment.schedule(SWEEP, this::sweep);
    } else {
      listings.clear();
      credit = FIRST_CREDIT;
    }
  }
}
