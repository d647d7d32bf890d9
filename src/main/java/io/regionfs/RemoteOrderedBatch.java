package io.regionfs;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.client.structures.OrderedBatch;
import io.regionfs.memory.remote.MemoryBatch;
import io.regionfs.memory.remote.RemoteMemory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/** An {@link OrderedBatch} on a remote region. */
final class RemoteOrderedBatch implements OrderedBatch {
  private final Region region;
  private final RegionBuffer buffer;
  private final RemoteMemory memory;
  private final MemoryBatch batch;
  private @Nullable Object connection;

  /** The region must stay open until this is closed. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed by close()
  RemoteOrderedBatch(Region region, int bytes) throws IOException {
    this.region = region;
    this.memory = region.memory();
    this.buffer = region.register(ByteBuffer.allocateDirect(bytes).order(ByteOrder.LITTLE_ENDIAN));
    this.batch = region.take();
  }

  @Override
  public ByteBuffer bytes() {
    return buffer.bytes();
  }

  @Override
  public void clear() {
    batch.clear();
  }

  @Override
  public void keepConnection() {
    batch.require(connection);
  }

  @Override
  public void read(long offset, int position, int length) {
    batch.read(offset, length, region.addressIn(buffer, position, length, true), buffer.key());
  }

  @Override
  public void write(long offset, int position, int length) {
    batch.write(offset, length, region.addressIn(buffer, position, length, false), buffer.key());
  }

  @Override
  public void writeWord(long offset, long value) {
    batch.writeWord(offset, value);
  }

  @Override
  public void compareAndSwap(long offset, long expected, long value) {
    batch.compareAndSwap(offset, expected, value);
  }

  @Override
  public long old() {
    return batch.old(0);
  }

  @Override
  public void run() throws IOException {
    var _ = region.memory(); // fails if the region is closed
    region.requireWhole();
    memory.executeOverOneConnection(batch);
    connection = batch.connection();
  }

  @Override
  public void close() {
    memory.giveBack(batch);
    buffer.close();
  }
}
