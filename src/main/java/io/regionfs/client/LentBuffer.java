package io.regionfs.client;

import com.google.errorprone.annotations.MustBeClosed;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.AppendIds;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.MappedMemory;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordChange;
import io.regionfs.memory.words.WordMessages;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.proto.Allocate;
import io.regionfs.proto.AppendReply;
import io.regionfs.proto.Attached;
import io.regionfs.proto.Expose;
import io.regionfs.proto.Exposure;
import io.regionfs.proto.Exposures;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.RegionReport;
import io.regionfs.proto.Seek;
import io.regionfs.proto.SizeSwap;
import io.regionfs.proto.Store;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A direct buffer of this program that is the memory of a file. Other hosts read and write it
 * one-sided. Its size never changes.
 *
 * <p>It has a slot like any region. Hosts may not swap the size, so they ask before they would
 * extend the file, and change words by calls. So the processor changes them, and the program itself
 * can use the same words atomically.
 */
final class LentBuffer implements AutoCloseable {
  /** Keeps the memory from being freed. */
  @SuppressWarnings("UnusedVariable")
  private final ByteBuffer memory;

  private final long address;
  private final long size;
  private final long id = ThreadLocalRandom.current().nextLong();
  private final ByteBuffer slotMemory = ByteBuffer.allocateDirect(SlotLayout.BYTES);
  private final long slotAddress = RawMemory.addressOf(slotMemory);
  private final Fabric fabric;

  /** Those for hosts that may not write are made when the first such host asks. */
  @GuardedBy("this")
  private final Map<Access, Keys> keys = new EnumMap<>(Access.class);

  /** The registrations of the buffer's parts, and of the slot. */
  private record Keys(List<RegisteredMemory> parts, RegisteredMemory slot) {}

  /** The last change of a word in each lane of {@link AppendIds}. */
  @GuardedBy("this")
  private final Map<Long, Changed> changes = new HashMap<>();

  private record Changed(long id, long old) {}

  @GuardedBy("this")
  private boolean closed;

  /**
   * @throws IOException if the device cannot register the buffer; the message says what to do
   */
  @MustBeClosed
  LentBuffer(ByteBuffer memory, Fabric fabric) throws IOException {
    this.memory = memory;
    this.address = RawMemory.addressOf(memory);
    this.size = memory.capacity();
    long now = SlotLayout.nanos(Instant.now());
    RawMemory.putLongVolatile(slotAddress + SlotLayout.SIZE, SlotLayout.word(1, size));
    RawMemory.putLongVolatile(slotAddress + SlotLayout.MTIME, now);
    RawMemory.putLongVolatile(slotAddress + SlotLayout.CTIME, now);
    RawMemory.putLongVolatile(slotAddress + SlotLayout.ALLOCATED, size);
    this.fabric = fabric;
    keys.put(Access.REMOTE_WRITE, register(Access.REMOTE_WRITE));
  }

  @SuppressWarnings("MustBeClosedChecker") // closed by close(), or here
  private Keys register(Access access) throws IOException {
    List<RegisteredMemory> registrations = new ArrayList<>();
    boolean done = false;
    try {
      long most = Math.min(fabric.limits().registrationBytes(), Fabric.MAX_REGISTRATION_BYTES);
      long part = most / Long.BYTES * Long.BYTES;
      for (long at = 0; at < size; at += part) {
        long length = Math.min(part, size - at);
        registrations.add(fabric.register(address + at, length, access));
      }
      Keys made = new Keys(registrations, fabric.register(slotAddress, SlotLayout.BYTES, access));
      done = true;
      return made;
    } finally {
      if (!done) {
        registrations.forEach(RegisteredMemory::close);
      }
    }
  }

  @GuardedBy("this")
  private Keys keysFor(Access access) {
    Keys found = keys.get(access);
    if (found == null) {
      try {
        found = register(access);
      } catch (IOException e) {
        throw new FsException(Errno.ENOMEM, "cannot register memory: " + e.getMessage(), e);
      }
      keys.put(access, found);
    }
    return found;
  }

  /** The inode is known once the file has been made. Before that, nobody asks. */
  void inode(InodeId inode) {
    RawMemory.putLongVolatile(slotAddress + SlotLayout.INODE, inode.value());
  }

