package io.regionfs.memory.parts;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.restart.RequestRecords;
import io.regionfs.base.restart.WriteBufferFile;
import io.regionfs.base.restart.WriteBufferFile.Segment;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.net.verbs.Fabric;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The write buffers of all files of this host, and the memory that they share. That memory exists
 * only while files are written behind. Safe for use by many threads; the monitor comes after that
 * of a {@link WriteBuffer}.
 */
public final class WriteBuffers implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(WriteBuffers.class);
  private static final Duration KEPT_UNUSED = Duration.ofSeconds(10);
  private static final int LEAST_SEGMENTS = 8;

  /** Hears of buffered writes that will never be delivered. */
  public interface LossListener {
    /**
     * @param marks whether it has to mark the file. It then returns when the mark is committed
     */
    void onLost(InodeId file, FsException why, boolean marks);
  }

  /** A lease that is about to be asked for. {@link #send} has to follow. */
  record Asked(
      WriteBufferFile.Lease record, WriteBuffer buffer, LeasedFile file, ReservedMemory memory) {}

  private final Environment environment;
  private final Path path;
  private final Fabric fabric;
  private final NodeId self;
  private final Workers workers;
  private final DeferredTask cleaner;
  private volatile @Nullable ClusterRegions regions;
  private volatile @Nullable LossListener losses;

  @GuardedBy("this")
  private @Nullable WriteBufferFile file;

  /** By the numbers of their leases. */
  @GuardedBy("this")
  private final Map<Long, WriteBuffer> buffers = new LinkedHashMap<>();

  /** By the places of their segments. */
  @GuardedBy("this")
  private final Map<Integer, MappedBuffer> registered = new HashMap<>();

  /**
   * Finds the buffers that an earlier process has left.
   *
   * @param requests learns which of that process's appends are in them
   */
  public WriteBuffers(
      Environment environment, Path path, Fabric fabric, NodeId self, RequestRecords requests)
      throws IOException {
    this.environment = environment;
    this.path = path;
    this.fabric = fabric;
    this.self = self;
    this.workers = new Workers(environment, "write-behind", Integer.MAX_VALUE);
    this.cleaner = new DeferredTask(environment, "write-buffers", this::freeIfUnused);
    WriteBufferFile left = Files.exists(path) ? WriteBufferFile.open(path) : null;
    this.file = left;
    requests.resolveBuffered((lease, end) -> left == null ? null : left.hasAppend(lease, end));
    if (left != null) {
      for (WriteBufferFile.Lease record : left.leases()) {
        WriteBuffer buffer = new WriteBuffer(environment, record, this::takeSegment);
        buffer.beginEnding();
        buffers.put(record.number(), buffer);
      }
    }
  }

  /** Delivers the buffers that were found, and lets files be written behind. */
  public synchronized void start(ClusterRegions cluster, LossListener listener) {
    regions = cluster;
    losses = listener;
    if (file != null) {
      for (WriteBufferFile.Lease record : file.leases()) {
        WriteBuffer buffer = Objects.requireNonNull(buffers.get(record.number()));
        workers.execute(new BufferSender(this, record, buffer, null, null));
      }
      cleaner.runWithin(KEPT_UNUSED);
    }
    cluster.bufferBy(this);
  }

  private ClusterRegions regions() {
    return Objects.requireNonNull(regions);
  }

  /** Records a new lease. Null if there is no room for one. */
  @Nullable Asked begin(InodeId inode, Layout layout) {
    long number = BufferLease.newNumber(self, environment.random());
    if (number == BufferLease.NONE) {
      return null;
    }
    LeasedFile leased = new LeasedFile(regions(), inode, layout, number);
    synchronized (this) {
      WriteBufferFile.Lease record = tryRecord(number, inode);
      if (record != null) {
        WriteBuffer buffer = new WriteBuffer(environment, record, this::takeSegment);
        buffers.put(number, buffer);
        var memory = new ReservedMemory(environment, leased, workers::executeUnlessClosed);
        return new Asked(record, buffer, leased, memory);
      }
    }
    leased.close();
    return null;
  }

  @GuardedBy("this")
  private WriteBufferFile.@Nullable Lease tryRecord(long number, InodeId inode) {
    try {
      if (file == null && !workers.isClosed()) {
        file = WriteBufferFile.open(path);
      }
      return file == null ? null : file.add(number, inode);
    } catch (IOException e) {
      LOG.debug("File {} is not written behind: {}", inode, e.getMessage());
      return null;
    }
  }

  /** Starts the sender, whatever has become of the request for the lease. */
  void send(Asked lease) {
    workers.executeUnlessClosed(
        new BufferSender(this, lease.record, lease.buffer, lease.file, lease.memory));
  }

  /**
   * Has a buffer delivered. Does not wait.
   *
   * @return false if this host has no such lease
   * @throws FsException EIO if the last attempt to deliver it has failed
   */
  public boolean recall(long lease) {
    WriteBuffer buffer;
    synchronized (this) {
      buffer = buffers.get(lease);
    }
    FsException failure = buffer == null ? null : buffer.recall();
    if (failure != null && failure.errno() == Errno.EIO) {
      throw new FsException(Errno.EIO, "it cannot deliver them: " + failure.detail());
    }
    return buffer != null;
  }

  private synchronized @Nullable Segment takeSegment(WriteBufferFile.Lease lease, long order) {
    int most = Math.clamp(environment.processors(), LEAST_SEGMENTS, WriteBufferFile.SEGMENTS);
    Segment segment = lease.newSegment(order, most);
    try {
      if (segment != null) {
        var _ = registered(segment);
      }
      return segment;
    } catch (FsException e) {
      LOG.debug("A write buffer cannot be registered: {}", e.getMessage());
      Objects.requireNonNull(segment).free();
      return null;
    }
  }

  /** ENOMEM if locked memory is short. */
  @SuppressWarnings("MustBeClosedChecker") // closed with the file
  synchronized TransferBuffer registered(Segment segment) {
    return registered.computeIfAbsent(
        segment.place(),
        _ -> MappedBuffer.borrow(fabric, segment.address(), WriteBufferFile.SEGMENT_BYTES));
  }

  LeasedFile open(WriteBufferFile.Lease record) {
    Layout layout = regions().metadata().attributes(record.inode()).layout();
    return new LeasedFile(regions(), record.inode(), layout, record.number());
  }

  /** Whether the file is gone, or has a part only at a host that the service has released. */
  boolean isHopeless(InodeId inode) {
    try {
      return regions().metadata().attributes(inode).layout().parts().stream()
          .anyMatch(part -> part.upToDate().stream().allMatch(regions().metadata()::isReleased));
    } catch (FsException e) {
      return e.errno() == Errno.ENOENT;
    }
  }

  void onLost(InodeId inode, FsException why, boolean marks) {
    Objects.requireNonNull(losses).onLost(inode, why, marks);
  }

  synchronized void remove(WriteBufferFile.Lease record) {
    buffers.remove(record.number());
    record.remove();
    cleaner.runWithin(KEPT_UNUSED);
  }

  boolean isClosed() {
    return workers.isClosed();
  }

  private synchronized void freeIfUnused() {
    if (buffers.isEmpty()) {
      closeFile();
    }
  }

  private synchronized void closeFile() {
    registered.values().forEach(MappedBuffer::close);
    registered.clear();
    try {
      if (file != null) {
        file.close();
      }
    } catch (IOException e) {
      LOG.warn("Cannot delete {}: {}", path, e.getMessage());
    }
    file = null;
  }

  /** Buffers that are not delivered stay for the next process. No file is written any more. */
  @Override
  public void close() {
    cleaner.close();
    workers.closeAndAwait(Duration.ofSeconds(10));
    if (workers.ended().isDone()) {
      closeFile();
    }
  }
}
