package io.regionfs.memory.parts;

import io.regionfs.memory.remote.MemoryBatch;
import io.regionfs.memory.remote.RemoteMemory;
import java.util.function.Consumer;

/** Single words of a file that is used as memory. */
final class Words {
  private Words() {}

  static long get(RemoteMemory memory, long offset) {
    return execute(memory, batch -> batch.readWord(offset));
  }

  static void put(RemoteMemory memory, long offset, long value) {
    long _ = execute(memory, batch -> batch.writeWord(offset, value));
  }

  static long add(RemoteMemory memory, long offset, long delta) {
    return execute(memory, batch -> batch.fetchAndAdd(offset, delta));
  }

  private static long execute(RemoteMemory memory, Consumer<MemoryBatch> operation) {
    MemoryBatch batch = memory.take();
    try {
      operation.accept(batch);
      memory.execute(batch);
      return batch.old(0);
    } finally {
      memory.giveBack(batch);
    }
  }
}
