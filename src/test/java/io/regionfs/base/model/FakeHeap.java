package io.regionfs.base.model;

/** A heap of 100 MiB whose contents the test sets. */
public final class FakeHeap implements HeapLimit.Heap {
  static final long MIB = 1 << 20;

  volatile long live;
  volatile long oldGarbage;
  volatile long nanos;
  private int collections;

  public final HeapLimit limit = new HeapLimit(this, () -> nanos);

  /** Fills the heap or empties it, and lets the limit notice that. */
  public void setFull(boolean full) {
    live = full ? 90 * MIB : 0;
    limit.freed();
    var _ = limit.admits(MIB);
  }

  @Override
  public long max() {
    return 100 * MIB;
  }

  @Override
  public long used() {
    return live + oldGarbage;
  }

  @Override
  public long old() {
    return used();
  }

  @Override
  public synchronized long collections() {
    return collections;
  }

  @Override
  public synchronized void collect() {
    collections++;
    oldGarbage = 0;
  }
}
