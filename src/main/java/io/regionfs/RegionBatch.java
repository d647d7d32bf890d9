package io.regionfs;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.FsException;
import io.regionfs.memory.remote.MemoryBatch;
import io.regionfs.memory.remote.RemoteMemory;
import java.io.IOException;
import java.lang.ref.Reference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;

/**
 * Reads and writes of a {@link Region} that are carried out together, in the order in which they
 * were added. Up to 14 of them take about as long as one. On an RDMA device, a write that directly
 * follows another one waits a round trip for it. {@link Region#newBatch} makes a batch. It can be
 * used again and again, by one thread at a time.
 *
 * <pre>{@code
 * RegionBatch batch = region.newBatch();
 * batch.write(4096, buffer, 0, 1000).write(0, buffer, 1000, 8);
 * batch.execute();
 * }</pre>
 */
public final class RegionBatch {
  private final Region region;
  private final List<Operation> operations = new ArrayList<>();
  private int size;

  RegionBatch(Region region) {
    this.region = region;
  }

  /** Kept for the next use of the batch, so that nothing has to be allocated then. */
  private static final class Operation {
    private boolean write;
    private long offset;
    private RegionBuffer buffer;
    private int position;
    private int length;

    private Operation(RegionBuffer buffer) {
      this.buffer = buffer;
    }
  }

  /** Adds a read. See {@link Region#read(long, RegionBuffer, int, int)}. */
  @CanIgnoreReturnValue
  public RegionBatch read(long offset, RegionBuffer into, int position, int length) {
    region.requireReadable();
    return add(false, offset, into, position, length);
  }

  /** Adds a write. See {@link Region#write(long, RegionBuffer, int, int)}. */
  @CanIgnoreReturnValue
  public RegionBatch write(long offset, RegionBuffer from, int position, int length) {
    region.requireWritable();
    return add(true, offset, from, position, length);
  }

  private RegionBatch add(
      boolean write, long offset, RegionBuffer buffer, int position, int length) {
    Region.checkOffset(offset);
    var _ = region.addressIn(buffer, position, length, !write);
    if (length > 0) {
      if (size == operations.size()) {
        operations.add(new Operation(buffer));
      }
      Operation operation = operations.get(size++);
      operation.write = write;
      operation.offset = offset;
      operation.buffer = buffer;
      operation.position = position;
      operation.length = length;
    }
    return this;
  }

  /** Removes all reads and writes. */
  public void clear() {
    size = 0;
  }

  /**
   * Carries out all reads and writes, and keeps them for another time. After an exception, any part
   * of them may have been carried out.
   *
   * @throws RegionException if one of them fails
   */
  public void execute() throws IOException {
    RemoteMemory memory = region.memory();
    int done = 0;
    try {
      region.requireWhole();
      while (done < size) {
        MemoryBatch batch = memory.take();
        try {
          for (; done < size && !batch.isFull(); done++) {
            add(operations.get(done), batch);
          }
          memory.execute(batch);
        } finally {
          memory.giveBack(batch);
        }
      }
    } catch (FsException e) {
      throw RegionException.of(e);
    } finally {
      Reference.reachabilityFence(this);
    }
  }

  /**
   * Has a thread of an executor carry out the batch and wait for it. Until the future is complete,
   * nobody may use the batch or its buffers. A failure is an IOException, as of {@link #execute}.
   */
  public CompletableFuture<Void> executeAsync(Executor executor) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            execute();
          } catch (IOException e) {
            throw new CompletionException(e);
          }
        },
        executor);
  }

  private void add(Operation operation, MemoryBatch batch) {
    RegionBuffer buffer = operation.buffer;
    long address = region.addressIn(buffer, operation.position, operation.length, !operation.write);
    if (operation.write) {
      batch.write(operation.offset, operation.length, address, buffer.key());
    } else {
      batch.read(operation.offset, operation.length, address, buffer.key());
    }
  }
}
