package io.regionfs.memory.store.slots;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.SlotLayout;

/**
 * The size word of a slot. This process changes it by its processor, until {@link #changeBy} makes
 * it use its device instead. The two ways are never mixed: the region's lock is held shared to grow
 * the size, and exclusive to shrink it or to change the way.
 *
 * <p>A value of the word never comes back, because the size only grows within an epoch, and only
 * the holder of the exclusive lock ends an epoch. So a swap may be repeated or take effect late,
 * and reading the word shows its outcome.
 */
public final class SizeWord {
  private final CompareAndSwap.Word place;
  private CompareAndSwap way = CompareAndSwap.BY_PROCESSOR;

  SizeWord(CompareAndSwap.Word place) {
    this.place = place;
  }

  /** Changes the way until the slot belongs to another region. */
  public void changeBy(CompareAndSwap newWay) {
    way = newWay;
  }

  public boolean isChangedBy(CompareAndSwap asked) {
    return way.equals(asked);
  }

  public long get() {
    return RawMemory.getLongVolatile(place.address());
  }

  /** Makes the size at least {@code size}. */
  void growTo(long size) {
    for (long word = get(); SlotLayout.sizeOf(word) < size; word = get()) {
      way.swap(
          place, word, SlotLayout.word(SlotLayout.epochOf(word), SlotLayout.isDirect(word), size));
    }
  }

  /** Makes the size at most {@code size} and begins a new epoch. Returns the new size. */
  long shrinkTo(long size) {
    return beginEpoch(size, SlotLayout.isDirect(get()));
  }

  /** The same, and sets whether the region is direct. */
  public long beginEpoch(long size, boolean direct) {
    int last = SlotLayout.epochOf(get());
    long word = get();
    while (SlotLayout.epochOf(word) == last) {
      long newSize = Math.min(size, SlotLayout.sizeOf(word));
      way.swap(place, word, SlotLayout.word(last + 1, direct, newSize));
      word = get();
    }
    return SlotLayout.sizeOf(word);
  }
}
