package io.regionfs.simulation;

import io.regionfs.posix.Memory;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.Batch;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Work requests, and the packets that they become. */
final class SimulatedBatch implements Batch {
  /**
   * A packet of a request. Its bytes are a copy, so that only the waiting thread's end is touched.
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Piece(
      Kind kind, long local, long remote, int key, byte[] bytes, long expected, long value) {
    /** Returns false if the key does not allow it. */
    boolean carryOutAt(SimulatedFabric peer) {
      long address = peer.resolve(remote, key, bytes.length, kind != Kind.READ);
      if (address == 0) {
        return false;
      }
      if (kind == Kind.WRITE) {
        Memory.put(address, bytes, 0, bytes.length);
        return true;
      }
      Memory.get(address, bytes, 0, bytes.length);
      if (kind == Kind.ADD) {
        Memory.putLong(address, Memory.getLong(address) + value);
      } else if (kind == Kind.SWAP && Memory.getLong(address) == expected) {
        Memory.putLong(address, value);
      }
      return true;
    }

    @Override
    public String toString() {
      return kind + " of " + bytes.length + " bytes at " + Long.toHexString(remote);
    }

    void complete() {
      if (kind != Kind.WRITE) {
        Memory.put(local, bytes, 0, bytes.length);
      }
    }
  }

  enum Kind {
    READ,
    WRITE,
    SWAP,
    ADD
  }

  private record Work(
      Kind kind, long local, long remote, int key, int length, long expected, long value) {}

  /** Set while the batch belongs to the device. */
  CompletableFuture<Void> done = new CompletableFuture<>();

  /** By the clock of the process. */
  long deadline;

  private final SimulatedFabric fabric;
  private final List<Work> requests = new ArrayList<>();

  SimulatedBatch(SimulatedFabric fabric) {
    this.fabric = fabric;
  }

  /** Longer requests are divided, but never within an aligned word. */
  List<Piece> pieces() {
    List<Piece> pieces = new ArrayList<>();
    for (Work work : requests) {
      for (int done = 0; done < work.length; ) {
        int length = work.length - done;
        if (length > 64 && fabric.scheduler.oneIn(2)) {
          length = fabric.scheduler.random.nextInt(Long.BYTES, length);
          length -= (int) ((work.remote + done + length) % Long.BYTES);
        }
        byte[] bytes = new byte[length];
        if (work.kind == Kind.WRITE) {
          Memory.get(work.local + done, bytes, 0, length);
        }
        pieces.add(
            new Piece(
                work.kind,
                work.local + done,
                work.remote + done,
                work.key,
                bytes,
                work.expected,
                work.value));
        done += length;
      }
    }
    return pieces;
  }

  private void add(Work work, int localKey) {
    if (requests.size() == MAX_OPERATIONS) {
      throw new IllegalStateException("the batch is full");
    }
    if ((work.kind == Kind.SWAP || work.kind == Kind.ADD)
        && fabric.device.atomics() == Atomics.NONE) {
      throw new UnsupportedOperationException("the device has no atomics");
    }
    fabric.checkLocal(work.local, localKey, work.length);
    requests.add(work);
  }

  @Override
  public void clear() {
    requests.clear();
  }

  @Override
  public int size() {
    return requests.size();
  }

  @Override
  public void read(long local, int localKey, long remote, int remoteKey, int length) {
    add(new Work(Kind.READ, local, remote, remoteKey, length, 0, 0), localKey);
  }

  @Override
  public void readPart(long local, int localKey, long remote, int remoteKey, int length) {
    read(local, localKey, remote, remoteKey, length);
  }

  @Override
  public void write(long local, int localKey, long remote, int remoteKey, int length) {
    add(new Work(Kind.WRITE, local, remote, remoteKey, length, 0, 0), localKey);
  }

  @Override
  public void writePart(long local, int localKey, long remote, int remoteKey, int length) {
    write(local, localKey, remote, remoteKey, length);
  }

  @Override
  public void compareAndSwap(
      long local, int localKey, long remote, int remoteKey, long expected, long value) {
    add(new Work(Kind.SWAP, local, remote, remoteKey, Long.BYTES, expected, value), localKey);
  }

  @Override
  public void fetchAndAdd(long local, int localKey, long remote, int remoteKey, long delta) {
    add(new Work(Kind.ADD, local, remote, remoteKey, Long.BYTES, 0, delta), localKey);
  }
}
