package io.regionfs.memory.store.slots;

import com.google.errorprone.annotations.MustBeClosed;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.memory.SlotLayout;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The slots of all regions. They are in a file that is mapped and registered in chunks. The file
 * grows by a chunk when it is full, and never shrinks. A region keeps its slot across restarts. The
 * table takes 64 bytes per region, which do not count against the budget.
 */
public final class SlotTable implements AutoCloseable {
  private static final int CHUNK_SLOTS = 64 << 10;
  private static final long CHUNK_BYTES = (long) CHUNK_SLOTS * SlotLayout.BYTES;
  private static final LibC C = LibC.INSTANCE;
  private static final Logger LOG = LoggerFactory.getLogger(SlotTable.class);

  private final Fabric fabric;
  private final Path path;

  @GuardedBy("this")
  private int fd;

  /**
   * So many of the first chunks are <em>detached</em>: another program has removed their file.
   * Other hosts write there at any time, so their slots reach the new file only in {@link #close}.
   */
  @GuardedBy("this")
  private int detachedChunks;

  @GuardedBy("this")
  private final List<RegisteredMemory> chunks = new ArrayList<>();

  /** The same chunks for hosts that may not write, once such a host has needed them. */
  @GuardedBy("this")
  private final Map<ReadableChunk, RegisteredMemory> readable = new LinkedHashMap<>();

  private record ReadableChunk(int index, Access access) {}

  @GuardedBy("this")
  private final BitSet occupied = new BitSet();

  /**
   * Where the next search for a free slot begins, so that a freed slot is reused as late as
   * possible.
   */
  @GuardedBy("this")
  private int next;

  @GuardedBy("this")
  private boolean closed;

  private SlotTable(Fabric fabric, Path path, int fd) {
    this.path = path;
    this.fabric = fabric;
    this.fd = fd;
  }

  /** Opens the file, making it if missing. */
  @MustBeClosed
  public static SlotTable open(Path file, Fabric fabric) throws IOException {
    SlotTable table = new SlotTable(fabric, file, openFile(file));
    try {
      table.mapExisting();
      return table;
    } catch (FsException e) {
      table.close();
      throw new IOException("cannot use " + file + ": " + e.getMessage(), e);
    }
  }

  private static int openFile(Path file) throws IOException {
    int flags = LibC.O_RDWR | LibC.O_CREAT | LibC.O_CLOEXEC;
    int fd = C.open(file.toString(), flags, 0600);
    if (fd < 0) {
      throw new IOException("cannot open " + file + ": errno " + LibC.errno());
    }
    return fd;
  }

  /**
   * Begins a new file for all further slots if the file was removed, and returns whether it was.
   */
  public synchronized boolean renewIfRemoved() throws IOException {
    if (!Files.notExists(path)) {
      return false;
    }
    int renewed = openFile(path);
    C.close(fd);
    fd = renewed;
    detachedChunks = chunks.size();
    return true;
  }

  public synchronized boolean hasDetachedSlots() {
    return occupied.previousSetBit(detachedChunks * CHUNK_SLOTS - 1) >= 0;
  }

  @GuardedBy("this")
  private void saveDetached(int chunk, long address) {
    if (!occupied.get(chunk * CHUNK_SLOTS, (chunk + 1) * CHUNK_SLOTS).isEmpty()
        && C.pwrite(fd, address, CHUNK_BYTES, C.lseek(fd, 0, LibC.SEEK_END)) != CHUNK_BYTES) {
      LOG.warn("Files of this host are lost, because there is no room for {}", path);
    }
  }

  private synchronized void mapExisting() {
    long length = C.lseek(fd, 0, 2);
    for (long at = 0; at < length; at += CHUNK_BYTES) {
      addChunk();
    }
  }

  /** The slots that belong to a region now, including regions of a former process. */
  public synchronized List<RegionSlot> occupiedSlots() {
    List<RegionSlot> slots = new ArrayList<>();
    for (int i = 0; i < chunks.size() * CHUNK_SLOTS; i++) {
      RegionSlot slot = slot(i);
      if (slot.inode().value() != 0) {
        occupied.set(i);
        slots.add(slot);
      }
    }
    return slots;
  }

  /**
   * @throws FsException ENOSPC when tmpfs has no room for more slots, ENOMEM when they cannot be
   *     registered
   */
  public RegionSlot occupy(InodeId inode, Instant now) {
    return occupyAs(inode, SlotLayout.ALONE, 0, now);
  }