  RegionStat stat() {
    return new RegionStat(size, size, time(SlotLayout.MTIME), time(SlotLayout.CTIME));
  }

  private Instant time(int word) {
    return SlotLayout.instant(RawMemory.getLongVolatile(slotAddress + word));
  }

  /**
   * Answers a call of another host.
   *
   * @param access the most that the keys of that host may permit
   */
  synchronized HomeReply answer(HomeCall call, Access access) {
    requireOpen();
    HomeReply.Builder reply = HomeReply.newBuilder();
    switch (call.getCallCase()) {
      case ATTACH -> reply.setAttached(attached(call, keysFor(access).slot()));
      case STAT, TRIM, SET_TIMES -> reply.setStat(ProtoConversions.settle(inodeOf(call), stat()));
      case DESCRIBE -> reply.setReport(report());
      case SEEK -> reply.setOffset(seek(call.getSeek()));
      case EXPOSE -> reply.setExposures(expose(call.getExpose(), access));
      case FIND_WORD_CHANGE -> findWordChange(call.getFindWordChange().getId(), reply);
      case CHANGE_WORD, USE_WORD -> {
        if (call.hasChangeWord() || call.getUseWord().hasChange()) {
          requireWritable(access);
        }
        return useWord(call);
      }
      default -> {
        requireWritable(access);
        change(call, reply);
      }
    }
    return reply.build();
  }

  private static void requireWritable(Access access) {
    if (access != Access.REMOTE_WRITE) {
      throw new FsException(Errno.EROFS, "the calling host is a read-only host");
    }
  }

  private static InodeId inodeOf(HomeCall call) {
    return new InodeId(call.getInode());
  }

  private Attached attached(HomeCall call, RegisteredMemory slot) {
    return Attached.newBuilder()
        .setSlotAddress(slot.remoteAddress())
        .setSlotKey(slot.remoteKey())
        .setGeneration(id)
        .setRegion(id)
        .setStat(ProtoConversions.settle(inodeOf(call), stat()))
        .setSizeSwap(SizeSwap.SIZE_SWAP_BY_CALL)
        .build();
  }

  @GuardedBy("this")
  private RegionReport report() {
    return RegionReport.newBuilder()
        .setSize(size)
        .setAllocatedBytes(size)
        .setExposures(keys.values().stream().mapToInt(some -> some.parts().size()).sum())
        .setPinnedBytes(size)
        .setGeneration(id)
        .build();
  }

  private long seek(Seek seek) {
    OffsetChecks.checkOffset(seek.getOffset());
    if (seek.getOffset() >= size) {
      throw new FsException(Errno.ENXIO, "nothing to be found from " + seek.getOffset());
    }
    return seek.getHole() ? size : seek.getOffset();
  }

  @GuardedBy("this")
  private Exposures expose(Expose ask, Access access) {
    OffsetChecks.checkAllocation(ask.getOffset(), ask.getLength());
    if (ask.getWrite()) {
      requireWritable(access);
      requireWithin(ask.getOffset() + ask.getLength());
    }
    Exposures.Builder exposures =
        Exposures.newBuilder().setCoveredTo(ask.getOffset() + ask.getLength()).setRegion(id);
    long offset = 0;
    for (RegisteredMemory part : keysFor(access).parts()) {
      exposures.addExposures(
          Exposure.newBuilder()
              .setOffset(offset)
              .setLength(part.length())
              .setAddress(part.remoteAddress())
              .setKey(part.remoteKey())
              .setWritable(access == Access.REMOTE_WRITE));
      offset += part.length();
    }
    return exposures.build();
  }

  private void requireWithin(long end) {
    if (end > size) {
      throw new FsException(
          Errno.ENOSPC, "the file is memory of a program, which has " + size + " bytes for it");
    }
  }

  private void change(HomeCall call, HomeReply.Builder reply) {
    switch (call.getCallCase()) {
      case TRUNCATE -> {
        if (call.getTruncate().getSize() != size) {
          throw new FsException(
              Errno.EPERM, "the file is memory of a program, so it keeps its size of " + size);
        }
        reply.setStat(ProtoConversions.settle(inodeOf(call), stat()));
      }
      case ALLOCATE -> {
        allocate(call.getAllocate());
        reply.setStat(ProtoConversions.settle(inodeOf(call), stat()));
      }
      case GROW -> {
        requireWithin(call.getGrow().getSize());
        reply.setSizeWord(RawMemory.getLongVolatile(slotAddress + SlotLayout.SIZE));
      }
      case STORE -> reply.setAppend(store(call.getStore()));
      case APPEND -> requireWithin(size + call.getAppend().getData().size());
      case RESERVE_APPEND -> requireWithin(size + call.getReserveAppend());
      default -> throw new FsException(Errno.EOPNOTSUPP, "the file is memory of a program");
    }
  }

