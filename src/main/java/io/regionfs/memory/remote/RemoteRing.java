package io.regionfs.memory.remote;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ByteCounts;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.memory.homes.HomeConnection;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.proto.Staged;
import java.time.Duration;

/**
 * Memory of another host that this host fills one-sided, round and round. It is reached over one
 * connection only: after a failure, its key may be that of other memory. Not safe for use by
 * several threads.
 */
public final class RemoteRing implements AutoCloseable {
  static final int BUFFER_BYTES = 128 << 10;

  private final Duration deadline;
  private final NodeId host;
  private final HomeConnection link;
  private final Staged place;
  private final int ringBytes;
  private final MappedBuffer buffer;
  private final Batch batch;
  private final ByteCounts counts;

  /**
   * @param buffer of {@link #BUFFER_BYTES}; closed with this object
   */
  RemoteRing(
      Duration deadline,
      NodeId host,
      HomeConnection link,
      Staged place,
      int ringBytes,
      MappedBuffer buffer,
      ByteCounts counts) {
    this.counts = counts;
    this.deadline = deadline;
    this.host = host;
    this.link = link;
    this.place = place;
    this.ringBytes = ringBytes;
    this.buffer = buffer;
    this.batch = link.connection().newBatch();
  }

  /**
   * Returns when the bytes are in the other host's memory. An interrupt changes nothing.
   *
   * @param position counts all bytes that were ever written to the ring
   * @throws FsException EIO if the bytes may be there in part; the ring is of no use then
   */
  public void write(long position, byte[] bytes) {
    for (int done = 0; done < bytes.length; ) {
      int offset = (int) ((position + done) % ringBytes);
      int length = Math.min(Math.min(bytes.length - done, ringBytes - offset), BUFFER_BYTES - 1);
      RawMemory.put(buffer.address(), bytes, done, length);
      transfer(place.getAddress() + offset, length);
      counts.written(length);
      done += length;
    }
  }

  private void transfer(long target, int length) {
    batch.clear();
    batch.write(buffer.address(), buffer.key(), target, place.getKey(), length);
    // A write may complete before its bytes are in place. A read after it completes when they are.
    batch.read(buffer.address() + length, buffer.key(), target + length - 1, place.getKey(), 1);
    try {
      link.connection().executeUninterruptibly(batch, deadline);
    } catch (TransferException e) {
      link.abandon();
      throw new FsException(Errno.EIO, "host " + host + " was not written: " + e.getMessage(), e);
    }
  }

  @Override
  public void close() {
    buffer.close();
  }
}
