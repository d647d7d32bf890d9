package io.regionfs.simulation;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.disni.WorkRequests;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Work requests, and the packets that they become. A card places the packets of WRITEs in any
 * order, unless the product's {@link WorkRequests} have another request in between.
 */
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
        RawMemory.put(address, bytes, 0, bytes.length);
        return true;
      }
      RawMemory.get(address, bytes, 0, bytes.length);
      if (kind == Kind.ADD) {
        RawMemory.putLong(address, RawMemory.getLong(address) + value);
      } else if (kind == Kind.SWAP && RawMemory.getLong(address) == expected) {
        RawMemory.putLong(address, value);
      }
      return true;
    }

    @Override
    public String toString() {
      return kind + " of " + bytes.length + " bytes at " + Long.toHexString(remote);
    }

    void complete() {
      if (kind != Kind.WRITE) {
        RawMemory.put(local, bytes, 0, bytes.length);
      }
    }
  }

  enum Kind {
    READ,
    WRITE,
    SWAP,
    ADD
  }

  /**
   * @param followsWrite whether it is a WRITE that the device gets directly after another one
   */
  private record Work(
      Kind kind,
      long local,
      long remote,
      int key,
      int length,
      long expected,
      long value,
      boolean followsWrite) {}

  /** Set while the batch belongs to the device. */
  CompletableFuture<Void> done = new CompletableFuture<>();

  /** By the clock of the process. */
  long deadline;

  private final SimulatedFabric fabric;
  private final List<Work> requests = new ArrayList<>();
  private final WorkRequests posted;

  SimulatedBatch(SimulatedFabric fabric) {
    this.fabric = fabric;
    this.posted = new WorkRequests(fabric.limits());
  }

  /** Longer requests are divided, but never within an aligned word. */
  List<Piece> pieces() {
    List<Piece> pieces = new ArrayList<>();
    int firstUnordered = 0;
    for (Work work : requests) {
      firstUnordered = work.followsWrite ? firstUnordered : pieces.size();
      boolean overtakes = work.kind == Kind.WRITE && fabric.device.isCard();
      for (int done = 0; done < work.length; ) {
        int length = work.length - done;
        if (length > 64 && fabric.scheduler.oneIn(2)) {
          length = fabric.scheduler.random.nextInt(Long.BYTES, length);
          length -= (int) ((work.remote + done + length) % Long.BYTES);
        }
        byte[] bytes = new byte[length];
        if (work.kind == Kind.WRITE) {
          RawMemory.get(work.local + done, bytes, 0, length);
        }
        int overtakable = overtakes ? pieces.size() - firstUnordered : 0;
        pieces.add(
            pieces.size()
                - (overtakable == 0 ? 0 : fabric.scheduler.random.nextInt(overtakable + 1)),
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

  /** Notes the operation that {@link #posted} has just taken. */
  private void add(
      Kind kind,
      long local,
      int localKey,
      long remote,
      int key,
      int length,
      long expected,
      long value) {
    fabric.checkLocal(local, localKey, length);
    requests.add(
        new Work(kind, local, remote, key, length, expected, value, posted.endWithTwoWrites()));
  }

  @Override
  public void clear() {
    posted.batch().clear();
    requests.clear();
  }

  @Override
  public int size() {
    return requests.size();
  }

  @Override
  public void read(long local, int localKey, long remote, int remoteKey, int length) {
    posted.batch().read(local, localKey, remote, remoteKey, length);
    add(Kind.READ, local, localKey, remote, remoteKey, length, 0, 0);
  }

  @Override
  public void readPart(long local, int localKey, long remote, int remoteKey, int length) {
    read(local, localKey, remote, remoteKey, length);
  }

  @Override
  public void write(long local, int localKey, long remote, int remoteKey, int length) {
    posted.batch().write(local, localKey, remote, remoteKey, length);
    add(Kind.WRITE, local, localKey, remote, remoteKey, length, 0, 0);
  }

  @Override
  public void writePart(long local, int localKey, long remote, int remoteKey, int length) {
    posted.batch().writePart(local, localKey, remote, remoteKey, length);
    add(Kind.WRITE, local, localKey, remote, remoteKey, length, 0, 0);
  }

  @Override
  public void compareAndSwap(
      long local, int localKey, long remote, int remoteKey, long expected, long value) {
    posted.batch().compareAndSwap(local, localKey, remote, remoteKey, expected, value);
    add(Kind.SWAP, local, localKey, remote, remoteKey, Long.BYTES, expected, value);
  }

  @Override
  public void fetchAndAdd(long local, int localKey, long remote, int remoteKey, long delta) {
    posted.batch().fetchAndAdd(local, localKey, remote, remoteKey, delta);
    add(Kind.ADD, local, localKey, remote, remoteKey, Long.BYTES, 0, delta);
  }
}