  private void allocate(Allocate ask) {
    OffsetChecks.checkAllocation(ask.getOffset(), ask.getLength());
    long end = ask.getOffset() + ask.getLength();
    switch (ask.getMode()) {
      case ALLOCATE_MODE_PUNCH_HOLE, ALLOCATE_MODE_ZERO_RANGE_KEEP_SIZE -> {
        long bytes = Math.min(end, size) - ask.getOffset();
        if (bytes > 0) {
          requirePages(MappedMemory.clear(address + ask.getOffset(), bytes));
        }
      }
      case ALLOCATE_MODE_ZERO_RANGE -> {
        requireWithin(end);
        requirePages(MappedMemory.clear(address + ask.getOffset(), ask.getLength()));
      }
      default -> requireWithin(end);
    }
  }

  /** The buffer may be the mapping of a file that has become shorter. */
  private static void requirePages(boolean present) {
    if (!present) {
      throw new FsException(Errno.EIO, "a page of the program's memory is missing");
    }
  }

  private AppendReply store(Store store) {
    byte[] data = store.getData().toByteArray();
    requireWithin(store.getAppend() ? size + 1 : store.getOffset() + data.length);
    OffsetChecks.checkWrite(store.getOffset(), data.length);
    requirePages(MappedMemory.put(address + store.getOffset(), data));
    return AppendReply.newBuilder()
        .setOffset(store.getOffset())
        .setSizeWord(RawMemory.getLongVolatile(slotAddress + SlotLayout.SIZE))
        .build();
  }

  /** A repeated call finds its change by the id. Without one, nobody can tell. */
  @GuardedBy("this")
  private HomeReply useWord(HomeCall message) {
    WordCall call = WordMessages.call(message);
    WordChange change = call.change();
    if (change == null) {
      return WordMessages.reply(message, RawMemory.getLongVolatile(addressOf(call)));
    }
    Changed last = changes.get(AppendIds.laneOf(call.id()));
    if (last != null && last.id == call.id()) {
      return WordMessages.reply(message, last.old);
    }
    boolean isRecorded = AppendIds.hasLane(call.id());
    if (message.getUnansweredNanos() > 0 && !isRecorded) {
      throw new FsException(Errno.ECONNRESET, "an atomic operation may have taken effect or not");
    }
    long old = change.applyAt(addressOf(call));
    if (isRecorded) {
      changes.put(AppendIds.laneOf(call.id()), new Changed(call.id(), old));
    }
    return WordMessages.reply(message, old);
  }

  @GuardedBy("this")
  private void findWordChange(long changeId, HomeReply.Builder reply) {
    Changed last = changes.get(AppendIds.laneOf(changeId));
    if (last != null && last.id == changeId) {
      reply.setOldWord(last.old);
    } else if (!AppendIds.hasLane(changeId)) {
      throw new FsException(Errno.ECONNRESET, "the change has no record");
    }
  }

  /** For a watch. EIO once the buffer is closed. */
  synchronized long load(WordCall call) {
    requireOpen();
    return RawMemory.getLongVolatile(addressOf(call));
  }

  private long addressOf(WordCall call) {
    if (call.end() > size) {
      throw new FsException(Errno.ENXIO, "the region ends before " + call.end());
    }
    requirePages(MappedMemory.isPresent(address + call.offset()));
    return address + call.offset();
  }

  @GuardedBy("this")
  private void requireOpen() {
    if (closed) {
      throw new FsException(Errno.EIO, "the program has taken its memory back");
    }
  }

  /** When this returns, no other host can touch the buffer any more. */
  @Override
  public synchronized void close() {
    if (!closed) {
      closed = true;
      RawMemory.putLongVolatile(slotAddress + SlotLayout.INODE, 0);
      for (Keys some : keys.values()) {
        some.parts().forEach(RegisteredMemory::close);
        some.slot().close();
      }
    }
  }
}
