package io.regionfs.memory.remote;

import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.memory.parts.LayoutRegion;
import io.regionfs.memory.parts.MultipartRegion;

/**
 * Carries out a {@link MemoryBatch} on a file of several parts. The operations go to their parts
 * one after the other, as those of a mount do. An atomic operation is a call to its part's primary.
 */
record PiecewiseMemory(LayoutRegion file) {
  void execute(MemoryBatch batch) {
    for (int i = 0; i < batch.size(); i++) {
      int operation = i;
      file.run(
          batch.offset(i),
          batch.changes(i) ? batch.length(i) : 0,
          region -> execute((MultipartRegion) region, batch, operation));
    }
  }

  private static void execute(MultipartRegion region, MemoryBatch batch, int operation) {
    long offset = batch.offset(operation);
    long end = batch.end(operation);
    int length = batch.length(operation);
    MappedBuffer bytes = MappedBuffer.lent(batch.address(operation), length, batch.key(operation));
    RemoteMemory.requireWithin(end, region.sizeFor(end).bytes());
    if (batch.isAtomic(operation)) {
      batch.old(operation, region.useWord(batch.change(operation)).old());
    } else if (batch.changes(operation)) {
      region.overwrite(offset, bytes, 0, ChangedBytes.whole(length));
      RemoteMemory.requireWithin(end, region.sizeFor(end).bytes()); // it may have shrunk
    } else {
      region.read(
          offset,
          length,
          bytes,
          (address, count) -> RemoteMemory.requireWithin(end, offset + count));
    }
  }
}