  /** As {@link #occupy}, for a backup or a cached copy. */
  public RegionSlot occupyForCopy(InodeId inode, long copyNumber, Instant now) {
    return occupyAs(inode, SlotLayout.IS_COPY, copyNumber, now);
  }

  private synchronized RegionSlot occupyAs(
      InodeId inode, long state, long copyNumber, Instant now) {
    int first = detachedChunks * CHUNK_SLOTS;
    int index = occupied.nextClearBit(Math.max(first, next));
    if (index >= chunks.size() * CHUNK_SLOTS) {
      index = occupied.nextClearBit(first);
    }
    if (index >= chunks.size() * CHUNK_SLOTS) {
      addChunk();
    }
    RegionSlot slot = slot(index);
    slot.occupy(inode, state, copyNumber, now);
    occupied.set(index);
    next = index + 1;
    return slot;
  }

  /**
   * Where another host reaches a slot.
   *
   * @param address in its work requests
   */
  public record Place(long address, int key) {}

  /**
   * Returns a place that can be read but not written.
   *
   * @throws FsException ENOMEM when it cannot be registered
   */
  @SuppressWarnings("MustBeClosedChecker") // closed with the table
  public synchronized Place readable(RegionSlot slot, Access access) {
    int index = slot.index() / CHUNK_SLOTS;
    RegisteredMemory memory = readable.get(new ReadableChunk(index, access));
    if (memory == null) {
      memory = register(chunks.get(index).address(), access);
      readable.put(new ReadableChunk(index, access), memory);
    }
    long offset = (long) (slot.index() % CHUNK_SLOTS) * SlotLayout.BYTES;
    return new Place(memory.remoteAddress() + offset, memory.remoteKey());
  }

  @MustBeClosed
  private RegisteredMemory register(long address, Access access) {
    try {
      return fabric.registerResident(address, CHUNK_BYTES, access);
    } catch (IOException e) {
      throw new FsException(Errno.ENOMEM, "cannot register slots: " + e.getMessage(), e);
    }
  }

  /**
   * Frees a slot. If this host's device cannot change the size word, the slot stays out of use
   * until the next start.
   */
  public void vacate(RegionSlot slot) {
    try {
      slot.vacate();
    } catch (FsException e) {
      LOG.warn("A slot cannot be used again: {}", e.getMessage());
      return;
    }
    synchronized (this) {
      occupied.clear(slot.index());
    }
  }

  @GuardedBy("this")
  private RegionSlot slot(int index) {
    RegisteredMemory chunk = chunks.get(index / CHUNK_SLOTS);
    long offset = (long) (index % CHUNK_SLOTS) * SlotLayout.BYTES;
    return new RegionSlot(
        index, chunk.address() + offset, chunk.remoteAddress() + offset, chunk.remoteKey());
  }

  @GuardedBy("this")
  @SuppressWarnings("MustBeClosedChecker") // closed with the table
  private void addChunk() {
    long offset = (chunks.size() - detachedChunks) * CHUNK_BYTES;
    while (C.fallocate(fd, 0, offset, CHUNK_BYTES) != 0) {
      if (LibC.errno() != Errno.EINTR.code()) {
        throw new FsException(
            Errno.ENOSPC, "no room for more regions: fallocate gave errno " + LibC.errno());
      }
    }
    int protection = LibC.PROT_READ | LibC.PROT_WRITE;
    long address = C.mmap(0, CHUNK_BYTES, protection, LibC.MAP_SHARED, fd, offset);
    if (address == -1) {
      throw new FsException(Errno.ENOMEM, "cannot map slots: errno " + LibC.errno());
    }
    try {
      chunks.add(register(address, Access.REMOTE_WRITE));
    } catch (FsException e) {
      C.munmap(address, CHUNK_BYTES);
      throw e;
    }
  }

  /** No slot may be touched afterwards. */
  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    readable.values().forEach(RegisteredMemory::close);
    readable.clear();
    for (int i = 0; i < chunks.size(); i++) {
      RegisteredMemory chunk = chunks.get(i);
      chunk.close();
      if (i < detachedChunks) {
        saveDetached(i, chunk.address());
      }
      C.munmap(chunk.address(), CHUNK_BYTES);
    }
    chunks.clear();
    C.close(fd);
  }
}
