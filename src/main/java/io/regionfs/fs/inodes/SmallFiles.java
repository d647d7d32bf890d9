package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.inodes.PrefetchBuffer.Listing;
import io.regionfs.fs.inodes.PrefetchBuffer.Slot;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Regions;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads small files of other hosts as a whole, many in one call. The first read of a file also
 * fetches the files that follow it in its directory's listing. While a program reads these, the
 * next ones are fetched in the background. No file is opened for this, at the service or the home.
 *
 * <p>The bytes are never stale. A file gets its slot in the {@link PrefetchBuffer} first, then its
 * lease is checked, then the home is asked. So whatever ends the lease drops the slot. Under a
 * lease, nobody has the file open for writing. Safe for use by many threads.
 */
public final class SmallFiles implements AutoCloseable {
  static final long MOST_FILE_BYTES = 256 << 10;

  private static final Logger LOG = LoggerFactory.getLogger(SmallFiles.class);

  /** The bytes of other files for which a read waits. */
  private static final long FIRST_BYTES = 256 << 10;

  /** With the last file, which may exceed this, the reply of a home still fits a call. */
  private static final long BATCH_BYTES = 512 << 10;

  private static final int THREADS = 4;

  private final Metadata metadata;
  private final Regions regions;
  private final NodeId self;
  private final PrefetchBuffer buffer;
  private final Workers background;
  private final AtomicInteger fetching = new AtomicInteger();

  public SmallFiles(
      Environment environment,
      Metadata metadata,
      Regions regions,
      NodeId self,
      PrefetchBuffer buffer) {
    this.metadata = metadata;
    this.regions = regions;
    this.self = self;
    this.buffer = buffer;
    this.background = new Workers(environment, "regionfs-prefetch", THREADS);
  }

  /**
   * The reads of one open file. It gets the bytes once. When they have left the buffer, the file is
   * read like any other.
   */
  public final class Reader {
    private final InodeId id;
    private volatile boolean asked;
    private volatile @Nullable Slot slot;

    public Reader(InodeId id) {
      this.id = id;
    }

    /**
     * @param kept whether the kernel keeps these bytes, so that they will not be read again
     * @return false if the region has to be read instead
     */
    public boolean read(
        long offset, int length, TransferBuffer bounceBuffer, ReadSink sink, boolean kept) {
      Slot mine = slot;
      if (!asked) {
        mine = take(id);
        slot = mine;
        asked = true;
      }
      byte[] bytes = mine == null ? null : mine.await();
      if (mine == null || bytes == null || !mine.isOf(small(id))) {
        return false;
      }
      int count = (int) Math.max(0, Math.min(length, bytes.length - offset));
      if (count > 0) {
        RawMemory.put(bounceBuffer.address(), bytes, (int) offset, count);
      }
      if (kept) {
        buffer.given(mine, count);
      }
      sink.accept(bounceBuffer.address(), count);
      return true;
    }

    public void close() {
      Slot mine = slot;
      if (mine != null) {
        buffer.drop(mine);
      }
    }
  }

  /** The attributes of a small file of another host, if this node has a lease on it. */
  private @Nullable Attributes small(InodeId id) {
    Attributes file = metadata.leasedAttributes(id);
    boolean small =
        file != null
            && file.type() == FileType.FILE
            && !file.atHome()
            && !(file.isSealed() && regions.cachesSealed())
            && !file.hasOrigin()
            && file.size() > 0
            && file.size() <= MOST_FILE_BYTES
            && !file.home().equals(self)
            && !file.layout().hasSeveralParts();
    return small ? file : null;
  }

  /** The slot of a file that a program begins to read. Its bytes may still be on their way. */
  private @Nullable Slot take(InodeId id) {
    Attributes file = small(id);
    if (file == null) {
      return null;
    }
    Slot found = buffer.find(file);
    if (found != null) {
      Listing listing = found.listing();
      if (listing != null && buffer.isDue(listing, BATCH_BYTES)) {
        byHome(following(listing, BATCH_BYTES)).forEach(this::fetchLater);
      }
      return found;
    }
    Slot missed = buffer.addMissed(file, metadata.listedWith(id));
    Listing listing = missed.listing();
    List<Slot> slots = new ArrayList<>(List.of(missed));
    if (listing != null) {
      slots.addAll(following(listing, FIRST_BYTES));
    }
    Map<NodeId, List<Slot>> batches = byHome(slots);
    List<Slot> first = batches.getOrDefault(file.home(), List.of());
    batches.remove(file.home());
    batches.forEach(this::fetchLater);
    fetch(file.home(), first);
    return missed;
  }

  /** Adds slots for the next files of the listing. The caller has to fetch them. */
  private List<Slot> following(Listing listing, long mostBytes) {
    List<Slot> slots = new ArrayList<>();
    long bytes = 0;
    while (bytes < mostBytes) {
      InodeId next = buffer.next(listing);
      if (next == null) {
        break;
      }
      Attributes file = small(next);
      Slot slot = file == null ? null : buffer.addAhead(file, listing);
      if (slot != null) {
        slots.add(slot);
        bytes += slot.weight();
      }
    }
    return slots;
  }

  private static Map<NodeId, List<Slot>> byHome(List<Slot> slots) {
    return slots.stream()
        .collect(
            Collectors.groupingBy(slot -> slot.file().home(), HashMap::new, Collectors.toList()));
  }

  /** Nothing is queued: a read would wait behind the calls to a home that does not answer. */
  private void fetchLater(NodeId home, List<Slot> slots) {
    if (fetching.getAndUpdate(busy -> Math.min(THREADS, busy + 1)) == THREADS) {
      slots.forEach(buffer::drop);
      return;
    }
    try {
      background.execute(() -> {
        try {
          fetch(home, slots);
        } finally {
          fetching.decrementAndGet();
        }
      });
    } catch (RejectedExecutionException | OutOfMemoryError e) { // closed, or no thread can start
      fetching.decrementAndGet();
      slots.forEach(buffer::drop);
    }
  }

  /** Fills or drops each of the slots. */
  private void fetch(NodeId home, List<Slot> slots) {
    Map<InodeId, byte[]> found = Map.of();
    try {
      List<InodeId> leased =
          slots.stream()
              .map(slot -> slot.file().inode())
              .filter(id -> metadata.leasedNanos(id) > 0)
              .toList();
      found = leased.isEmpty() ? found : regions.readSmall(leased, home);
    } catch (FsException e) {
      LOG.debug("{} files of node {} are read one by one: {}", slots.size(), home, e.getMessage());
    } finally {
      for (Slot slot : slots) {
        buffer.fill(slot, found.get(slot.file().inode()));
      }
    }
  }

  @Override
  public void close() {
    background.closeAndAwait(Duration.ofSeconds(10));
    buffer.dropAll();
  }
}
