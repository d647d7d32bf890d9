package io.regionfs.fs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.memory.AttemptGuard;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.metadata.ClusterNode;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;

/** The memory of a cluster as arrays, shared by all nodes of a test. */
public final class FakeRegions implements Regions {
  private final ConcurrentHashMap<InodeId, Bytes> bytes = new ConcurrentHashMap<>();

  /** Region handles that are not closed. */
  public final AtomicInteger handles = new AtomicInteger();

  /** Transfer buffers that are not closed. */
  public final AtomicInteger buffers = new AtomicInteger();

  /** Homes that are lost. */
  final Set<NodeId> lost = ConcurrentHashMap.newKeySet();

  /** What a host says of itself, from what the service lists. */
  public volatile UnaryOperator<ClusterNode> loads = listed -> listed;

  /** Runs during each write. */
  public volatile Runnable whileWritten = () -> {};

  /** Whether a host lends memory and has some left. */
  public volatile boolean room = true;

  @Override
  public ClusterNode askLoad(ClusterNode host, boolean afterRemovals) {
    return loads.apply(host);
  }

  @Override
  public boolean hasRoom() {
    return room;
  }

  boolean has(InodeId inode) {
    return bytes.containsKey(inode);
  }

  @Override
  public Region open(InodeId inode, NodeId home, boolean mayBeNew) {
    if (mayBeNew) {
      requireAlive(home);
      bytes.computeIfAbsent(inode, i -> new Bytes());
    }
    Bytes found = bytes(inode, home);
    handles.incrementAndGet();
    return new Handle(found, home);
  }

  private Bytes bytes(InodeId inode, NodeId home) {
    requireAlive(home);
    Bytes found = bytes.get(inode);
    if (found == null) {
      throw new FsException(Errno.EIO, "region " + inode + " is lost");
    }
    return found;
  }

  private void requireAlive(NodeId home) {
    if (lost.contains(home)) {
      throw new FsException(Errno.EIO, "home " + home + " is gone");
    }
  }

  @Override
  public RegionStat stat(InodeId inode, NodeId home) {
    return bytes(inode, home).stat();
  }

  @Override
  public Map<InodeId, byte[]> readSmall(List<InodeId> files, NodeId home) {
    Map<InodeId, byte[]> found = new HashMap<>();
    for (InodeId file : files) {
      Bytes known = bytes.get(file);
      if (known != null) {
        found.put(file, known.read(0, Integer.MAX_VALUE));
      }
    }
    return found;
  }

  @Override
  public void drop(InodeId inode, NodeId home) {
    bytes.remove(inode);
  }

  @Override
  public TransferBuffer newBuffer(int capacity) {
    buffers.incrementAndGet();
    return new AnonymousBuffer(capacity, buffers::decrementAndGet);
  }

  @Override
  public void close() {}

  private static final class Bytes {
    @GuardedBy("this")
    private byte[] data = {};

    @GuardedBy("this")
    private Instant mtime = Instant.now();

    @GuardedBy("this")
    private Instant ctime = Instant.now();

    synchronized byte[] read(long offset, int length) {
      int from = (int) Math.min(offset, data.length);
      return Arrays.copyOfRange(data, from, (int) Math.min((long) from + length, data.length));
    }

    synchronized long append(long address, int length) {
      long offset = data.length;
      write(offset, address, length);
      return offset;
    }

    synchronized void write(long offset, long address, int length) {
      int end = Math.toIntExact(offset + length);
      if (end > data.length) {
        data = Arrays.copyOf(data, end);
      }
      RawMemory.get(address, data, (int) offset, length);
      touch();
    }

    synchronized void overwrite(long offset, long address, ChangedBytes changed) {
      for (int at = changed.first();
          at < Math.min(changed.last(), data.length - offset);
          at = changed.nextChanged(at + 1)) {
        data[(int) offset + at] = RawMemory.getByte(address + at);
      }
      touch();
    }

    synchronized void resize(long size) {
      data = Arrays.copyOf(data, Math.toIntExact(size));
      touch();
    }

    synchronized void allocate(FallocateMode mode, long offset, long length) {
      if (mode == FallocateMode.ALLOCATE && offset + length > data.length) {
        resize(offset + length);
      }
      if (mode == FallocateMode.PUNCH_HOLE) {
        int from = (int) Math.min(offset, data.length);
        Arrays.fill(data, from, (int) Math.min(offset + length, data.length), (byte) 0);
      }
      touch();
    }

    synchronized void setModified(Instant time) {
      mtime = time;
      ctime = Instant.now();
    }

    synchronized RegionStat stat() {
      return new RegionStat(data.length, data.length, mtime, ctime);
    }

    private void touch() {
      setModified(Instant.now());
    }
  }

  private final class Handle implements Region {
    private final Bytes bytes;
    private final NodeId home;
    private volatile boolean closed;

    Handle(Bytes bytes, NodeId home) {
      this.bytes = bytes;
      this.home = home;
    }

    private Bytes bytes() {
      requireAlive(home);
      if (closed) {
        throw new IllegalStateException("region is closed");
      }
      return bytes;
    }

    @Override
    public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
      byte[] read = bytes().read(offset, length);
      RawMemory.put(bounceBuffer.address(), read, 0, read.length);
      sink.accept(bounceBuffer.address(), read.length);
    }

    @Override
    public void write(long offset, TransferBuffer source, int position, int length) {
      AttemptGuard.check();
      bytes().write(offset, source.address() + position, length);
      whileWritten.run();
    }

    @Override
    public void overwrite(long offset, TransferBuffer source, int position, ChangedBytes changed) {
      bytes().overwrite(offset, source.address() + position, changed);
    }

    @Override
    public long append(TransferBuffer source, int position, int length) {
      return bytes().append(source.address() + position, length);
    }

    @Override
    public RegionStat stat() {
      return bytes().stat();
    }

    @Override
    public void truncate(long size) {
      bytes().resize(size);
    }

    @Override
    public void allocate(FallocateMode mode, long offset, long length) {
      bytes().allocate(mode, offset, length);
    }

    @Override
    public void setModified(Instant mtime) {
      bytes().setModified(mtime);
    }

    @Override
    public void noEarlierThan(Instant time) {}

    @Override
    public long seek(long offset, boolean hole) {
      long size = stat().size();
      if (offset >= size) {
        throw new FsException(Errno.ENXIO, "beyond the end");
      }
      return hole ? size : offset;
    }

    @Override
    public void close() {
      if (!closed) {
        closed = true;
        handles.decrementAndGet();
      }
    }
  }
}
